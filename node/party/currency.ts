// Finds the currency in which people read and write amounts. Banks name it in their certificates, so it reaches every
// party with genesis or with the news of members. Tills and auditors add up the money of all banks, so there is one
// currency for a network: where banks name different ones, amounts stay in minor units.
//
// A certificate (X.509 extension 1.3.6.1.4.1.32473.17.3) carries the authority's word, and needs no change of any
// encoding. So a bank cannot change by itself what `19.99EUR` in a price list means.
import { parseCertificate } from '../../proto/certificates.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { type Currency, currencyText, formatAmount } from '../../proto/money.ts'
import type { Members } from '../../proto/payment/members.ts'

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

/** Returns the currency in the newest of a bank's certificates that names one. */
function currencyOfBank({ genesis, members }: Knowledge, bank: string): Currency | undefined {
  const derOf = (fingerprint: string): Uint8Array | undefined =>
    members.admittedCertificate(fingerprint) ??
    genesis.members.find(({ certificate }) => certificate.fingerprint === fingerprint)?.certificateDer
  return members
    .find('bank', bank)
    ?.certificates.flatMap(({ fingerprint }) => namedIn(derOf(fingerprint)) ?? [])
    .at(-1)
}

/** Returns whether both banks name a currency, and not the same. */
export function haveOtherCurrencies(home: Knowledge, bank: string, other: string): boolean {
  if (bank === other) return false
  const [first, second] = [currencyOfBank(home, bank), currencyOfBank(home, other)]
  return first !== undefined && second !== undefined && currencyText(first) !== currencyText(second)
}

/** Returns the currency as an open party knows it. */
export function currencyOf(home: Knowledge): Currency | undefined {
  const live = home.members.all('bank').filter(({ hasEnded }) => !hasEnded)
  const all = live.flatMap(({ name }) => currencyOfBank(home, name) ?? [])
  return new Set(all.map(currencyText)).size === 1 ? all[0] : undefined
}

/** Formats minor units for a message of an open party. */
export const amountText = (home: Knowledge, amount: bigint): string => formatAmount(amount, currencyOf(home))
