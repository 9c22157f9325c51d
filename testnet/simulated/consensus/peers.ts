// The network of one validator when consensus runs alone. Messages travel as objects, and each is encoded once, as the
// real transport would, to count its bytes. There is one epoch, so a peer's number is its position.

import { nameAt } from '../../../consensus/invariants/invariant.ts'
import type { Message } from '../../../consensus/types.ts'
import { type MessageKind, Traffic } from '../../../node/validator/monitoring/traffic.ts'
import { messageFrame } from '../../../node/validator/network/transport.ts'
import type { Peers } from '../../../node/validator/replica/replica.ts'
import {
  decodeFetchResponse,
  encodeConsensusFrame,
  encodeFetchRequest,
  encodeFetchResponse,
} from '../../../proto/wire/validator-messages.ts'
import type { Validator, World } from '../../search/consensus/validator.ts'

const trafficOf = ({ position }: Validator): Traffic => new Traffic(() => ({ name: nameAt(position), nameOf: nameAt }))

/** Returns a function that gives each of these validators its network. */
export function networkOf({ validators, links, scheduler }: World): (own: Validator) => Peers {
  const traffic = validators.map(trafficOf)
  const sizes = new WeakMap<object, number>()
  const bytesOf = (message: Message): number => {
    // The core sends one certificate in many messages.
    const content = message.type === 'certificate' ? message.certificate : message
    if (!sizes.has(content)) sizes.set(content, messageFrame(message).length)
    return sizes.get(content)!
  }
  return own => {
    const linked = (): number[] => validators.filter(peer => links.isUp(own, peer)).map(({ position }) => position)
    function send(to: number | undefined, kind: MessageKind, bytes: number, run: Receive, message?: Message): void {
      const reached: number[] = []
      for (const peer of to === undefined ? validators : validators.slice(to, to + 1)) {
        if (!links.isUp(own, peer)) continue
        own.incarnation?.step()
        if (!own.incarnation?.isAlive) break
        links.send(own, peer, () => peer.replica && run(peer), bytes)
        reached.push(peer.position)
      }
      traffic[own.position]!.sent(reached, kind, bytes, message)
    }
    const sendMessage = (to: number | undefined, message: Message): void => {
      const receive: Receive = peer => {
        traffic[peer.position]!.received(own.position, message)
        peer.receive(own, message)
      }
      send(to, message.type, bytesOf(message), receive, message)
    }
    return {
      send: sendMessage,
      broadcast: message => sendMessage(undefined, message),
      notify: (bytes, to) => send(to, 'notice', bytes.length, peer => peer.replica!.notified(own.position, bytes)),
      publish: (_topic, bytes) => send(undefined, 'gossip', bytes.length, peer => peer.take(bytes, false)),
      announce(digests, to) {
        const { length } = encodeConsensusFrame({ type: 'announcement', digests })
        send(to, 'announcement', length, peer => peer.replica!.announced(own.position, digests))
      },
      reachable: linked,
      blame: (peer, reason) => scheduler.note(`${own.index} blames ${peer}: ${reason}`),
      async request(to, request, { silenceMs }) {
        const peer = validators[to]!
        const { length } = encodeFetchRequest(request)
        traffic[own.position]!.sent([to], 'request', length)
        const answer = async (): Promise<Uint8Array> => {
          const bytes = encodeFetchResponse(await peer.replica!.answer(own.position, request))
          traffic[to]!.sent([own.position], 'answer', bytes.length)
          return bytes
        }
        return decodeFetchResponse(await links.ask(own, peer, silenceMs, answer, length))
      },
    }
  }
}

type Receive = (peer: Validator) => void
