// Evidence files: one JSON format for all kinds, parsed strictly. Certificates are base64 of their DER; kinds.ts has the rest.

import { toBase64, toHex } from '../bytes.ts'
import { type Digest, sha256Hex } from '../crypto/hash.ts'
import { parseStrictJson } from '../json.ts'
import { limits } from '../limits.ts'
import { certificateBytes } from '../payment/certificate-text.ts'
import { proving, readCharters } from '../proof.ts'
import { type Accusation, accusationKinds, type Evidence, partsOf } from './kinds.ts'

export const evidenceFormat = 'mupib-evidence/1'
/** The format of evidence that carries charters, by itself or in its proof. */
export const charteredEvidenceFormat = 'mupib-evidence/2'

const formatOf = ({ accusation, charters }: Evidence): string =>
  charters || ('proof' in accusation && accusation.proof.charters) ? charteredEvidenceFormat : evidenceFormat

/** Most characters in an evidence file: two payments of a whole block and a proof, or two proposals. */
export const evidenceChars = 3 * limits.proofBytes

const certificatesMax = 8

/** Returns the canonical text: fields in a fixed order, no white space. */
export function evidenceToJson(evidence: Evidence): string {
  const { network, certificates, accusation, charters } = evidence
  const { kind, ...values }: Record<string, unknown> & Pick<Accusation, 'kind'> = accusation
  const parts = Object.entries(partsOf(kind, values)).map(([name, part]) => [name, part.write(values[name])])
  const head = { format: formatOf(evidence), network, kind, certificates: certificates.map(toBase64) }
  return JSON.stringify({ ...head, ...Object.fromEntries(parts), charters: charters?.map(toHex) })
}

/** Returns the id of a piece of evidence: the SHA-256 of its canonical text. */
export const evidenceId = (evidence: Evidence): Digest => sha256Hex(new TextEncoder().encode(evidenceToJson(evidence)))

/** Parses an evidence file; checks its form only, see `verifyEvidence`. Throws `bad_proof` with the field. */
export function parseEvidence(json: string): Evidence {
  const root = parseStrictJson(json, evidenceChars, 'bad_proof')
  const given = (root.value ?? {}) as Record<string, unknown>
  const kind = accusationKinds.find(known => known === given.kind)
  if (kind === undefined) return root.refuse(`evidence of a kind that is known: ${accusationKinds.join(', ')}`)
  const parts = partsOf(kind, given)
  const file = root.object(['format', 'network', 'kind', 'certificates', ...Object.keys(parts)], ['charters'])
  file.format!.oneOf([evidenceFormat, charteredEvidenceFormat])
  const network = file.network!.digest()
  const certificates = file.certificates!.list(0, certificatesMax).map(field => {
    const text = field.text(2 * limits.certificateBytes)
    return proving(field.path, () => certificateBytes(text))
  })
  const values = Object.entries(parts).map(([name, part]) => [name, part.read(file[name]!, network)])
  const accusation = { kind, ...Object.fromEntries(values) } as Accusation
  const evidence = {
    network,
    certificates,
    accusation,
    ...(file.charters && { charters: readCharters(file.charters) }),
  }
  file.format!.oneOf([formatOf(evidence)])
  return evidence
}
