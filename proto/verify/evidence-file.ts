// `mupib-evidence/1`: who cheated.

import type { VerifiedEvidence } from '../evidence/claims.ts'
import { parseEvidence } from '../evidence/evidence-file.ts'
import { verifyEvidence } from '../evidence/verify.ts'
import type { Genesis } from '../genesis.ts'
import { readForm, type Verified, type VerifiedFile } from './format.ts'

/** Checks an evidence file. */
export function verifyEvidenceFile(
  text: string,
  file: string,
  genesis: Genesis,
): Verified<VerifiedFile & VerifiedEvidence> {
  const verified = verifyEvidence(readForm(parseEvidence, text, file), genesis)
  const { guilty, charged } = verified
  const lines = [
    ['proved', verified.statement],
    ['network', genesis.name],
    ['kind', verified.kind.replaceAll('_', ' ')],
    ['guilty', `${guilty.role} ${guilty.name}, key ${guilty.key}`],
    ['charged', charged ? 'yes' : 'no'],
  ] as const
  return { result: { holds: true, network: genesis.name, ...verified }, lines }
}
