// `authority take-over`: prepares the folder of a new authority once a charter has named it. Every step can be repeated.
//
// The certificates come from the earlier folder, if there is one. The records come from the ledger, because a thief of the
// old key could have forged those in the folder, and a renewal would then admit the thief's key.
//
// To cut off earlier authorities later, governors sign a charter with `--cut-off` and the present certificate, and the
// authority repeats this command. A customer without an account is in no daily round, and needs a certificate by hand.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Asking } from '../../node/authority/authority.ts'
import { readable, withLedger } from '../../node/authority/decide.ts'
import { type AuthorityHome, folderOf, openAuthorityHome, openFolder, sharedFile } from '../../node/authority/home.ts'
import {
  type AuthorityRecord,
  addCertificate,
  decidedNumbers,
  decidedRecord,
  registeredMembers,
} from '../../node/authority/records.ts'
import { authorityKinds } from '../../node/party/members/member-registry.ts'
import { readJson, statOf, unlessMissing, writeOnce } from '../../node/platform/runtime/files.ts'
import { makeFolder } from '../../node/platform/runtime/folders.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { toHex } from '../../proto/bytes.ts'
import type { Certificate } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { isoTime } from '../../proto/time.ts'

export interface TakenOver {
  /** The name of the new root. */
  readonly authority: string
  /** When the certificates of the authority before it stop counting, or `cut off`. */
  readonly formerUntil: string
  /** Files of the register that were copied. */
  readonly copied: number
  /** The ledger's records that the earlier folder lacks. Nobody but the operator can tell whether a thief has signed them. */
  readonly unknownRecords: readonly string[]
  /** Records that wait in the earlier folder. The ledger refuses those that it has not decided yet. */
  readonly unfinished: readonly string[]
  /** The members that need a certificate of the new root. */
  readonly renew: readonly string[]
}

/** The folders of the register with certificates and the owners of keys (users.ts). */
const registerFolders = ['keys', 'users', 'vendors', 'banks', 'auditors', 'validators']

/** `earlier`: the folder of the earlier authority, or a backup. Throws `bad_config`, `wrong_network`, `unreachable`, `timeout`. */
export async function takeOver(asking: Asking, earlier: string | undefined): Promise<TakenOver> {
  const folder = folderOf(asking.dir)
  if (earlier !== undefined && ![...registerFolders, 'certificate.pem'].some(part => isRegisterPart(earlier, part)))
    throw new MupibError('bad_config', `${earlier} is not the folder of an authority`, {
      hint: statOf(join(earlier, 'authority'))
        ? `name ${join(earlier, 'authority')}`
        : 'name the folder with its certificate.pem, or no folder if all copies are lost',
    })
  adopt(folder, 'genesis.json', asking.genesis ?? sharedFile(earlier ?? folder, 'genesis.json'))
  adopt(folder, 'peers.json', asking.peers ?? sharedFile(earlier ?? folder, 'peers.json'))
  const opened = openFolder(asking)
  const theirGenesis = earlier && sharedFile(earlier, 'genesis.json')
  if (theirGenesis && statOf(theirGenesis) && genesisHash(readGenesis(theirGenesis)) !== opened.network)
    throw new MupibError('wrong_network', `${earlier} is the folder of another network's authority`)

  // Validators let this key in only once a charter has named it. `withLedger` stores the charters and fetches the records.
  await withLedger(opened, asking, 'membership', async () => {}).catch(error => {
    if (error.code !== 'unreachable') throw error
    const hint =
      'validators answer this key only after "mupib charter submit"; also check their addresses in peers.json'
    throw new MupibError('unreachable', error.message, { hint, cause: error })
  })
  const home = openAuthorityHome(asking)
  const copied = earlier
    ? registerFolders.reduce((sum, part) => sum + copy(join(earlier, part), join(folder, part)), 0)
    : 0
  const unknownRecords = authorityKinds.flatMap(kind => compareRecords(home, kind, earlier))
  const members = registeredMembers(home)
  const until = home.epochs.roots.authorities.at(-2)?.until
  return {
    authority: home.root.name,
    formerUntil: until === undefined ? 'none' : until === 0 ? 'cut off' : isoTime(until),
    copied,
    unknownRecords,
    unfinished: authorityKinds
      .map(kind => `pending-${kind}.json`)
      .filter(file => earlier && statOf(join(earlier, file))),
    renew: [...members.all('bank'), ...members.all('auditor')].flatMap(({ name, hasEnded, certificates }) => {
      const der = members.admittedCertificate(certificates.at(-1)!.fingerprint)
      const newest = der && readable(der)
      return hasEnded || (newest && !home.epochs.roots.isFormer(newest)) ? [] : [name]
    }),
  }
}

/** A network's directory has `users` too, and a party's folder has a certificate. */
const isRegisterPart = (folder: string, part: string): boolean =>
  statOf(join(folder, part)) !== undefined && !['config.json', 'authority'].some(other => statOf(join(folder, other)))

/** Copies a file of the network into the folder, unless commands find one there or above it. */
function adopt(folder: string, name: string, from: string): void {
  if (!statOf(sharedFile(folder, name)) && statOf(from)) writeOnce(join(folder, name), readFileSync(from, 'utf8'))
}

/** Copies the files that are missing at the destination, and counts them. */
function copy(from: string, to: string): number {
  const stats = statOf(from)
  if (stats?.isDirectory())
    return readdirSync(from).reduce((sum, name) => sum + copy(join(from, name), join(to, name)), 0)
  if (!stats || statOf(to)) return 0
  makeFolder(dirname(to))
  return Number(writeOnce(to, readFileSync(from, 'utf8')))
}

/** Describes the records of earlier authorities that the earlier folder lacks. From the others, it takes missing certificates. */
function compareRecords(home: AuthorityHome, kind: AuthorityRecord['kind'], earlier: string | undefined): string[] {
  return decidedNumbers(home, kind).flatMap(number => {
    const { signed, certificate } = decidedRecord(home, kind, number)
    const { record, digest } = signed
    if (record.signer === home.epochs.roots.present.signer) return []
    const file = earlier && join(earlier, 'records', `${kind}-${number}.json`)
    const theirs: { digest?: unknown; certificate?: unknown } = Object(
      file && unlessMissing(() => readJson(file, 'bad_input')),
    )
    if (theirs.digest !== digest) return [`${kind} ${number}: ${describe(record)}`]
    // Admissions of early releases do not carry their certificate.
    const kept: Certificate | undefined = certificate ? undefined : readable(String(theirs.certificate))
    if (record.kind === 'membership' && kept?.facts.fingerprint === record.certificate.fingerprint)
      addCertificate(home, { signed, certificate: kept })
    return []
  })
}

const describe = (record: AuthorityRecord): string =>
  record.kind === 'revocation'
    ? `revokes ${record.certificate} (${record.reason})`
    : `${record.action}s the ${record.role} ${record.name} with the key ${toHex(record.certificate.publicKey)}`
