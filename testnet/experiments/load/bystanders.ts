// Customers of a bank whose key is stolen. The thief has most of their keys too. They neither buy nor sell, so only the
// theft can change their balances.
import * as fs from 'node:fs'
import * as path from 'node:path'
import * as authority from '../../../node/authority/authority.ts'
import { FullWallet } from '../../../node/extensions/wallet.ts'
import { readIdentity } from '../../../node/platform/runtime/network-files.ts'
import { openWalletHome } from '../../../node/wallet/home.ts'
import { toHex } from '../../../proto/bytes.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import { createOutsider, type NetworkClient, openUser, statementAt } from '../../load/network-client.ts'
import { openAccounts } from '../../network/accounts.ts'
import type { Seen } from '../history.ts'

/** Their folders within the network's. */
const folders = {
  /** The key that `heir` had before. The thief does not have the present one. */
  former: 'users/heir',
  heir: 'users/heir-now',
  /** The thief only knows its name. */
  saver: 'users/saver',
  revoked: 'users/revoked',
  shop: 'shop',
  /** This user and this vendor work for the thief. */
  mule: 'users/mule',
  fence: 'fence',
} as const

export type Bystander = keyof typeof folders

/** What each has at each bank, in tokens. */
export const savings = 20

export const keyOf = ({ files }: NetworkClient, name: Bystander): SigningKey =>
  readIdentity(path.join(files.dir, folders[name], 'key.json')).key

/** Gives them certificates, accounts and money. Throws if a bank or the ledger is away. */
export async function openBystanders(networkClient: NetworkClient): Promise<void> {
  const { files, banks, tokenValue } = networkClient
  const amount = BigInt(savings) * tokenValue
  const asking = { dir: files.dir, limitMs: 30_000, progress: () => {} }
  for (const name of ['heir', 'saver', 'revoked', 'mule']) await openUser(networkClient, name, amount)
  await authority.revoke(asking, 'revoked', 'key lost')
  const out = path.join(files.dir, folders.heir)
  await authority.issue(asking, 'heir', { role: 'user', out, days: 30 })
  fs.copyFileSync(path.join(files.dir, folders.former, 'config.json'), path.join(out, 'config.json'))
  await openAccounts(files, [{ kind: 'client', certificateFile: path.join(out, 'certificate.pem') }])
  for (const name of ['shop', 'fence']) {
    const { actor, home } = await createOutsider(files, name)
    await openAccounts(files, [actor])
    const deposit = { account: toHex(home.key.publicKey), amount, reference: `savings of ${name}` }
    for (const bank of banks.values()) await bank('POST', '/deposits', deposit)
  }
}

async function withWallet(
  { files }: NetworkClient,
  name: Bystander,
  bank: string,
  work: (wallet: FullWallet) => Promise<unknown>,
): Promise<void> {
  const home = openWalletHome(path.join(files.dir, folders[name]))
  const wallet = await FullWallet.open({ home: { ...home, own: { ...home.own, bank } } })
  await work(wallet).finally(() => wallet.close())
}

/**
 * Reports how the theft has changed each bystander's balance. Throws if the bank is down, or does not let the heir
 * spend its money.
 */
export async function readBystanders(
  networkClient: NetworkClient,
  bank: string,
  see: (seen: Seen) => void,
): Promise<void> {
  const call = networkClient.banks.get(bank)!
  const accountOf = (name: Bystander): string => toHex(keyOf(networkClient, name).publicKey)
  await withWallet(networkClient, 'saver', bank, async wallet => {
    await wallet.adoptUnordered()
    await wallet.recover()
    await wallet.returnUnchecked()
  })
  // The mule and the fence are counted together, because they may have paid each other.
  for (const names of [['heir'], ['saver'], ['revoked'], ['shop'], ['mule', 'fence']] as const) {
    let gain = -BigInt(names.length * savings) * networkClient.tokenValue
    for (const name of names) gain += BigInt((await statementAt(call, accountOf(name))).account.balance)
    const { findings } = await call<{ findings: unknown[] }>('GET', `/reputation/${accountOf(names[0])}`)
    see({
      type: 'bystander',
      party: names.join(' and '),
      gain: String(gain),
      isThiefs: names[0] === 'mule',
      findings: findings.length,
    })
  }
  await withWallet(networkClient, 'heir', bank, async wallet => {
    await wallet.withdraw(savings)
    await wallet.returnTokens(savings, true)
  })
}
