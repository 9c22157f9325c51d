// `mupib-evidence/1` and `/2`: who cheated.

import { type Epochs, epochsOf } from '../charter/epochs.ts'
import { parseEvidence } from '../evidence/evidence-file.ts'
import type { VerifiedEvidence } from '../evidence/kinds.ts'
import { verifyEvidence } from '../evidence/verify.ts'
import type { Genesis } from '../genesis.ts'
import { verifyProof } from '../proof.ts'
import { readForm, type Verified, type VerifiedFile } from './format.ts'

const doubt = 'a certificate in it is of an authority that was cut off, so a thief may have put this name on the key'

/** Checks an evidence file. */
export function verifyEvidenceFile(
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
