// Gets the proof of a token's use from any validator. Evidence against an auditor needs one, and that auditor will not help.

import { readGenesis } from '../../node/config.ts'
import { MupibError } from '../../proto/errors.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { answerFromJson, createProof, parseProof, proofToJson, verifyProof } from '../../proto/proof.ts'
import { parseSerial } from '../../proto/serial.ts'
import { decodeTransactionVerdict } from '../../proto/verdict.ts'
import { proving } from '../evidence/verifier.ts'
import { type Asked, askValidator } from '../node/status.ts'
import { genesisFileOf } from '../shared/files.ts'
import { Members } from '../shared/members.ts'
import { hasSerial, placeOf } from '../shared/serial.ts'

export interface ProofOptions {
  /** Digest of a token block or a return; by default of the one that consumed the token. */
  readonly record?: string
  readonly http?: string
  /** By default the directory's. */
  readonly genesis?: string
}

async function consumerOf(asked: Asked, serial: string): Promise<string> {
  const path = `/tokens/${encodeURIComponent(serial)}`
  const { answer, http } = await askValidator<{ consumed?: { record?: unknown } }>(asked, path)
  if (answer.consumed) return String(answer.consumed.record)
  throw new MupibError('not_found', `the validator at ${http} knows no use of ${serial}`, {
    hint: 'its auditor may still have it in a queue (mupib auditor flush); or ask another validator with --http',
  })
}

/** Returns the verified proof of a token's verdict, as a file's content. Throws `usage`, `not_found`, `bad_proof`, `unreachable`. */
export async function proveToken(options: Asked & ProofOptions, serial: string): Promise<unknown> {
  const { record, genesis: file, ...asked } = options
  const genesis = readGenesis(file ?? genesisFileOf(asked.dir))
  const isNamed = hasSerial(new Members(genesis), parseSerial(serial))
  const digest = record ?? (await consumerOf(asked, serial))
  const { answer, http } = await askValidator<{ proof?: unknown }>(asked, `/records/${encodeURIComponent(digest)}`)
  return proving(`the answer of ${http}`, () => {
    const certified = answerFromJson(answer.proof)
    const place = placeOf(certified.transactionLeaves.map(decodeTransactionVerdict), isNamed)
    if (!place) throw new Error(`record ${digest} does not hold ${serial}`)
    if (!record && !place.isConsumed) throw new Error(`record ${digest} did not consume ${serial}`)
    const text = proofToJson(createProof(certified, genesisHash(genesis), place))
    if (verifyProof(parseProof(text), genesis).record.record !== digest) throw new Error('it is about another record')
    return JSON.parse(text)
  })
}
