// Verifies a file of any format, and explains what it proves.
import { Epochs, epochsOf } from '../charter/epochs.ts'
import { MupibError } from '../errors.ts'
import { charteredEvidenceFormat, evidenceFormat, parseEvidence } from '../evidence/evidence-file.ts'
import type { VerifiedEvidence } from '../evidence/kinds.ts'
import { verifyEvidence } from '../evidence/verify.ts'
import type { Genesis } from '../genesis.ts'
import { parseStrictJson } from '../json.ts'
import { limits } from '../limits.ts'
import { batchedProofFormat, charteredProofFormat, proofFormat, verifyProof } from '../proof.ts'
import { type FileCheck, readForm, type Verified, type VerifiedFile } from './format.ts'
import { verifyProofFile } from './proof-file.ts'
import { charteredTrustFormat, trustFormat, verifyTrustFile } from './trust-file.ts'

const checks: ReadonlyMap<unknown, FileCheck> = new Map<string, FileCheck>([
  [proofFormat, verifyProofFile],
  [evidenceFormat, verifyEvidenceFile],
  [trustFormat, verifyTrustFile],
  [charteredProofFormat, verifyProofFile],
  [batchedProofFormat, verifyProofFile],
  [charteredEvidenceFormat, verifyEvidenceFile],
  [charteredTrustFormat, verifyTrustFile],
])

export interface VerifyOptions {
  /** The certified charters as far as the caller knows them. The result then tells whether the epoch has ended. */
  readonly charters?: readonly Uint8Array[] | undefined
  /** What errors call the text. */
  readonly file?: string
}

function formatOf(text: string, file: string): unknown {
  try {
    return JSON.parse(text)?.format
  } catch (cause) {
    throw new MupibError('bad_input', `${file} is not JSON`, { cause })
  }
}

/** Verifies the text of a proof, a trust history or evidence. Throws `bad_proof`, and `bad_input` if it is none of these. */
export function verifyText(
  text: string,
  genesis: Genesis,
  { charters, file = 'the file' }: VerifyOptions = {},
): Verified {
  const check = checks.get(formatOf(text, file))
  if (!check)
    throw new MupibError('bad_input', `${file} is of no format that can be verified`, {
      field: 'format',
      hint: `these can: ${[...checks.keys()].join(', ')}`,
    })
  const known = new Epochs(genesis, charters)
  const { result, lines } = check(text, file, known)
  const { epoch } = result
  if (epoch === undefined) return { result, lines }
  if (!charters) return { result, lines: [...lines, ['epoch', epoch]] }
  const hasEnded = known.hasEnded(epoch)
  const state = hasEnded
    ? `has ended: whoever has collected its keys could have forged this; the present epoch is ${known.present.number}`
    : 'has not ended, as far as the charters tell'
  return { result: { ...result, hasEnded }, lines: [...lines, ['epoch', `${epoch}, which ${state}`]] }
}

const doubt = 'a certificate in it is of an authority that was cut off, so a thief may have put this name on the key'

/** Checks an evidence file, which shows who has cheated. */
function verifyEvidenceFile(
  text: string,
  file: string,
  known: Genesis | Epochs,
): Verified<VerifiedFile & VerifiedEvidence> {
  const { genesis } = epochsOf(known)
  const evidence = readForm(parseEvidence, text, file)
  const verified = verifyEvidence(evidence, known)
  const certified = 'proof' in evidence.accusation && { epoch: verifyProof(evidence.accusation.proof, known).epoch }
  const { guilty, charged } = verified
  const lines = [
    ['proved', verified.statement],
    ['network', genesis.name],
    ['kind', verified.kind.replaceAll('_', ' ')],
    ['guilty', `${guilty.role} ${guilty.name}, key ${guilty.key}`],
    ['charged', charged ? 'yes' : 'no'],
    ...(verified.doubtful ? [['doubtful', doubt] as const] : []),
  ] as const
  return { result: { holds: true, network: genesis.name, ...certified, ...verified }, lines }
}

/** Reads the charters as a validator shows them at `GET /charters`. Throws `bad_input`. */
export const parseCharters = (text: string, file: string): Uint8Array[] =>
  readForm(
    json =>
      parseStrictJson(json, json.length, 'bad_proof')
        .object(['charters'])
        .charters.list(0, limits.epochs)
        .map(charter => charter.hex(limits.certifiedCharterBytes)),
    text,
    file,
  )
