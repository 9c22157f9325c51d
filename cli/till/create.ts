// `vendor create`: makes a vendor in a network's directory, with a certificate and an account at each bank.

import { readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { issue } from '../../node/authority/authority.ts'
import { openAuthorityHome } from '../../node/authority/home.ts'
import { registeredMembers } from '../../node/authority/records.ts'
import { issuedTo } from '../../node/authority/users.ts'
import { readCertificateFile, runningService } from '../../node/party/party-home.ts'
import { statOf, writeAtomic } from '../../node/platform/runtime/files.ts'
import type { Invocation } from '../../node/platform/runtime/invocation.ts'
import { makeWhole } from '../../node/platform/runtime/own-folders.ts'
import { vendorFolder } from '../../node/till/home.ts'
import { MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { isName } from '../../proto/records.ts'
import { withBank } from '../bank/operations.ts'

export interface CreatedVendor {
  readonly name: string
  readonly folder: string
  /** The fingerprint of its certificate. */
  readonly certificate: string
  readonly bank: string
  readonly auditors: readonly string[]
  /** Banks that have opened its account. */
  readonly accounts: readonly string[]
  /** Banks that do not run in this directory. Their operators have to open the account. */
  readonly accountsMissing: readonly string[]
}

const certificateDays = 730

/** Throws unless the directory has a network with its authority, in which the name is free. */
function checkPlace(dir: string, name: string): void {
  if (!isName(name))
    throw new MupibError('usage', `"${name}" is no name`, {
      hint: 'lower-case letters, digits, dots and dashes, at most 32',
    })
  if (!statOf(join(dir, 'genesis.json')))
    throw new MupibError('bad_genesis', `there is no network in ${dir}`, {
      hint: 'name its directory with --dir, or make one with "mupib testnet up"',
    })
  const authority = join(dir, 'authority')
  if (!statOf(join(authority, 'key.json')))
    throw new MupibError('bad_config', `the authority's key is not in ${dir}`, {
      hint: `ask its operator for: mupib authority issue ${name} --role vendor --out FOLDER`,
    })
  // A second certificate would replace the first vendor's key for good.
  if (statOf(join(dir, vendorFolder(name))) || issuedTo({ folder: authority }, 'vendor', name).length > 0)
    throw new MupibError('name_taken', `there is a vendor ${name} already`, { hint: 'choose another name' })
}

/** Returns the folders of the banks that run in a network's directory, by their names. */
function runningBanks(dir: string): Map<string, string> {
  const found = new Map<string, string>()
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    const folder = join(dir, entry.name)
    const file = join(folder, 'certificate.pem')
    if (entry.isFile() || !statOf(file) || !statOf(join(folder, 'config.json'))) continue
    const { name, role } = readCertificateFile(file)
    if (role === 'bank' && runningService(folder, 'bank')) found.set(name, folder)
  }
  return found
}

/**
 * Makes `vendors/NAME`. The network's own list does not get it, so nothing starts its till. Throws `usage`, `bad_genesis`,
 * `bad_config`, `name_taken`, `not_found`, and `unreachable` if its bank is in this directory and does not run.
 */
export async function createVendor(output: Invocation, name: string, chosenBank?: string): Promise<CreatedVendor> {
  const { dir } = output
  checkPlace(dir, name)
  const members = registeredMembers(openAuthorityHome({ dir }))
  const present = (role: 'bank' | 'auditor'): string[] =>
    members.all(role).flatMap(member => (member.hasEnded ? [] : [member.name]))
  const [banks, auditors] = [present('bank'), present('auditor')]
  const bank = banks.find(each => each === (chosenBank ?? each))
  if (!bank) throw new MupibError('not_found', 'the network has no such bank', { hint: `it has: ${banks.join(', ')}` })
  const running = runningBanks(dir)
  if (!running.has(bank) && statOf(join(dir, bank, 'config.json')))
    throw new MupibError('unreachable', `${bank} does not run, so it cannot open an account`, {
      hint: 'mupib testnet up',
    })

  const folder = resolve(dir, vendorFolder(name))
  await makeWhole(folder, async draft => {
    await issue({ dir }, name, { role: 'vendor', out: draft, days: certificateDays })
    const files = { genesis: '../../genesis.json', key: 'key.json', certificate: 'certificate.pem', store: 'store' }
    const service = { services: '../../services.json', http: { host: '127.0.0.1', port: 0 }, runFile: 'run.json' }
    writeAtomic(join(draft, 'config.json'), `${toJson({ ...files, ...service, bank, auditors }, 2)}\n`)
  })
  const certificate = readCertificateFile(join(folder, 'certificate.pem'))
  // An auditor pays vendors at its own bank, so the vendor needs an account at each.
  const accounts: string[] = []
  for (const each of banks.filter(each => running.has(each)))
    await withBank({ ...output, dir: running.get(each)! }, ({ open }) =>
      open({ certificate: certificateToText(certificate) }),
    ).then(
      () => accounts.push(each),
      error => output.progress(`${each} has not opened the account: ${error.message}`),
    )
  const accountsMissing = banks.filter(each => !accounts.includes(each))
  return { name, folder, certificate: certificate.facts.fingerprint, bank, auditors, accounts, accountsMissing }
}
