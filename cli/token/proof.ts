// Gets the proof of a token's use from any validator. Evidence against an auditor needs one, and that auditor will not help.

import { type CallLimits, readPage } from '../../node/platform/http/client.ts'
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { genesisFileOf } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { Members } from '../../proto/payment/members.ts'
import { isDigest } from '../../proto/payment/payment.ts'
import { hasSerial, placeOf } from '../../proto/payment/serial.ts'
import {
  answerFromJson,
  createProof,
  epochOfAnswer,
  type Proved,
  parseProof,
  proofToJson,
  proving,
  verifyProof,
} from '../../proto/proof.ts'
import { parseSerial } from '../../proto/serial.ts'
import { decodeTransactionVerdict } from '../../proto/verdict.ts'
import { type Asked, askValidator } from '../node/status.ts'
import { epochsAt } from '../verify/charters.ts'
import { publishedAt } from './published.ts'

export interface ProofOptions {
  /** Digest of a token block or a return; by default of the one that consumed the token. */
  readonly record?: string
  /** Digest of the payment, for a record that holds the token in several. */
  readonly payment?: string
  readonly http?: ValidatorAddress
  /** By default the directory's. */
  readonly genesis?: string
}

export const noUseError = (http: ValidatorAddress, serial: string): MupibError =>
  new MupibError('not_found', `the validator at ${http} knows no use of ${serial}`, {
    hint: 'its auditor may still have it in a queue: mupib auditor flush',
  })

/** Gets the proof from one validator, and verifies it. Throws `not_found`, `bad_proof`, and like `publishedAt`. */
export async function proofAt(
  http: ValidatorAddress,
  serial: string,
  genesis: Genesis,
  { record, payment }: ProofOptions,
  limits: CallLimits,
): Promise<{ proof: unknown; proved: Proved; bank: string; http: ValidatorAddress }> {
  const isNamed = hasSerial(new Members(genesis), parseSerial(serial))
  const digest = record ?? (await publishedAt(http, serial, limits)).consumed?.record
  if (!digest) throw noUseError(http, serial)
  const answer = await readPage<{ proof?: unknown }>(http, `/records/${digest}`, limits)
  const what = `the answer of ${http}`
  const certified = proving(what, () => answerFromJson(answer.proof))
  const epochs = epochOfAnswer(certified) === 0 ? new Epochs(genesis) : await epochsAt(http, genesis, limits)
  return proving(what, () => {
    const transactions = certified.transactionLeaves.map(decodeTransactionVerdict)
    const place = placeOf(transactions, (token, of) => isNamed(token) && (!payment || of.payload === payment))
    if (!place) throw new Error(`record ${digest} does not hold ${serial}${payment ? ' in that payment' : ''}`)
    if (!record && !payment && !place.isConsumed) throw new Error(`record ${digest} did not consume ${serial}`)
    const text = proofToJson(createProof(certified, epochs, place))
    const proved = verifyProof(parseProof(text), epochs)
    if (proved.record.record !== digest) throw new Error('it is about another record')
    return { proof: JSON.parse(text), proved, bank: transactions[place.transaction]!.tokens[place.token]!.bank, http }
  })
}

/**
 * Returns the verified proof of a token's verdict, as a file's content. `onGap` hears of what genesis cannot confirm. Throws
 * `usage`, `not_found`, `bad_proof`, `unreachable`.
 */
export async function proveToken(
  options: Asked & ProofOptions,
  serial: string,
  onGap: (note: string) => void,
): Promise<unknown> {
  const { record, payment, genesis: file, ...asked } = options
  if (record !== undefined && !isDigest(record)) throw new MupibError('usage', 'a record is named by 64 hex characters')
  if (payment !== undefined && !isDigest(payment))
    throw new MupibError('usage', 'a payment is named by 64 hex characters')
  const genesis = readGenesis(file ?? genesisFileOf(asked.dir))
  const named = parseSerial(serial)
  const { proof, bank, http } = await askValidator(asked, (at, limits) => proofAt(at, serial, genesis, options, limits))
  if (!new Members(genesis).bankOf(bank))
    onGap(`genesis lacks the certificate ${bank} that signed the token: only ${http} says that it is ${named.bank}'s`)
  return proof
}
