// The network of one validator in a consensus simulation. Like the real transport, it follows the roster: broadcasts go
// to the epoch's other validators, and requests may also go to nodes that no known epoch lists.
import type { Message } from '../../../consensus/types.ts'
import type { Peers } from '../../../node/validator/replica/replica.ts'
import { MupibError } from '../../../proto/errors.ts'
import { decodeFetchResponse, encodeFetchResponse } from '../../../proto/wire/validator-messages.ts'
import type { Validator, World } from './validator.ts'

export function peersOf(own: Validator, world: World): Peers {
  const { validators, links, scheduler } = world
  const others = validators.filter(peer => peer.index !== own.index)
  const sendAll = (
    to: number | undefined,
    run: (peer: Validator) => void,
    about: Message | number = own.view,
  ): void => {
    for (const peer of others) {
      if (to === undefined ? !own.isFellow(peer) : own.numberOf(peer) !== to) continue
      own.life?.step()
      if (!own.life?.isAlive) return
      if (world.connects(own, peer, about)) links.send(own, peer, () => peer.replica && run(peer))
    }
  }
  const sendMessage = (to: number | undefined, message: Message): void =>
    sendAll(to, peer => peer.receive(own, message), message)
  const isAsked = (peer: Validator): boolean =>
    own.isFellow(peer) || own.replica?.roster.lastEpochOf(peer.peerId) === undefined
  const reachable = (): Validator[] =>
    others.filter(peer => links.isUp(own, peer) && isAsked(peer) && world.connects(own, peer, own.view))
  return {
    send: sendMessage,
    broadcast: message => sendMessage(undefined, message),
    publish: (_topic, bytes) => sendAll(undefined, peer => peer.isFellow(own) && peer.take(bytes, false)),
    announce: (digests, to) => sendAll(to, peer => peer.replica!.announced(peer.numberOf(own), digests)),
    reachable: () => [...new Set(reachable().map(peer => own.numberOf(peer)))],
    blame: (peer, reason) => scheduler.note(`${own.index} blames ${peer}: ${reason}`),
    request: async (to, request, { silenceMs }) => {
      const peer = reachable().find(one => own.numberOf(one) === to)
      if (!peer) throw new MupibError('stopped', 'no link')
      const answer = async () => {
        const honest = peer.replica!.answer(peer.numberOf(own), request)
        return encodeFetchResponse(await (world.answer?.(peer, request, honest) ?? honest))
      }
      // A liar's answer has to be well-formed too.
      return decodeFetchResponse(await links.ask(own, peer, silenceMs, answer))
    },
  }
}
