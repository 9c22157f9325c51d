// Verifies in the browser what validators say, by the genesis file alone. All of them are asked: one that shows something else than what a quorum
// certified is named.
import { fromHex, toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { type SignatureCheck, verify } from '../../../proto/crypto/keys.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { VerifiedEvidence } from '../../../proto/evidence/claims.ts'
import { parseEvidence } from '../../../proto/evidence/evidence-file.ts'
import { verifyEvidence } from '../../../proto/evidence/verify.ts'
import { type Genesis, genesisHash, parseGenesis, validatorKeys } from '../../../proto/genesis.ts'
import { Members } from '../../../proto/payment/members.ts'
import { answerFromJson, type ProvedAnswer, type ProvedBlock, verifyAnswer, verifyBlock } from '../../../proto/proof.ts'
import type { RecordVerdict } from '../../../proto/verdict.ts'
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
  readonly genesis: Genesis
  readonly network: Digest
  readonly keys: readonly Uint8Array[]
  /** Names of the validators, by their place in certificates. */
  readonly validators: readonly string[]
  /** Banks and auditors of genesis; others have no name here. */
  readonly members: Members
}

let trust: Promise<Trusted> | undefined

/** Reads the genesis file, once. Throws `Refusal` if there is none. */
export function trusted(): Promise<Trusted> {
  trust ??= api<{ genesis?: string }>('/genesis').then(({ genesis: file }) => {
    if (file === undefined)
      throw new Refusal({
        code: 'bad_genesis',
        message: 'Nothing can be verified without the genesis file.',
        hint: 'Start the console with --genesis.',
      })
    const genesis = parseGenesis(file)
    const validators = genesis.validators.map(({ name }) => name)
    const [network, keys, members] = [genesisHash(genesis), validatorKeys(genesis), new Members(genesis)]
    return { genesis, network, keys, validators, members }
  })
  // the console may answer next time
  trust.catch(() => {
    trust = undefined
  })
  return trust
}

type Shown = Record<string, unknown>

const hexFields = (shown: Shown, fields: readonly string[]): Shown =>
  Object.fromEntries(
    Object.entries(shown).map(([field, value]) => [field, fields.includes(field) ? fromHex(String(value)) : value]),
  )

const allFromHex = (value: unknown): Uint8Array[] => (value as string[]).map(fromHex)

async function ask<T>(
  validators: readonly string[],
  path: string,
  verify: (shown: Shown, by: Trusted) => T,
): Promise<Verified<T>> {
  const by = await trusted()
  const witnesses: Witness[] = []
  let value: T | undefined
  let refusal: unknown
  await Promise.all(
    validators.map(async name => {
      try {
        const shown = await api<Shown>(`/validators/${encodeURIComponent(name)}${path}`)
        // whatever cannot even be read was not certified either
        try {
          value = verify(shown, by)
          witnesses.push({ name, says: 'agrees', why: '' })
        } catch (error) {
          refusal = error
          witnesses.push({ name, says: 'lies', why: (error as Error).message })
        }
      } catch (error) {
        refusal ??= error
        witnesses.push({ name, says: 'silent', why: (error as Refusal).message })
      }
    }),
  )
  if (value === undefined) throw refusal
  return { value, witnesses: witnesses.sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true })) }
}

function isAsked(holds: boolean): void {
  if (!holds) throw new MupibError('bad_proof', 'a certified answer to another question')
}

/** What was decided about a record. Throws `Refusal`, and `bad_proof` if no answer holds. */
export const verifiedRecord = (validators: readonly string[], digest: string): Promise<Verified<ProvedAnswer>> =>
  ask(validators, `/records/${digest}`, ({ proof }, { network, keys }) => {
    const proved = verifyAnswer(answerFromJson(proof), network, keys, check)
    isAsked(proved.digest === digest)
    return proved
  })

export interface BlockAndRecords extends ProvedBlock {
  readonly records: readonly RecordVerdict[]
}

/** A block with what was decided about its records. Throws as `verifiedRecord`. */
export const verifiedBlock = (validators: readonly string[], height: number): Promise<Verified<BlockAndRecords>> =>
  ask(validators, `/blocks/${height}`, (shown, { network, keys }) => {
    const answer = { ...hexFields(shown, ['header', 'finality']), recordLeaves: allFromHex(shown.recordLeaves) }
    const proved = verifyBlock(answer as unknown as Parameters<typeof verifyBlock>[0], network, keys, check)
    isAsked(proved.height === height)
    return proved
  })

/** Returns what a piece of evidence proves, or why it proves nothing. Throws `Refusal`. */
export async function provedBy(file: unknown): Promise<{ readonly proved?: VerifiedEvidence; readonly why?: string }> {
  const { genesis } = await trusted()
  try {
    return { proved: verifyEvidence(parseEvidence(JSON.stringify(file)), genesis) }
  } catch (error) {
    return { why: (error as Error).message }
  }
}
