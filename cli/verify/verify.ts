// Verifies a file by its format and explains what it proves. Exits with 1 if it is not valid, with 2 if it is not
// such a file.

import { parseJsonFile, readBytes } from '../../node/common/runtime/files.ts'
import { readGenesis } from '../../node/common/runtime/network-files.ts'
import { MupibError } from '../../proto/errors.ts'
import { evidenceChars, evidenceFormat } from '../../proto/evidence/evidence-file.ts'
import { proofFormat } from '../../proto/proof.ts'
import { decodeText } from '../../proto/text.ts'
import { verifyEvidenceFile } from '../../proto/verify/evidence-file.ts'
import type { FileCheck, Verified } from '../../proto/verify/format.ts'
import { verifyProofFile } from '../../proto/verify/proof-file.ts'
import { trustFileChars, trustFormat, verifyTrustFile } from '../../proto/verify/trust-file.ts'

export type { VerifiedFile } from '../../proto/verify/format.ts'

const checks: ReadonlyMap<unknown, FileCheck> = new Map<string, FileCheck>([
  [proofFormat, verifyProofFile],
  [evidenceFormat, verifyEvidenceFile],
  [trustFormat, verifyTrustFile],
])

/** Bytes of the largest file of any format. */
const fileBytesMax: number = Math.max(evidenceChars, trustFileChars)

/** Verifies a file against a genesis file. Throws `bad_proof`, `bad_genesis`, `bad_input`. */
export function verifyFile(file: string, genesisFile: string): Verified {
  const genesis = readGenesis(genesisFile)
  const bytes = readBytes(file, 'bad_input', fileBytesMax)
  const check = checks.get((parseJsonFile(bytes, file, 'bad_input') as { format?: unknown } | null)?.format)
  const text = decodeText(bytes, file, 'bad_input')
  // only proofs of that release have this field, also inside trust files and evidence
  if (check && text.includes('"descendants":'))
    throw new MupibError('bad_input', `${file} is of release 4c72fac, and ${genesisFile} is not`, {
      hint: 'name the old genesis file; "mupib migrate" keeps it as history-4c72fac/genesis.json',
    })
  if (check) return check(text, file, genesis)
  throw new MupibError('bad_input', `${file} is of no format that can be verified`, {
    field: 'format',
    hint: `these can: ${[...checks.keys()].join(', ')}`,
  })
}
