// `mupib-trust/1`: shows how an auditor computed a user's block size W, from certified verdicts alone. The file has
// every token block of the user, whichever auditor's, with the ledger's proof of γ before and after; the auditor's
// first block shows its terms, and its signed pardons show where W starts anew. Format 2 adds the charters, once for all blocks.
//
// The auditor leaves out pardons under revoked keys. A file covers one key; `mupib auditor trust USER` lists the user's
// others.
//
// Limit: An auditor can add 100,000 harmless blocks to a user's history, after which `verify` refuses that user's trust
// file as too long.
//
// Limit: `verify` cannot know of revocations, so it accepts a pardon under a revoked key. It names the signer's certificate.
import { bytesEqual, bytesOfHex, toHex } from '../bytes.ts'
import { decodeHeader } from '../chain.ts'
import { type Epochs, epochsOf } from '../charter/epochs.ts'
import { signatureBytes } from '../crypto/keys.ts'
import { MupibError } from '../errors.ts'
import { createVerifier, isSameParty, partyOf } from '../evidence/verifier.ts'
import { counted, type Json } from '../formatting.ts'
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
import { type SignedPardon, verifyPardon } from '../trust/pardon.ts'
import { explain, initialTrust, sameTerms, trustOf } from '../trust/trust.ts'
import { readForm, type Verified, type VerifiedFile } from './format.ts'

export const trustFormat = 'mupib-trust/1'
export const charteredTrustFormat = 'mupib-trust/2'

/** Most blocks in one file, and most characters. */
const stepsMax = 100_000
const pardonsMax = 1_000
export const trustFileChars = 256 * 1024 * 1024

interface TrustFile {
  readonly network: string
  readonly user: string
  readonly terms: TrustTerms
  readonly firstRecord: Uint8Array
  readonly steps: readonly VerdictProof[]
  readonly pardons: readonly SignedPardon[]
  /** Those under which the pardons and the first record were signed. Empty without pardons. */
  readonly certificates: readonly Uint8Array[]
  readonly charters: readonly Uint8Array[]
}

/** Returns the content of a file. It takes the charters out of the steps, and holds the longest list of them. */
export function trustFileToJson(file: TrustFile): Json {
  const { network, user, terms, firstRecord, steps, pardons, certificates } = file
  const charters = steps.reduce<readonly Uint8Array[]>(
    (longest, { charters: own = [] }) => (own.length > longest.length ? own : longest),
    file.charters,
  )
  return {
    format: charters.length > 0 ? charteredTrustFormat : trustFormat,
    network,
    user,
    terms,
    firstRecord: toHex(firstRecord),
    steps: steps.map(({ charters: _, ...step }) => JSON.parse(proofToJson(step))),
    ...(pardons.length > 0 && {
      pardons: pardons.map(({ signer, user, sequence, terms, time, signature }) => ({
        signer,
        user,
        sequence,
        terms,
        time,
        signature,
      })),
      certificates: certificates.map(toHex),
    }),
    ...(charters.length > 0 && { charters: charters.map(toHex) }),
  }
}

