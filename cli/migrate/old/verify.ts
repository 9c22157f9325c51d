// `verify` for files of 4c72fac. Results have the fields and words that the release gave them.

import { parseJsonFile, readBytes } from '../../../node/platform/runtime/files.ts'
import { digestOf } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import { createVerifier } from '../../../proto/evidence/verifier.ts'
import { genesisHash } from '../../../proto/genesis.ts'
import { type JsonField, parseStrictJson } from '../../../proto/json.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import { fail, proving } from '../../../proto/proof.ts'
import { decodeText } from '../../../proto/text.ts'
import { isoTime } from '../../../proto/time.ts'
import { explain } from '../../../proto/trust/trust.ts'
import type { Verified } from '../../../proto/verify/format.ts'
import { readForm } from '../../../proto/verify/format.ts'
import { claims, type Finding } from './claims.ts'
import { memberName, type OldGenesis, readOldGenesis } from './genesis.ts'
import { proofBytes, readProof, verifyProof } from './proof.ts'
import { type RecordVerdict, recordBody, type TokenVerdict } from './verdict.ts'

interface Checked {
  readonly result: { readonly statement: string }
  readonly lines: Verified['lines']
}

const verdictWords = { '11': 'valid', '01': 'altered', '10': 'a duplicate', '00': 'never published' } as const

function tokenSentence(token: TokenVerdict & { readonly serial: string }): string {
  const reason = ['valid', 'altered'].includes(token.reason) ? '' : ` (${token.reason.replaceAll('_', ' ')})`
  const use = token.use === 'none' ? '' : `, ${token.use}`
  const charged = token.charged ? '; the user answers for it' : ''
  return `token ${token.serial} is ${verdictWords[token.verdict]}, verdict ${token.verdict}${reason}${use}${charged}`
}

function recordSentence({ kind, refusal, session }: RecordVerdict): string {
  if (refusal) return `the ledger refused this ${kind}: ${refusal}`
  if (!session) return `the ledger decided this ${kind}`
  const shares = `: ${session.paid} go to the vendor, ${session.returned} back to the client`
  return `session ${session.session} is ${session.state} after ${session.index} payments${session.state === 'settled' ? shares : ''}`
}

function checkProof(file: JsonField, old: OldGenesis): Checked {
  const { record, transaction, token: verdict, time, ...block } = verifyProof(readProof(file), old)
  const token = verdict && {
    serial: `${memberName(old, verdict.bank)}-${verdict.publication}-${verdict.index}`,
    ...verdict,
  }
  const valid = transaction?.tokens.filter(({ verdict }) => verdict === '11').length
  const aboutPayment =
    transaction && `payment ${transaction.payload}: ${valid} of ${transaction.tokens.length} tokens are valid`
  const { record: digest, ...rest } = record
  const result = {
    statement: token ? tokenSentence(token) : (aboutPayment ?? recordSentence(record)),
    ...block,
    time: isoTime(time),
    record: { digest, ...rest },
    transaction: transaction && { ...transaction, tokens: transaction.tokens.length },
    token,
  }
  const lines = [
    ['record', `${digest} (${record.kind} ${record.number})`],
    ['block', `${block.height}, ${result.time}`],
    ['certified by', block.validators.join(', ')],
  ] as const
  return { result, lines }
}

const models = ['neutral', 'optimistic', 'pessimistic'] as const
const roundings = ['floor', 'carry'] as const

