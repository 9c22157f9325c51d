// Verifies a file by its format and explains what it proves. Exits with 1 if it is not valid, with 2 if it is not
// such a file.

import { parseJsonFile, readBytes } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { MupibError } from '../../proto/errors.ts'
import { evidenceChars } from '../../proto/evidence/evidence-file.ts'
import { decodeText } from '../../proto/text.ts'
import type { Verified } from '../../proto/verify/format.ts'
import { trustFileChars } from '../../proto/verify/trust-file.ts'
import { parseCharters, verifyText } from '../../proto/verify/verify.ts'

export type { VerifiedFile } from '../../proto/verify/format.ts'

/** Bytes of the largest file of any format. */
const fileBytesMax: number = Math.max(evidenceChars, trustFileChars)

/** Returns the text of a JSON file. Throws `bad_input` with the place of a fault. */
function readJsonText(file: string): string {
  const bytes = readBytes(file, 'bad_input', fileBytesMax)
  parseJsonFile(bytes, file, 'bad_input')
  return decodeText(bytes, file, 'bad_input')
}

/** Verifies a file against a genesis file, and a file of charters if there is one. Throws `bad_proof`, `bad_genesis`, `bad_input`. */
export function verifyFile(file: string, genesisFile: string, chartersFile?: string): Verified {
  const genesis = readGenesis(genesisFile)
  const text = readJsonText(file)
  // only proofs of that release have this field, also inside trust files and evidence
  if (text.includes('"descendants":'))
    throw new MupibError('bad_input', `${file} is of release 4c72fac, and ${genesisFile} is not`, {
      hint: 'name the old genesis file; "mupib migrate" keeps it as history-4c72fac/genesis.json',
    })
  const charters = chartersFile === undefined ? undefined : parseCharters(readJsonText(chartersFile), chartersFile)
  return verifyText(text, genesis, { charters, file })
}