export interface VerifiedTrust extends VerifiedFile {
  readonly user: string
  /** Name of the auditor with these terms, or the start of its fingerprint if genesis does not name it. */
  readonly auditor: string
  readonly terms: TrustTerms
  readonly gamma: number
  /** How much of γ does not count for W. Absent without a pardon. */
  readonly pardoned?: number
  /** Only an authority that was cut off says that the signer of a pardon is this auditor. */
  readonly doubtful?: true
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

function parsePardon(field: JsonField): SignedPardon {
  const pardon = field.object(['signer', 'user', 'sequence', 'terms', 'time', 'signature'])
  return {
    signer: pardon.signer.digest(),
    user: pardon.user.digest(),
    sequence: pardon.sequence.integer(0, stepsMax),
    terms: parseTerms(pardon.terms),
    time: pardon.time.integer(0, Number.MAX_SAFE_INTEGER),
    signature: toHex(pardon.signature.hex(signatureBytes, true)),
  }
}

function parseTrust(text: string): TrustFile {
  const file = parseStrictJson(text, trustFileChars, 'bad_proof').object(
    ['format', 'network', 'user', 'terms', 'firstRecord', 'steps'],
    ['charters', 'pardons', 'certificates'],
  )
  file.format.oneOf([file.charters ? charteredTrustFormat : trustFormat])
  return {
    network: file.network.digest(),
    user: file.user.digest(),
    terms: parseTerms(file.terms),
    firstRecord: file.firstRecord.hex(limits.recordBytes),
    steps: file.steps.list(1, stepsMax).map(step => parseProof(JSON.stringify(step.value))),
    pardons: file.pardons?.list(1, pardonsMax).map(parsePardon) ?? [],
    certificates: file.certificates?.list(1, pardonsMax + 1).map(der => der.hex(limits.certificateBytes)) ?? [],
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
  if (!record.terms || !sameTerms(record.terms, terms)) return fail('the auditor fixed other terms for the user')
  return record
}

/**
 * Checks that the auditor with this certificate, under any of its keys, has signed each pardon for this history. Returns
 * the pardons that a thief of a root that was cut off could have made. The ledger vouches for the first record's key.
 */
function checkPardons(
  { network, user, terms, steps, pardons, certificates }: TrustFile,
  auditor: string,
  epochs: Epochs,
): SignedPardon[] {
  if (pardons.length === 0) return []
  const verifier = createVerifier(network, certificates, epochs)
  for (const [at, pardon] of pardons.entries()) {
    const { name, facts } = partyOf(verifier, pardon.signer, 'auditor')
    if (name !== partyOf(verifier, auditor, 'auditor').name || !verifyPardon(network, pardon, facts.publicKey))
      fail(`pardon ${at + 1} is not signed by the auditor of the first record`)
    if (pardon.user !== user || !sameTerms(pardon.terms, terms) || pardon.sequence > steps.length)
      fail(`pardon ${at + 1} is for another user, other terms, or more blocks than the file has`)
  }
  const { roots } = epochs
  return pardons.filter(({ signer }) => {
    const party = partyOf(verifier, signer, 'auditor')
    const isCutOff = verifier.isDoubtful && roots.endOf(roots.epochOf(party)) === 0
    return isCutOff && !isSameParty(party, partyOf(verifier, auditor, 'auditor'))
  })
}

/** Checks a trust history. */
export function verifyTrustFile(text: string, file: string, known: Genesis | Epochs): Verified<VerifiedTrust> {
  const epochs = epochsOf(known)
  const { genesis } = epochs
  const trusted = readForm(parseTrust, text, file)
  if (trusted.network !== epochs.network) return fail('the file is of another network, or this is another genesis')
  const extended = epochs.extendedBy(trusted.charters)
  const { charges, records, epoch } = chargesOf(trusted, extended)
  const { signer } = firstBlock(trusted, records)
  const auditor =
    genesis.members.find(({ certificate }) => certificate.fingerprint === signer)?.name ?? signer.slice(0, 16)
  const doubted = checkPardons(trusted, signer, extended)
  const { user, terms, pardons } = trusted
  const sequences = pardons.map(({ sequence }) => sequence)
  const history = explain(terms, charges, sequences)
  const { gamma } = history.at(-1)!
  const pardoned = history[Math.max(0, ...sequences) - 1]?.gamma ?? 0
  const { blockSize } = sequences.includes(history.length) ? initialTrust(terms) : history.at(-1)!
  const trust = trustOf(terms, gamma - pardoned)
  // a file may leave out later blocks
  const asOf = isoTime(decodeHeader(trusted.steps.at(-1)!.header).time)
  const statement = `after ${counted(history.length, 'block')}, the last of ${asOf}, γ of user ${user} is ${gamma}${pardons.length > 0 ? ` with ${pardoned} pardoned` : ''}, and W of ${auditor} is ${blockSize}`
  const lines = [
    ['proved', statement],
    ['network', genesis.name],
    ['terms', `W0 ${terms.w0}, ${terms.model}, rounding ${terms.rounding}`],
    ['trust', trust],
    ...pardons.map(
      ({ sequence, signer }) =>
        ['pardon', `after block ${sequence}; void if the key of certificate ${signer} is revoked`] as const,
    ),
    ...doubted.map(
      ({ sequence }) =>
        [
          'doubtful',
          `a thief of an authority that was cut off may have made the pardon after block ${sequence}`,
        ] as const,
    ),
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
    ...(pardons.length > 0 && { pardoned }),
    ...(doubted.length > 0 && { doubtful: true as const }),
    trust,
    blockSize,
    history,
  } as const
  return { result, lines }
}
