// `mupib-trust/1`: shows how an auditor computed a user's block size W, from certified verdicts alone. The file has
// every token block of the user, whichever auditor's, with the ledger's proof of γ before and after; the auditor's
// first block shows its terms. Format 2 adds the charters, once for all blocks.
//
// Limit: An auditor can add 100,000 harmless blocks to a user's history, after which `verify` refuses that user's trust
// file as too long.
import { bytesEqual, bytesOfHex, toHex } from '../bytes.ts'
import { decodeHeader } from '../chain.ts'
import { type Epochs, epochsOf } from '../charter/epochs.ts'
import { MupibError } from '../errors.ts'
import type { Json } from '../formatting.ts'
import type { Genesis } from '../genesis.ts'
import { type JsonField, parseStrictJson } from '../json.ts'
import { limits } from '../limits.ts'
import { parseProof, proofToJson, proving, readCharters, type VerdictProof, verifyProof } from '../proof.ts'
import {
  decodeRecord,
  type LedgerRecord,
  type Rounding,
  roundings,
  type SignedRecord,
  type TokenBlock,
  type TrustModel,
  type TrustTerms,
  trustModels,
} from '../records.ts'
import { isoTime } from '../time.ts'
import { explain } from '../trust/trust.ts'
import { readForm, type Verified, type VerifiedFile } from './format.ts'

export const trustFormat = 'mupib-trust/1'
export const charteredTrustFormat = 'mupib-trust/2'

/** Most blocks in one file, and most characters. */
const stepsMax = 100_000
export const trustFileChars = 256 * 1024 * 1024

interface TrustFile {
  readonly network: string
  readonly user: string
  readonly terms: TrustTerms
  readonly firstRecord: Uint8Array
  readonly steps: readonly VerdictProof[]
  readonly charters: readonly Uint8Array[]
}

/** Returns the content of a file. It takes the charters out of the steps, and holds the longest list of them. */
export function trustFileToJson({ network, user, terms, firstRecord, steps }: Omit<TrustFile, 'charters'>): Json {
  const charters = steps.reduce<readonly Uint8Array[]>(
    (longest, { charters: own = [] }) => (own.length > longest.length ? own : longest),
    [],
  )
  return {
    format: charters.length > 0 ? charteredTrustFormat : trustFormat,
    network,
    user,
    terms,
    firstRecord: toHex(firstRecord),
    steps: steps.map(({ charters: _, ...step }) => JSON.parse(proofToJson(step))),
    ...(charters.length > 0 && { charters: charters.map(toHex) }),
  }
}

export interface VerifiedTrust extends VerifiedFile {
  readonly user: string
  /** Name of the auditor with these terms, or the start of its fingerprint if genesis does not name it. */
  readonly auditor: string
  readonly terms: TrustTerms
  readonly gamma: number
  readonly trust: string
  readonly blockSize: number
  readonly history: ReturnType<typeof explain>
}

function parseTerms(field: JsonField): TrustTerms {
  const { w0, model, rounding } = field.object(['w0', 'model', 'rounding'])
  return {
    w0: w0.integer(1, limits.blockTokens),
    model: model.oneOf(Object.keys(trustModels) as TrustModel[]),
    rounding: rounding.oneOf(Object.keys(roundings) as Rounding[]),
  }
}

function parseTrust(text: string): TrustFile {
  const file = parseStrictJson(text, trustFileChars, 'bad_proof').object(
    ['format', 'network', 'user', 'terms', 'firstRecord', 'steps'],
    ['charters'],
  )
  file.format.oneOf([file.charters ? charteredTrustFormat : trustFormat])
  return {
    network: file.network.digest(),
    user: file.user.digest(),
    terms: parseTerms(file.terms),
    firstRecord: file.firstRecord.hex(limits.recordBytes),
    steps: file.steps.list(1, stepsMax).map(step => parseProof(JSON.stringify(step.value))),
    charters: file.charters ? readCharters(file.charters) : [],
  }
}

const fail = (why: string): never => {
  throw new MupibError('bad_proof', why)
}

/**
 * Returns the charged tokens of each of the user's blocks, without a gap since the first, the digests of the
 * blocks, and the earliest epoch that certified one.
 */
function chargesOf(
  { steps, user }: TrustFile,
  epochs: Epochs,
): { charges: number[]; records: Set<string>; epoch: number } {
  const records = new Set<string>()
  let gamma = 0
  let earliest = Number.POSITIVE_INFINITY
  const charges = steps.map((proof, at) => {
    const { record, epoch } = verifyProof(proof, epochs)
    earliest = Math.min(earliest, epoch)
    const trustState = record.refusal === undefined ? record.user : undefined
    if (!trustState || !bytesEqual(trustState.key, bytesOfHex(user)))
      return fail(`step ${at + 1} decides no block of the user`)
    if (trustState.sequence !== at + 1 || trustState.gammaBefore !== gamma)
      return fail(`step ${at + 1} is not the user's block ${at + 1}: one is missing, or out of order`)
    records.add(record.record)
    gamma = trustState.gammaAfter
    return trustState.gammaAfter - trustState.gammaBefore
  })
  return { charges, records, epoch: earliest }
}

const isBlock = (signed: SignedRecord<LedgerRecord>): signed is SignedRecord<TokenBlock> =>
  signed.record.kind === 'tokenBlock'

/** Finds the record in which the auditor fixed its terms: one of the blocks, and its first for the user. */
function firstBlock({ firstRecord, terms }: TrustFile, records: ReadonlySet<string>): TokenBlock {
  const signed = proving('the first record', () => decodeRecord(firstRecord))
  if (!isBlock(signed) || !records.has(signed.digest)) return fail('the first record is none of the decided blocks')
  const { record } = signed
  const fixed = record.terms
  if (!fixed || fixed.w0 !== terms.w0 || fixed.model !== terms.model || fixed.rounding !== terms.rounding)
    return fail('the auditor fixed other terms for the user')
  return record
}

/** Checks a trust history. */
export function verifyTrustFile(text: string, file: string, known: Genesis | Epochs): Verified<VerifiedTrust> {
  const epochs = epochsOf(known)
  const { genesis } = epochs
  const trusted = readForm(parseTrust, text, file)
  if (trusted.network !== epochs.network) return fail('the file is of another network, or this is another genesis')
  const { charges, records, epoch } = chargesOf(trusted, epochs.extendedBy(trusted.charters))
  const { signer } = firstBlock(trusted, records)
  const auditor =
    genesis.members.find(({ certificate }) => certificate.fingerprint === signer)?.name ?? signer.slice(0, 16)
  const history = explain(trusted.terms, charges)
  const { gamma, trust, blockSize } = history.at(-1)!
  const { user, terms } = trusted
  // a file may leave out later blocks
  const asOf = isoTime(decodeHeader(trusted.steps.at(-1)!.header).time)
  const statement = `after ${history.length} blocks, the last of ${asOf}, γ of user ${user} is ${gamma}, and W of ${auditor} is ${blockSize}`
  const lines = [
    ['proved', statement],
    ['network', genesis.name],
    ['terms', `W0 ${terms.w0}, ${terms.model}, rounding ${terms.rounding}`],
    ['trust', trust],
  ] as const
  const result = {
    holds: true,
    network: genesis.name,
    epoch,
    statement,
    user,
    auditor,
    terms,
    gamma,
    trust,
    blockSize,
    history,
  } as const
  return { result, lines }
}
