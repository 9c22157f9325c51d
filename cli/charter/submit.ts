// `charter submit`: hands a signed charter to the ledger. Any member can, so neither the authority nor a bank has a veto.
import { join } from 'node:path'
import { within } from '../../node/authority/decide.ts'
import { type AuthorityPlace, openAuthorityHome } from '../../node/authority/home.ts'
import { connectLedger } from '../../node/party/ledger-client/client.ts'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { besideFile, readConfig, statOf } from '../../node/platform/runtime/files.ts'
import { readGenesis, readIdentity, type SeededKey } from '../../node/platform/runtime/network-files.ts'
import { bytesEqual } from '../../proto/bytes.ts'
import { missingSignatures } from '../../proto/charter/approval.ts'
import { charterDigest, withSignatures } from '../../proto/charter/charter.ts'
import { charterRecord } from '../../proto/charter/draft.ts'
import type { Digest } from '../../proto/crypto/hash.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import type { Draft } from './charter-file.ts'
import { checkDeadline } from './sign.ts'

/** The member in whose name a charter goes to the ledger. */
export interface Submitter extends SeededKey {
  readonly genesis: Genesis
  readonly certificate: Digest
  readonly peersFile: string
}

export const isPartyFolder = (dir: string): boolean => statOf(join(dir, 'config.json')) !== undefined

/** Opens the folder of a bank or an auditor, or else that of the authority or of a local network. Throws `wrong_role`. */
export function openSubmitter(place: AuthorityPlace): Submitter {
  if (!isPartyFolder(place.dir)) {
    const { genesis, seed, key, epochs, peersFile } = openAuthorityHome(place)
    return { genesis, seed, key, certificate: epochs.roots.present.signer, peersFile }
  }
  const file = join(place.dir, 'config.json')
  const config = readConfig(file)
  const at = (field: string): string => besideFile(file, config.text(field))
  const certificate = config.has('certificate') ? readCertificateFile(at('certificate')) : undefined
  if (certificate?.role !== 'bank' && certificate?.role !== 'auditor')
    throw new MupibError('wrong_role', `${place.dir} is the folder of no member of the ledger`, {
      hint: 'name that of the authority, a bank or an auditor with --dir',
    })
  return {
    ...readIdentity(at('key')),
    genesis: readGenesis(place.genesis ?? at('genesis')),
    certificate: certificate.facts.fingerprint,
    peersFile: place.peers ?? at('peers'),
  }
}

/** Joins the signatures on copies of one charter. Throws `conflict` if they are of different charters. */
export function merged(copies: readonly Draft[]): Draft {
  if (new Set(copies.map(({ charter }) => charterDigest(charter))).size > 1)
    throw new MupibError('conflict', 'these files hold different charters')
  return {
    ...copies[0]!,
    ...withSignatures(
      copies[0]!,
      copies.flatMap(({ signatures }) => signatures),
    ),
  }
}

/**
 * Resolves with the height of the seal once the ledger has accepted the charter, whoever submitted it. Throws
 * `bad_charter`, `wrong_role`, `too_late`, `unreachable`, `timeout`.
 */
export async function submitCharter(draft: Draft, submitter: Submitter, limitMs: number): Promise<number> {
  const { charter } = draft
  const { genesis, seed, key, certificate, peersFile } = submitter
  const missing = missingSignatures(draft, draft.epochs.present)
  if (missing)
    throw new MupibError('bad_charter', `the charter is not ready: ${missing}`, {
      hint: '"mupib charter show FILE" says who has signed',
    })
  checkDeadline(charter)
  const { publicKey: authority } = draft.epochs.roots.present
  if (bytesEqual(key.publicKey, authority) && !bytesEqual(charter.annex?.authority?.publicKey ?? authority, authority))
    throw new MupibError('wrong_role', 'validators would hang up on this authority before they answer', {
      hint: 'a bank or an auditor submits a charter that replaces the authority: name its folder with --dir',
    })
  const epochs = draft.epochs.extendedBy([])
  const client = await connectLedger({ genesis, seed, peersFile, epochs })
  try {
    return (await within(client, limitMs, () => client.submit(charterRecord(draft, certificate, key)))).height
  } catch (error) {
    if (epochs.at(charter.epoch)?.digest !== charterDigest(charter)) throw error
    return epochs.sealOf(charter.epoch - 1)!.height
  } finally {
    await client.close()
  }
}
