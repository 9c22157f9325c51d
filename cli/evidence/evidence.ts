// Collects evidence over HTTP: validators keep what they saw of each other and of clients, auditors what they found
// in payments. Shows what can be verified, and what so many validators say that one of them is honest.
import { readdirSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { identityOf, type PartyHome } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { ownService, readPage, replyBytes, silentMs } from '../../node/platform/http/client.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { genesisFileOf, statOf } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { decodeProposal, decodeVote, faultsTolerated } from '../../proto/chain.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import { evidenceFormat, evidenceId, evidenceToJson, parseEvidence } from '../../proto/evidence/evidence-file.ts'
import type { Evidence, VerifiedEvidence } from '../../proto/evidence/kinds.ts'
import { verifyEvidence } from '../../proto/evidence/verify.ts'
import { beginningOf } from '../../proto/formatting.ts'
import { type Genesis, genesisHash } from '../../proto/genesis.ts'
import { proving } from '../../proto/proof.ts'
import { epochOfView } from '../../proto/views.ts'
import { type Asked, addressesOf } from '../node/status.ts'
import { newestEpochs } from '../verify/charters.ts'

/** Whom to ask, and the genesis file to check against; by default the directory's. */
export interface AskedForEvidence extends Asked {
  readonly genesis?: string
  /** Hears of each party that did not answer, or told too much. */
  readonly onGap?: (note: string) => void
}

/** A piece of evidence in a list. */
export interface EvidenceItem {
  readonly id: Digest
  readonly kind: VerifiedEvidence['kind']
  /** Name of the guilty party. */
  readonly guilty: string
  readonly role: string
  readonly charged: boolean
  /** False if it is only the word of the validators that told it. */
  readonly proved: boolean
}

interface Piece {
  readonly item: EvidenceItem
  /** The complete file. */
  readonly json: string
}

/** Evidence as validators keep it. The type determines which fields there are. */
interface StoredByValidator {
  readonly type: string
  readonly guilty: string
  readonly first: string
  readonly second: string
  readonly kind?: string
  readonly number?: number
}

/** Converts a validator's evidence to a file. */
function fileOf(network: Digest, { type, guilty, first, second, kind, number }: StoredByValidator): object {
  // validators that saw the two in opposite orders are witnesses of the same thing
  const pair = first > second ? { first: second, second: first } : { first, second }
  const file = { format: evidenceFormat, network, kind: type, certificates: [], ...pair }
  return type === 'number_reuse' ? { ...file, signer: guilty, record: kind, number } : file
}

/**
 * Returns whom a piece accuses. For a number used twice, validators keep no records that would prove it, so that is
 * only their word.
 */
function accused(evidence: Evidence, epochs: Epochs): Omit<EvidenceItem, 'id'> {
  const { accusation } = evidence
  if (accusation.kind === 'number_reuse') {
    const member = epochs.genesis.members.find(({ certificate }) => certificate.fingerprint === accusation.signer)
    return {
      kind: accusation.kind,
      guilty: member?.name ?? accusation.signer,
      role: member?.role ?? 'client',
      charged: false,
      proved: false,
    }
  }
  const { kind, guilty, charged } = verifyEvidence(evidence, epochs)
  return { kind, guilty: guilty.name, role: guilty.role, charged, proved: true }
}

/** Adds the charters that name an accused validator, so that genesis alone checks the file. Throws `bad_proof`. */
function withCharters(evidence: Evidence, epochs: Epochs): Evidence {
  const { accusation } = evidence
  if (accusation.kind !== 'two_votes' && accusation.kind !== 'two_proposals') return evidence
  const { view } = proving(accusation.kind, () =>
    accusation.kind === 'two_votes' ? decodeVote(accusation.first) : decodeProposal(accusation.first).block.header,
  )
  const charters = epochs.chartersFor(epochOfView(view))
  return charters.length > 0 ? { ...evidence, charters } : evidence
}

/** Verifies a file, unless its id has another beginning. */
function weigh(file: object, epochs: Epochs, begins: string): Piece[] {
  try {
    const evidence = withCharters(parseEvidence(JSON.stringify(file)), epochs)
    const id = evidenceId(evidence)
    if (!id.startsWith(begins)) return []
    return [{ item: { id, ...accused(evidence, epochs) }, json: evidenceToJson(evidence) }]
  } catch (error) {
    if (error instanceof MupibError && error.code === 'bad_proof') return []
    throw error
  }
}

/** Pieces of one validator that are examined. Auditors are the user's own, so all of theirs are. */
const findingsMax = 4_096

/** Returns the answers that came. Reports the others, or a short list would say that nobody else cheated. */
function answered<T>(answers: readonly PromiseSettledResult<T>[], { onGap }: AskedForEvidence): T[] {
  for (const answer of answers)
    if (answer.status === 'rejected') onGap?.(`evidence may be missing: ${toMupibError(answer.reason).message}`)
  return answers.flatMap(answer => (answer.status === 'fulfilled' ? [answer.value] : []))
}

/** Returns the start of a list, which may be anything. Reports if that is not all. */
function firstOf<T>(list: T[], { onGap }: AskedForEvidence): T[] {
  if (!Array.isArray(list)) return []
  if (list.length > findingsMax)
    onGap?.(`evidence may be missing: ${findingsMax} of ${list.length} pieces were examined`)
  return list.slice(0, findingsMax)
}

/** Returns what each reachable validator has kept. Throws `unreachable` if there are none. */
async function keptByValidators(asked: AskedForEvidence, { network, present }: Epochs): Promise<object[][]> {
  const addresses = addressesOf(asked)
  // a validator that was stopped has no address
  if (asked.http === undefined && addresses.length < present.validators.length)
    asked.onGap?.(`evidence may be missing: ${addresses.length} of ${present.validators.length} validators were asked`)
  // one that is named gets all the time that a long list takes
  const limits = { replyBytesMax: replyBytes.long, ...(asked.http === undefined && { limitMs: silentMs }) }
  const answers = await Promise.allSettled(
    addresses.map(http => readPage<StoredByValidator[]>(http, '/evidence', limits)),
  )
  const lists = answered(answers, asked)
  const failed = answers.find(answer => answer.status === 'rejected')
  if (lists.length === 0 && failed) throw failed.reason
  return lists.map(list => firstOf(list, asked).map(piece => fileOf(network, Object(piece))))
}

/** Returns the homes of the auditors in a network's directory, or the one in this directory. */
export function auditorHomes(dir: string, genesis: Genesis, onGap?: AskedForEvidence['onGap']): PartyHome[] {
  if (!statOf(dir)) {
    onGap?.(`evidence may be missing: there is no ${dir}, so no auditor was asked`)
    return []
  }
  const inside = readdirSync(dir, { withFileTypes: true }).filter(entry => entry.isDirectory())
  const folders = [dir, ...inside.map(({ name }) => join(dir, name))]
  return folders.flatMap(folder => {
    if (statOf(join(folder, 'config.json')) === undefined) return []
    try {
      const home = openAuditorHome(folder)
      return home.network === genesisHash(genesis) ? [home] : []
    } catch (error) {
      if (!(error instanceof MupibError)) throw error
      // most folders are somebody else's
      if (genesis.members.some(({ role, name }) => role === 'auditor' && name === basename(resolve(folder))))
        onGap?.(`evidence may be missing: ${error.message}`)
      return []
    }
  })
}

/** Returns the findings of auditors whose keys are in the directory. Skips those that do not answer. */
async function foundByAuditors(asked: AskedForEvidence, genesis: Genesis): Promise<object[]> {
  const answers = await Promise.allSettled(
    auditorHomes(asked.dir, genesis, asked.onGap).map(async home => {
      const { base } = serviceNamed(home.servicesFile, home.name, 'auditor')
      return ownService(identityOf(home), base, { limitMs: silentMs })<object[]>('GET', '/findings')
    }),
  )
  return answered(answers, asked).flat()
}

async function collect({ genesis: file, ...asked }: AskedForEvidence, begins = ''): Promise<Piece[]> {
  const genesis = readGenesis(file ?? genesisFileOf(asked.dir))
  const epochs = await newestEpochs(addressesOf(asked), genesis)
  const [kept, found] = await Promise.all([keptByValidators(asked, epochs), foundByAuditors(asked, genesis)])
  const weighAll = (files: readonly object[]): [Digest, Piece][] =>
    files.flatMap(file => weigh(file, epochs, begins)).map(piece => [piece.item.id, piece])
  const told = kept.map(files => new Map(weighAll(files)))
  // one of them is honest, unless the user has chosen whom to believe
  const witnessesMin = asked.http === undefined ? faultsTolerated(epochs.present.validators.length) + 1 : 1
  const byId = new Map([...told.flatMap(pieces => [...pieces]), ...weighAll(found)])
  return [...byId.values()]
    .filter(({ item }) => item.proved || told.filter(pieces => pieces.has(item.id)).length >= witnessesMin)
    .sort((a, b) => a.item.id.localeCompare(b.item.id, 'en'))
}

/** Returns all valid evidence without duplicates. Throws `unreachable` if no validator answers. */
export async function listEvidence(asked: AskedForEvidence): Promise<EvidenceItem[]> {
  return (await collect(asked)).map(({ item }) => item)
}

/** Returns one piece as a file, by its id or the start of it. Throws `usage`, `not_found`. */
export async function showEvidence(asked: AskedForEvidence, typed: string): Promise<Record<string, unknown>> {
  const id = beginningOf(typed) ?? typed
  if (!/^[0-9a-f]{4,64}$/.test(id))
    throw new MupibError('usage', `"${id}" names no evidence`, { hint: 'at least the first 4 characters of an id' })
  const found = await collect(asked, id)
  if (found.length > 1) throw new MupibError('usage', `${found.length} pieces of evidence begin with ${id}`)
  if (!found[0])
    throw new MupibError('not_found', `no evidence ${id} is kept`, { hint: 'mupib evidence list shows all' })
  return JSON.parse(found[0].json) as Record<string, unknown>
}