function checkTrust(root: JsonField, old: OldGenesis): Checked {
  const file = root.object(['format', 'network', 'user', 'terms', 'firstRecord', 'steps'])
  const { w0, model, rounding } = file.terms.object(['w0', 'model', 'rounding'])
  const terms = { w0: w0.integer(1, 2_048), model: model.oneOf(models), rounding: rounding.oneOf(roundings) }
  const [user, firstRecord] = [file.user.digest(), file.firstRecord.hex(1024 * 1024)]
  const steps = file.steps.list(1, 100_000).map(readProof)
  if (file.network.digest() !== old.network) fail('the file is of another network, or this is another genesis')
  const blocks = steps.map(step => verifyProof(step, old).record)
  const charges = blocks.map(({ user: step, refusal }, at) => {
    if (refusal || step?.key !== user) return fail(`step ${at + 1} decides no block of the user`)
    if (step.sequence !== at + 1)
      fail(`step ${at + 1} is not the user's block ${at + 1}: one is missing, or out of order`)
    return step.gammaAfter - step.gammaBefore
  })
  const digest = digestOf('record', firstRecord.subarray(0, -64))
  const first = blocks.find(({ record }) => record === digest) ?? fail('the first record is none of the decided blocks')
  const body = recordBody(firstRecord)
  // the user's key, and whether the last payment was pending
  body.skip(33)
  const hasTerms = body.boolean() && body.u32() === terms.w0
  if (!hasTerms || models[body.u8()] !== terms.model || roundings[body.u8()] !== terms.rounding)
    fail('the auditor fixed other terms for the user')
  const [auditor, history] = [memberName(old, first.signer), explain(terms, charges)]
  const { gamma, trust, blockSize } = history.at(-1)!
  const statement = `after ${history.length} blocks γ of user ${user} is ${gamma}, and W of ${auditor} is ${blockSize}`
  const lines = [
    ['terms', `W0 ${terms.w0}, ${terms.model}, rounding ${terms.rounding}`],
    ['trust', trust],
  ] as const
  const result = { statement, user, auditor, terms, gamma, trust, blockSize, history }
  return { result, lines }
}

function readEvidence(root: JsonField) {
  const given = root.value as Record<string, unknown>
  const claim = claims.find(({ kind, parts }) => kind === given.kind && Object.keys(parts)[0]! in given)
  if (!claim) return root.refuse('evidence of a known kind, with its parts')
  const file = root.object(['format', 'network', 'kind', 'certificates', ...Object.keys(claim.parts)])
  const network = file.network!.digest()
  const certificates = file.certificates!.list(0, 8).map(field => certificateBytes(field.text(8_192)))
  const parts = Object.entries(claim.parts).map(([name, read]) => [name, read(file[name]!, network)])
  return { claim, network, certificates, parts: Object.fromEntries(parts) }
}

/** Returns what evidence proves. Throws `bad_input` if its form is wrong, `bad_proof` if it is not valid. */
function verifyEvidence(root: JsonField, { genesis, network }: OldGenesis): Finding & { kind: string } {
  if ((root.value as { kind?: unknown }).kind === 'number_reuse')
    fail('validators name two records with one number by digest only: their word, not a proof')
  const { claim, certificates, parts, ...file } = readForm(
    () => proving('form', () => readEvidence(root)),
    '',
    'the evidence',
  )
  if (file.network !== network) fail('the evidence is of another network, or this is another genesis')
  const verifier = { ...createVerifier(genesisHash(genesis), certificates, genesis), network }
  return { kind: claim.kind, ...proving('evidence', () => claim.judge(verifier, parts)) }
}

function checkEvidence(file: JsonField, old: OldGenesis): Checked {
  const result = verifyEvidence(file, old)
  const { kind, guilty, charged } = result
  const lines = [
    ['kind', kind.replaceAll('_', ' ')],
    ['guilty', guilty ? `${guilty.role} ${guilty.name}, key ${guilty.key}` : 'nobody'],
    ['charged', charged ? 'yes' : 'no'],
  ] as const
  return { result, lines }
}

const trustChars = 256 * 1024 * 1024
const formats = [
  { format: 'mupib-proof/1', check: checkProof, charsMax: proofBytes },
  { format: 'mupib-evidence/1', check: checkEvidence, charsMax: 3 * proofBytes },
  { format: 'mupib-trust/1', check: checkTrust, charsMax: trustChars },
]

/** Verifies a file against a genesis file of 4c72fac. Throws `bad_proof`, `bad_genesis`, `bad_input`. */
export function verifyOldFile(file: string, genesisFile: string): Verified {
  const old = readOldGenesis(genesisFile)
  const bytes = readBytes(file, 'bad_input', trustChars)
  const given = parseJsonFile(bytes, file, 'bad_input') as { format?: unknown } | null
  const known = formats.find(({ format }) => format === given?.format)
  if (!known) throw new MupibError('bad_input', `${file} is of no format that can be verified`, { field: 'format' })
  const text = decodeText(bytes, file, 'bad_input')
  const { result, lines } = known.check(parseStrictJson(text, known.charsMax, 'bad_input'), old)
  const network = old.genesis.name
  return {
    result: { holds: true, network, ...result },
    lines: [['proved', result.statement], ['network', `${network}, of release 4c72fac`], ...lines],
  }
}
