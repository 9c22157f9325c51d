// What the page says when something fails, for people who know nothing of tokens.
import type { ErrorCode } from '../../../proto/errors.ts'
import { counted } from '../../../proto/formatting.ts'
import { type Party, silentServices } from './silence.ts'

const ofParties: Record<Party, string> = {
  bank: 'Your bank does not answer.',
  ledger: 'The ledger, which records all payments, does not answer.',
  auditor: 'The auditor, which approves your payments, does not answer.',
  site: 'The site does not answer your wallet.',
  server: 'The site takes payments, but its server has not delivered the page.',
  tab: 'Your wallet is busy with an earlier step, perhaps in another tab of this browser.',
}

/** Says who does not answer. Waiting for the ledger, a site's server or a tab may be a mere consequence of another's silence. */
export function silenceOf(parties: readonly Party[]): string {
  if (navigator.onLine === false) return 'You are offline. No money is lost, and you will not pay twice.'
  const causes = parties.filter(party => !['ledger', 'server', 'tab'].includes(party))
  const named = (causes.length > 0 ? causes : parties).toSorted().map(party => ofParties[party])
  return `${named.join(' ') || 'The payment service does not answer.'} No money is lost, and you will not pay twice.`
}

const badTerms = 'This site asks for payment in a way that this wallet does not accept. Nothing was paid.'
const tooLittle = 'Your account has too little money for this. Nothing was paid. You can add money in your wallet.'
const replaced =
  'This wallet has been replaced or revoked, and can no longer pay. Use your new wallet, or contact your bank.'
const noChange = 'Your wallet could not get the exact amount from your bank. Nothing was paid. Try again later.'

export const ofAccounts = {
  frozen: 'Your bank has frozen your account, so no money can leave it. Please contact your bank.',
  closed:
    'Your account is closed, so this wallet can no longer pay. Transfer no money to it. Only your bank can reopen it.',
} as const

/** By the codes of the wallet's errors. Once a payment is signed, purchase.ts throws only a `Trouble`. */
const ofCodes: Partial<Record<ErrorCode, string>> = {
  rate_limited: 'The payment service is busy. Try again in a minute.',
  insufficient_funds: tooLittle,
  insufficient_tokens: tooLittle,
  no_change: noChange,
  too_many: noChange,
  malformed: badTerms,
  refused: 'Your bank or the seller has refused this. Nothing was paid.',
  blocked: 'Your bank has blocked your account. Please contact it.',
  account_frozen: ofAccounts.frozen,
  account_closed: ofAccounts.closed,
  no_account: 'Your bank does not know this account. Check what you have typed, or contact the bank.',
  certificate_dead: replaced,
  store_behind:
    'This browser has gone back to older data. Your wallet is checking its money, which takes some minutes.',
  store_missing:
    "This browser does not let your wallet keep data. Allow cookies and site data for the wallet's address, or leave the private window.",
  store_write_failed:
    'This browser cannot save your wallet. Free some space, allow this site to keep data, or leave the private window.',
  store_newer: 'This page is older than your wallet. Reload it.',
}

const ofTroubles = {
  ...ofAccounts,
  replaced,
  expired: 'This wallet has expired, and cannot pay until your bank renews it. Please contact your bank.',
  clocks_differ: 'The payment service is not sure what time it is, so paying would not be safe. Try again later.',
  no_wallet: 'This browser no longer has a wallet. Its data was cleared.',
  no_name: 'That is neither the name of an account nor a payment reference. Check what you have typed.',
  bad_link: 'This link does not lead to a page that can be paid for safely. Nothing was paid.',
  not_for_sale: 'The site asks for no payment for this page.',
  wrong_network: 'This site uses another payment service than your wallet. Nothing was paid.',
  bad_terms: badTerms,
  bad_vendor: 'The site cannot prove who the seller is. Nothing was paid.',
  terms_changed: 'The site has changed its offer since you saw it. Nothing was paid.',
  set_aside:
    'Nothing was paid for this page, because some of your money is set aside until an earlier payment is decided.',
  declined: 'The payment was declined, and you were not charged.',
  undecided: 'The site has not delivered the page or confirmed the payment. You will not pay twice.',
  no_page: 'This page does not exist. The site says that it charges nothing for it.',
  page_failed: "The site's server could not deliver this page. The site says that it charges nothing for it.",
  deadline_too_soon: 'The payment has reached the site too late. The site says that it charges nothing for it.',
  redirect:
    'This address only leads elsewhere, perhaps to a login, where your wallet cannot follow. The site says that it charges nothing for it.',
} as const

/** What has gone wrong, or who has not answered. */
export type TroubleKind = keyof typeof ofTroubles | readonly Party[]

/** A failure that only the page knows. */
export class Trouble extends Error {
  readonly kind: TroubleKind

  /** `waitMs`: how long the site can still take the payment. */
  constructor(kind: TroubleKind, cause?: unknown, waitMs = 0) {
    const wait = ` Unless the site takes the money within ${counted(Math.ceil(waitMs / 1_000), 'second')}, you can spend it again.`
    super((typeof kind === 'string' ? ofTroubles[kind] : silenceOf(kind)) + (waitMs > 0 ? wait : ''), { cause })
    this.kind = kind
  }
}

export function sentenceFor(error: unknown): string {
  if (error instanceof Trouble) return error.message
  const code = (error as { code?: ErrorCode } | undefined)?.code ?? 'bug'
  if (['unreachable', 'timeout', 'stopped'].includes(code)) return silenceOf(silentServices())
  return ofCodes[code] ?? 'Something has gone wrong. Try again later; you will not pay twice.'
}

/** Decodes the letters in an address. All else stays encoded, because invisible characters could reorder the text. */
export const readable = (address: string): string =>
  address.replace(/(%[89a-f][\da-f])+/gi, bytes => {
    const text = new URLSearchParams(`=${bytes}`).get('')!
    return /^[\p{L}\p{M}]+$/u.test(text) ? text : bytes
  })

/** Returns what the reader can pass on to the bank's operator; empty if the sentence says all. */
export function detailsOf(error: unknown): string {
  const cause = error instanceof Trouble ? error.cause : error
  return cause instanceof Error
    ? `${(cause as { code?: unknown }).code ?? cause.name}: ${cause.message}`
    : String(cause ?? '')
}
