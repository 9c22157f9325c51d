// A charter's annex for the commands: from the options of `charter draft`, in the charter's file, and in words.
import { readCertificateFile } from '../../node/party/party-home.ts'
import { bytesEqual, toHex } from '../../proto/bytes.ts'
import { parseCertificate } from '../../proto/certificates.ts'
import type { Annex } from '../../proto/charter/annex.ts'
import { type Charter, ruleVersions } from '../../proto/charter/charter.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import { rootFault } from '../../proto/charter/roots.ts'
import { publicKeyBytes } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import type { JsonField } from '../../proto/json.ts'
import { limits } from '../../proto/limits.ts'
import { isoTime } from '../../proto/time.ts'

export interface AnnexEdits {
  /** The file of the root certificate. */
  readonly authority?: string | undefined
  readonly cutOff?: boolean | undefined
  readonly clientGb?: number | undefined
}

/** Without a cut-off, earlier roots count for as long as a certificate lasts by default. In milliseconds. */
const formerMs = 730 * 86_400_000
const gigabyte = 1_000_000_000

/** Returns the annex that the options ask for, if any. Throws `usage`, `bad_charter`, `bad_certificate`. */
export function annexOf({ present }: Epochs, { authority, cutOff, clientGb }: AnnexEdits): { readonly annex?: Annex } {
  if (cutOff && authority === undefined)
    throw new MupibError('usage', '--cut-off needs --authority', { hint: 'name the root certificate that stays' })
  if (authority === undefined && clientGb === undefined) return {}
  if (present.rules < ruleVersions.annexes)
    throw new MupibError(
      'bad_charter',
      `this needs protocol version ${ruleVersions.annexes} in force, and the network has version ${present.rules}`,
      {
        hint: `first hold a ceremony with only --rules ${ruleVersions.annexes}`,
      },
    )
  const root = authority === undefined ? undefined : readCertificateFile(authority)
  const formerUntil = cutOff ? 0 : Date.now() + formerMs
  return {
    annex: {
      ...(root && { authority: { root: root.der, publicKey: root.facts.publicKey, formerUntil } }),
      ...(clientGb !== undefined && { clientBytesPerDay: clientGb * gigabyte }),
    },
  }
}

/** Returns why a charter's root certificate could certify nobody, or undefined. Validators do not check this. */
export function annexFault({ annex }: Charter, { roots }: Epochs): string | undefined {
  const named = annex?.authority
  if (!named) return undefined
  const isPresent = bytesEqual(named.publicKey, roots.present.publicKey)
  if (
    isPresent &&
    roots.all.some(({ der, facts }) => bytesEqual(der, named.root) && bytesEqual(facts.publicKey, named.publicKey))
  )
    return roots.authorities.length > 1 ? undefined : 'it names the present authority, and there is no earlier one'
  return rootFault(named, roots.all)
}

export const annexToJson = ({ authority, clientBytesPerDay }: Annex): object => ({
  authority: authority && {
    root: toHex(authority.root),
    publicKey: toHex(authority.publicKey),
    formerUntil: isoTime(authority.formerUntil),
  },
  clientBytesPerDay,
})

export function readAnnexJson(field: JsonField): Annex {
  const { authority, clientBytesPerDay } = field.object([], ['authority', 'clientBytesPerDay'])
  if (!authority && !clientBytesPerDay) field.refuse('"authority", "clientBytesPerDay" or both')
  const named = authority?.object(['root', 'publicKey', 'formerUntil'])
  return {
    ...(named && {
      authority: {
        root: named.root.hex(limits.certificateBytes),
        publicKey: named.publicKey.hex(publicKeyBytes, true),
        formerUntil: named.formerUntil.time(),
      },
    }),
    ...(clientBytesPerDay && { clientBytesPerDay: clientBytesPerDay.integer(1, limits.clientBytesPerDay) }),
  }
}

/** Returns a sentence for each change in an annex without a fault. */
export function annexChanges({ authority, clientBytesPerDay }: Annex, epochs: Epochs): string[] {
  const changes: string[] = []
  if (authority) {
    const { name, facts } = parseCertificate(authority.root)
    const verb = bytesEqual(facts.publicKey, epochs.roots.present.publicKey) ? 'stays' : 'becomes'
    changes.push(
      `${name} ${verb} the authority, with the key ${toHex(facts.publicKey)} and a root certificate until ${isoTime(facts.notAfter)}`,
      authority.formerUntil <= Date.now()
        ? 'certificates of earlier authorities are cut off: their holders cannot pay or sell until they are renewed'
        : `certificates of earlier authorities count until ${isoTime(authority.formerUntil)} at the latest`,
    )
  }
  if (clientBytesPerDay !== undefined)
    changes.push(
      `each member may add ${clientBytesPerDay / gigabyte} GB a day instead of ${epochs.clientBytesPerDay / gigabyte}`,
    )
  return changes
}
