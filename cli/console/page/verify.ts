// Verifies in the browser what validators say, by the genesis file and the charters that follow from it. All of them are asked: one that shows something else than what a quorum
// certified is named.
import { fromHex, toHex } from '../../../proto/bytes.ts'
import { Epochs, unknownEpochOf } from '../../../proto/charter/epochs.ts'
import { type SignatureCheck, verify } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import { parseEvidence } from '../../../proto/evidence/evidence-file.ts'
import type { VerifiedEvidence } from '../../../proto/evidence/kinds.ts'
import { verifyEvidence } from '../../../proto/evidence/verify.ts'
import { parseGenesis } from '../../../proto/genesis.ts'
import { Members } from '../../../proto/payment/members.ts'
import {
  answerFromJson,
  blockFromJson,
  type ProvedAnswer,
  type ProvedBlock,
  verifyAnswer,
  verifyBlock,
} from '../../../proto/proof.ts'
import { decodeRecordVerdict, type RecordVerdict } from '../../../proto/verdict.ts'
import { api, Refusal } from './client.ts'

/** What a validator made of a question. */
export interface Witness {
  readonly name: string
  /** `agrees`: shows what a quorum certified. `lies`: shows something else. `silent`: shows nothing, or not yet. */
  readonly says: 'agrees' | 'lies' | 'silent'
  readonly why: string
}

export interface Verified<T> {
  readonly value: T
  readonly witnesses: readonly Witness[]
}

const checkedMax = 5_000
const checked = new Map<string, boolean>()

/** Validators show mostly the same signatures: each is checked once. */
const check: SignatureCheck = (domain, message, publicKey, signature) => {
  const name = [domain, toHex(message), toHex(publicKey), toHex(signature)].join()
  const known = checked.get(name) ?? verify(domain, message, publicKey, signature)
  if (checked.size >= checkedMax) checked.clear()
  checked.set(name, known)
  return known
}

/** What everything is verified by. */
export interface Trusted {
  readonly epochs: Epochs
  /** Banks and auditors of genesis; others have no name here. */
  readonly members: Members
}

let trust: Promise<Trusted> | undefined

/** Reads the genesis file, once. Throws `Refusal` if there is none. */
function founded(): Promise<Trusted> {
  trust ??= api<{ genesis?: string }>('/genesis').then(({ genesis: file }) => {
    if (file === undefined)
      throw new Refusal({
        code: 'bad_genesis',
        message: 'Nothing can be verified without the genesis file.',
        hint: 'Start the console with --genesis.',
      })
    const genesis = parseGenesis(file)
    return { epochs: new Epochs(genesis), members: new Members(genesis) }
  })
  // the console may answer next time
  trust.catch(() => {
    trust = undefined
  })
  return trust
}

/** Returns genesis with the charters as of now, each checked here. Throws `Refusal`, `bad_proof`. */
export async function trusted(): Promise<Trusted> {
  const [by, { charters }] = await Promise.all([founded(), api<{ charters: string[] }>('/charters')])
  for (const charter of charters.slice(by.epochs.present.number)) by.epochs.add(fromHex(charter), check)
  return by
}

type Shown = Record<string, unknown>

async function ask<T extends ProvedBlock>(
  validators: readonly string[],
  path: string,
  verify: (shown: Shown, by: Trusted) => T,
): Promise<Verified<T>> {
  const by = await trusted()
  const witnesses: Witness[] = []
  const proofs: (T | undefined)[] = []
  let refusal: unknown
  await Promise.all(
    validators.map(async (name, at) => {
      try {
        const shown = await api<Shown>(`/validators/${encodeURIComponent(name)}${path}`)
        // whatever cannot even be read was not certified either
        try {
          proofs[at] = verify(shown, by)
          witnesses.push({ name, says: 'agrees', why: '' })
        } catch (error) {
          refusal = error
          witnesses.push({
            name,
            says: unknownEpochOf(error) === undefined ? 'lies' : 'silent',
            why: (error as Error).message,
          })
        }
      } catch (error) {
        refusal ??= error
        witnesses.push({ name, says: 'silent', why: (error as Refusal).message })
      }
    }),
  )
  // Validators may show different signers. Their order decides, so that a repeated question gets the same answer.
  const [value] = proofs.filter(proved => proved !== undefined).sort((a, b) => b.epoch - a.epoch)
  if (value === undefined) throw refusal
  return { value, witnesses: witnesses.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })) }
}

function isAsked(holds: boolean): void {
  if (!holds) throw new MupibError('bad_proof', 'a certified answer to another question')
}

export interface ShownRecord extends ProvedAnswer {
  /** The digest of the batch in which a token block came. */
  readonly batch: string | undefined
  /** What a batch has had decided about its token blocks. */
  readonly blocks: readonly RecordVerdict[]
}

/** What was decided about a record. Throws `Refusal`, and `bad_proof` if no answer holds. */
export const verifiedRecord = (validators: readonly string[], digest: string): Promise<Verified<ShownRecord>> =>
  ask(validators, `/records/${digest}`, ({ proof }, { epochs }) => {
    const answer = answerFromJson(proof)
    const proved = verifyAnswer(answer, epochs.network, epochs, check)
    isAsked(proved.digest === digest)
    const blocks = proved.verdict.kind === 'tokenBatch' ? answer.transactionLeaves.map(decodeRecordVerdict) : []
    return { ...proved, batch: answer.batch && decodeRecordVerdict(answer.batch.leaf).record, blocks }
  })

export interface BlockAndRecords extends ProvedBlock {
  readonly records: readonly RecordVerdict[]
}

/** A block with what was decided about its records. Throws as `verifiedRecord`. */
export const verifiedBlock = (validators: readonly string[], height: number): Promise<Verified<BlockAndRecords>> =>
  ask(validators, `/blocks/${height}`, (shown, { epochs }) => {
    const proved = verifyBlock(blockFromJson(shown), epochs.network, epochs, check)
    isAsked(proved.height === height)
    return proved
  })

/** Returns what a piece of evidence proves, or why it proves nothing. Throws `Refusal`. */
export async function provedBy(file: unknown): Promise<{ readonly proved?: VerifiedEvidence; readonly why?: string }> {
  const { epochs } = await trusted()
  try {
    return { proved: verifyEvidence(parseEvidence(JSON.stringify(file)), epochs) }
  } catch (error) {
    return { why: (error as Error).message }
  }
}
