// Evidence files of 4c72fac.

import { createVerifier } from '../../../proto/evidence/verifier.ts'
import { genesisHash } from '../../../proto/genesis.ts'
import type { JsonField } from '../../../proto/json.ts'
import { certificateBytes } from '../../../proto/payment/certificate-text.ts'
import { fail, proving } from '../../../proto/proof.ts'
import { readForm } from '../../../proto/verify/format.ts'
import { claims, type Finding } from './claims.ts'
import type { OldGenesis } from './genesis.ts'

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
export function verifyEvidence(root: JsonField, { genesis, network }: OldGenesis): Finding & { kind: string } {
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
