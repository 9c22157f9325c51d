// Validators that join a running local network, leave it, or get a new key. Each change can be repeated after an
// interruption, and goes on where it stopped.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { removeFile, statOf, writeKeyFile } from '../../node/platform/runtime/files.ts'
import { readIdentity } from '../../node/platform/runtime/network-files.ts'
import { makeWhole } from '../../node/platform/runtime/own-folders.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { quorumOf } from '../../proto/chain.ts'
import type { Epoch } from '../../proto/charter/approval.ts'
import type { NamedKey } from '../../proto/charter/charter.ts'
import { randomSeed } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { pause } from '../shared/waiting.ts'
import { introduceValidators } from './address-books.ts'
import { noteEnd, noteMoment } from './by-hand/journal.ts'
import { charterNetwork, epochsOfNetwork, type WantedEpoch } from './ceremony.ts'
import { restartActor, stopActor } from './control.ts'
import { actorConfig } from './create.ts'
import { FaultProxyClient } from './fault-proxy/client.ts'
import {
  type Actor,
  actorNamed,
  editConfig,
  type NetworkFiles,
  openNetwork,
  peersFileBehindProxy,
  withValidators,
  writeJson,
  writeNetworkFile,
} from './folders.ts'
import type { Progress } from './network.ts'
import { addLinkPorts, morePorts } from './ports.ts'
import { processesOf } from './process-table.ts'
import { networkStatus } from './status.ts'
import { inTurn } from './vendors.ts'

export interface ChangeOptions {
  /** How long each step may take, in milliseconds. */
  readonly limitMs: number
  readonly progress: Progress
  readonly signal?: AbortSignal
}

const retryMs = 250

const namesOf = (nodes: readonly NamedKey[], except?: string): string[] =>
  nodes.map(({ name }) => name).filter(name => name !== except)

/** Repeats a step while it throws `too_early`, up to the limit. */
async function whenReady<T>({ limitMs, signal }: ChangeOptions, step: () => Promise<T>): Promise<T> {
  const end = performance.now() + limitMs
  for (;;)
    try {
      return await step()
    } catch (error) {
      if (!(error instanceof MupibError) || error.code !== 'too_early' || performance.now() > end) throw error
      await pause(retryMs, signal)
    }
}

/** The epoch that a command wants, and in words what its charter does to which node. */
interface Change extends WantedEpoch {
  readonly name: string
  readonly does: string
}

/** Resolves once the wanted epoch has a final block. Until then, nodes may need the old keys and the leaving validators. */
async function enter(network: NetworkFiles, wanted: Change, options: ChangeOptions): Promise<Epoch> {
  const { present } = await epochsOfNetwork(network)
  const epoch = await whenReady(options, () => charterNetwork(network, wanted, options))
  if (epoch.number > present.number)
    noteMoment(network.dir, 'charter', {
      action: 'changeValidators',
      nodes: [wanted.name],
      text: `a charter ${wanted.does}`,
      validators: { before: namesOf(present.validators), after: wanted.validators },
    })
  return whenReady(options, async () => {
    const seal = (await epochsOfNetwork(network)).sealOf(epoch.number - 1)
    const { validators } = await networkStatus(network)
    const beyond = validators.filter(
      ({ name, height }) => wanted.validators.includes(name) && Number(height) > (seal?.height ?? -1),
    )
    if ((seal || epoch.number === 0) && beyond.length >= quorumOf(wanted.validators.length)) return epoch
    throw new MupibError('too_early', `epoch ${epoch.number} has no final block yet`, { hint: 'repeat this command' })
  })
}

/** Makes the folder of a new node, and returns the network with it. Throws `name_taken`. */
async function withNewNode(network: NetworkFiles, name: string): Promise<NetworkFiles> {
  const grown = withValidators(network, [...network.names.validators, name])
  const { folder } = actorNamed(grown, name)
  if (statOf(folder))
    throw new MupibError('name_taken', `${folder} is there already, but the network lists no such validator`, {
      hint: 'move that folder away, or give the validator another name',
    })
  const [node, port] = await morePorts(network, 2)
  const listening = { listen: [`/ip4/127.0.0.1/tcp/${node}`], http: { host: '127.0.0.1', port: port! } }
  const options = { relay: network.names.relay, newcomers: [name] }
  await makeWhole(folder, async draft => {
    writeKeyFile(path.join(draft, 'key.json'), randomSeed())
    writeJson(
      path.join(draft, 'config.json'),
      actorConfig('validator', path.relative(folder, network.dir), listening, options, name),
    )
  })
  // Write the fault proxy's files first: once network.json lists the node, the network must be able to start.
  if (grown.relay) {
    writeJson(path.join(network.dir, peersFileBehindProxy(name)), {})
    editConfig(grown.relay.configFile, () => ({ validators: grown.names.validators }))
  }
  writeNetworkFile(grown)
  return grown
}

