// Takes one charter of a local network from its draft to its seal. All keys are in the network's folder, so one process
// can play every role. It starts and stops no process, so it also works in a simulation.

import { type AnnexEdits, annexOf } from '../../cli/charter/annex.ts'
import type { Draft } from '../../cli/charter/charter-file.ts'
import { createDraft, fetchEpochs } from '../../cli/charter/draft.ts'
import { approve, signReady } from '../../cli/charter/sign.ts'
import { openSubmitter, submitCharter } from '../../cli/charter/submit.ts'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { isEncryptedKey, openKey, publicKeyIn } from '../../node/platform/runtime/encrypted-key.ts'
import { statOf } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { bytesEqual } from '../../proto/bytes.ts'
import { type Epoch, epochOfCharter, missingSignatures } from '../../proto/charter/approval.ts'
import {
  type CharterSignature,
  type Governance,
  type NamedKey,
  newestRules,
  withSignatures,
} from '../../proto/charter/charter.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import { actorNamed, type NetworkFiles } from './folders.ts'
import { governanceOf, governorKeyFile, newGovernors, writeGovernors } from './governors.ts'

/** What the next epoch should be. Nodes are named by their folders, and get their `nextKey` if they have one. */
export interface WantedEpoch {
  readonly validators: readonly string[]
  readonly standbys: readonly string[]
  /** By default the rules stay, except that the first charter of a network without governors names the newest. */
  readonly rules?: number | undefined
}

export interface CeremonyOptions {
  /** How long to wait for the ledger, in milliseconds. */
  readonly limitMs?: number
  readonly progress?: (line: string) => void
  readonly signal?: AbortSignal
}

/** Long enough for any clock that an experiment sets wrong. */
const deadlineMs = 7 * 86_400_000

/** Returns the chain of charters that the running validators show. Throws `unreachable`. */
export const epochsOfNetwork = ({ dir, genesisFile }: NetworkFiles): Promise<Epochs> =>
  fetchEpochs(readGenesis(genesisFile), { dir })

function nodeKey(network: NetworkFiles, name: string): NamedKey {
  const { key, nextKey } = readValidatorConfig(actorNamed(network, name).configFile)
  return { name, publicKey: publicKeyIn(nextKey ?? key) }
}

const areSame = (some: readonly NamedKey[], others: readonly NamedKey[]): boolean =>
  some.length === others.length && some.every(({ publicKey }, i) => bytesEqual(publicKey, others[i]!.publicKey))

/**
 * Creates governors for a network that has none. Keys from an earlier attempt are kept, because its charter may still
 * be accepted.
 */
function firstGovernance({ governorsFolder }: NetworkFiles): Governance {
  const made = newGovernors()
  const fileOf = (name: string): string => governorKeyFile(governorsFolder, name)
  writeGovernors(
    governorsFolder,
    made.filter(({ name }) => !statOf(fileOf(name))),
  )
  return governanceOf(
    made.map(({ name }) => ({ name, publicKey: publicKeyIn(fileOf(name)) })),
    newestRules,
  )
}

/** Signs with the keys that lie in the network's folder and need no passphrase. Throws `not_found` if they are too few. */
function approvals(network: NetworkFiles, draft: Draft): CharterSignature[] {
  const { authority, governors, threshold } = draft.epochs.present
  if (authority) return [approve(draft, openSubmitter({ dir: network.dir }).key)]
  const files = governors.map(({ name }) => governorKeyFile(network.governorsFolder, name))
  const usable = files.filter(file => statOf(file) && !isEncryptedKey(file)).slice(0, threshold)
  if (usable.length < threshold)
    throw new MupibError('not_found', `${network.governorsFolder} lacks the plain keys of ${threshold} governors`, {
      hint: 'go through the ceremony by hand: "mupib charter --help"',
    })
  return usable.map(file => approve(draft, openKey(file, undefined).key))
}

/** Collects the validators' signatures of readiness. Throws `too_early`, with their reasons, if too few are ready. */
async function withReadiness(network: NetworkFiles, draft: Draft): Promise<Draft> {
  const answers = await Promise.allSettled(network.validators.map(({ configFile }) => signReady(draft, configFile)))
  const signed = withSignatures(
    draft,
    answers.flatMap(answer => (answer.status === 'fulfilled' ? answer.value : [])),
  )
  const missing = missingSignatures(signed, draft.epochs.present)
  if (!missing) return { ...draft, ...signed }
  const reasons = answers.flatMap((answer, i) =>
    answer.status === 'rejected' && answer.reason.code !== 'wrong_role'
      ? [`${network.validators[i]!.name}: ${answer.reason.message}`]
      : [],
  )
  throw new MupibError('too_early', `charter ${draft.charter.epoch} is not ready: ${missing} (${reasons.join('; ')})`, {
    hint: '"mupib testnet status" shows the validators',
  })
}

/**
 * Brings the network to the wanted epoch by one charter, unless it is there already, and returns that epoch. Safe to
 * repeat. Throws `too_early` while too few validators are ready, `unreachable`, `timeout`, `bad_charter`.
 */
export async function charterNetwork(
  network: NetworkFiles,
  wanted: WantedEpoch,
  { limitMs = 60_000, progress = () => {}, signal }: CeremonyOptions = {},
): Promise<Epoch> {
  const epochs = await epochsOfNetwork(network)
  const { present } = epochs
  const validators = wanted.validators.map(name => nodeKey(network, name))
  const standbys = wanted.standbys.map(name => nodeKey(network, name))
  const hasRules = (wanted.rules ?? present.rules) === present.rules
  if (hasRules && areSame(validators, present.validators) && areSame(standbys, present.standbys)) return present
  const { governors, threshold, rules } = present.authority ? firstGovernance(network) : present
  const changes = { validators, standbys, governors, threshold, rules: wanted.rules ?? rules }
  const draft = createDraft(epochs, changes, Date.now() + deadlineMs)
  const signed = await withReadiness(network, { ...draft, ...withSignatures(draft, approvals(network, draft)) })
  signal?.throwIfAborted()
  progress(
    `charter ${draft.charter.epoch} is signed: validators ${wanted.validators.join(', ')}; non-voting nodes ${wanted.standbys.join(', ') || 'none'}`,
  )
  const height = await submitCharter(signed, openSubmitter({ dir: network.dir }), limitMs)
  progress(`epoch ${draft.charter.epoch} begins at height ${height + 1}`)
  return epochOfCharter(draft.charter)
}

/** Names an authority by one charter, which the member in `submitter` hands in. Safe to repeat. Throws like `charterNetwork`. */
export async function charterAuthority(
  network: NetworkFiles,
  edits: AnnexEdits & { readonly authority: string },
  submitter: string,
  { limitMs = 60_000, progress = () => {} }: CeremonyOptions = {},
): Promise<void> {
  const epochs = await epochsOfNetwork(network)
  if (epochs.roots.knows(readCertificateFile(edits.authority))) return
  const draft = createDraft(epochs, annexOf(epochs, edits), Date.now() + deadlineMs)
  const signed = await withReadiness(network, { ...draft, ...withSignatures(draft, approvals(network, draft)) })
  const height = await submitCharter(signed, openSubmitter({ dir: submitter }), limitMs)
  progress(`charter ${draft.charter.epoch} names the authority from height ${height + 1}`)
}
