// Finds the currency in which people read and write amounts. Banks name it in their certificates, so it reaches every
// party with genesis or with the news of members. Tills and auditors add up the money of all banks, so there is one
// currency for a network: where banks name different ones, amounts stay in minor units.
import { dirname, join } from 'node:path'
import { parseCertificate } from '../../../proto/certificates.ts'
import { type Genesis, genesisHash } from '../../../proto/genesis.ts'
import { type Currency, currencyText, formatAmount, parseCurrency } from '../../../proto/money.ts'
import { Members } from '../../../proto/payment/members.ts'
import { genesisFileOf, readConfig, statOf, writeAtomic } from '../runtime/files.ts'
import { readGenesis } from '../runtime/network-files.ts'

export interface Knowledge {
  readonly genesis: Genesis
  readonly members: Members
}

/** By certificate, because a till asks for every page that it shows. */
const named = new WeakMap<Uint8Array, Currency | undefined>()

function namedIn(der: Uint8Array | undefined): Currency | undefined {
  if (der && !named.has(der)) named.set(der, parseCertificate(der).currency)
  return der && named.get(der)
}

/** Returns the currency as an open party knows it. Of each bank, the newest certificate that names one counts. */
export function currencyOf({ genesis, members }: Knowledge): Currency | undefined {
  const derOf = (fingerprint: string): Uint8Array | undefined =>
    members.admittedCertificate(fingerprint) ??
    genesis.members.find(({ certificate }) => certificate.fingerprint === fingerprint)?.certificateDer
  const all = members
    .all('bank')
    .filter(({ hasEnded }) => !hasEnded)
    .flatMap(({ certificates }) =>
      certificates.flatMap(({ fingerprint }) => namedIn(derOf(fingerprint)) ?? []).slice(-1),
    )
  return new Set(all.map(currencyText)).size === 1 ? all[0] : undefined
}

/** Formats minor units for a message of an open party. */
export const amountText = (home: Knowledge, amount: bigint): string => formatAmount(amount, currencyOf(home))

const noteBeside = (genesisFile: string): string => join(dirname(genesisFile), 'currency.json')

/** Returns the currency for a command that opens no store; undefined if there is none, or the folder has no genesis. */
export const currencyIn = (dir: string): Currency | undefined => currencyByGenesis(genesisFileOf(dir))

/** Does the same for a genesis file. */
export function currencyByGenesis(file: string): Currency | undefined {
  if (!statOf(file)) return undefined
  const genesis = readGenesis(file)
  const note = statOf(noteBeside(file)) && readConfig(noteBeside(file))
  if (note?.text('network') !== genesisHash(genesis)) return currencyOf({ genesis, members: new Members(genesis) })
  return note.has('currency') ? parseCurrency(note.text('currency')) : undefined
}

/**
 * Notes beside the genesis file that the ledger has changed the currency, so that `currencyIn` finds it. Several parties
 * may share that file, so one that knows fewer membership records than the note's writer leaves it alone.
 */
export function noteCurrency(home: Knowledge & { readonly dir: string }, membership: number): void {
  const [now, noted] = [currencyOf(home), currencyIn(home.dir)].map(currency => currency && currencyText(currency))
  if (now === noted) return
  const [file, network] = [noteBeside(genesisFileOf(home.dir)), genesisHash(home.genesis)]
  const earlier = statOf(file) && readConfig(file)
  if (earlier?.text('network') === network && earlier.integer('membership', 1, Number.MAX_SAFE_INTEGER) > membership)
    return
  writeAtomic(file, `${JSON.stringify({ network, membership, currency: now }, undefined, 2)}\n`)
}