/** Tells the fault proxy and all address books which nodes there are. */
async function introduce(network: NetworkFiles): Promise<void> {
  if (network.relay) {
    const { validators } = network.names
    editConfig(network.relay.configFile, () => ({ validators }))
    await addLinkPorts(network, network.relay)
    await FaultProxyClient.byHand(network).join(validators)
  }
  introduceValidators(network)
}

/** Makes a node a standby, starts it, and makes it a validator once it has caught up. A standby that is there is promoted. */
export function addValidator(
  dir: string,
  name: string,
  options: ChangeOptions & { readonly standby?: boolean },
): Promise<Epoch> {
  return inTurn(dir, async () => {
    const before = openNetwork(dir)
    const { present } = await epochsOfNetwork(before)
    const [validators, standbys] = [namesOf(present.validators), namesOf(present.standbys, name)]
    if (validators.includes(name)) throw new MupibError('name_taken', `${name} is a validator already`)
    const network = before.names.validators.includes(name) ? before : await withNewNode(before, name)
    await introduce(network)
    const isStandby = standbys.length < present.standbys.length
    const admitted = { validators, standbys: [...standbys, name], name, does: `admits ${name} as a non-voting node` }
    const standing = isStandby ? present : await enter(network, admitted, options)
    const actor = actorNamed(network, name)
    if (processesOf(actor).length === 0) await restartActor(actor, undefined, options.signal)
    options.progress(`${name} runs as a non-voting node, and catches up`)
    if (options.standby) return standing
    return enter(network, { validators: [...validators, name], standbys, name, does: `adds ${name}` }, options)
  })
}

function nodeNamed(network: NetworkFiles, name: string): Actor {
  const actor = actorNamed(network, name)
  if (actor.kind !== 'validator') throw new MupibError('usage', `${name} is no validator or non-voting node`)
  return actor
}

/** Takes a validator or a standby out of the charter, stops it, and moves its folder to `retired/`. */
export function removeValidator(dir: string, name: string, options: ChangeOptions): Promise<Epoch> {
  return inTurn(dir, async () => {
    const network = openNetwork(dir)
    const actor = nodeNamed(network, name)
    const { present } = await epochsOfNetwork(network)
    const wanted = { validators: namesOf(present.validators, name), standbys: namesOf(present.standbys, name) }
    const epoch = await enter(network, { ...wanted, name, does: `removes ${name}` }, options)
    await stopActor(actor)
    for (const what of ['process', 'clock'] as const) noteEnd(network.dir, `${what} ${name}`)
    const shrunk = withValidators(
      network,
      network.names.validators.filter(each => each !== name),
    )
    writeNetworkFile(shrunk)
    const retired = path.join(network.dir, 'retired', `${name}-epoch-${epoch.number}`)
    fs.mkdirSync(path.dirname(retired), { recursive: true })
    fs.renameSync(actor.folder, retired)
    await introduce(shrunk)
    options.progress(`${name} is stopped; its folder is now ${retired}`)
    return epoch
  })
}

/** Restarts a node with a second key, switches to it by a charter, and destroys the old key. */
export function rekeyValidator(dir: string, name: string, options: ChangeOptions): Promise<Epoch> {
  return inTurn(dir, async () => {
    const network = openNetwork(dir)
    const actor = nodeNamed(network, name)
    const { present } = await epochsOfNetwork(network)
    const named = readValidatorConfig(actor.configFile).nextKey
    const nextKey = named ?? path.join(actor.folder, 'next-key.json')
    if (!named) {
      writeKeyFile(nextKey, randomSeed())
      editConfig(actor.configFile, () => ({ nextKey: path.basename(nextKey) }))
    }
    await restartActor(actor, undefined, options.signal)
    options.progress(`${name} runs with both keys`)
    const same = { validators: namesOf(present.validators), standbys: namesOf(present.standbys) }
    const epoch = await enter(network, { ...same, name, does: `gives ${name} a new key` }, options)
    writeKeyFile(actor.keyFile, readIdentity(nextKey).seed)
    editConfig(actor.configFile, () => ({ nextKey: undefined, name }))
    removeFile(nextKey)
    introduceValidators(network)
    return epoch
  })
}
