// Checks tokens after a restore (U6). The wallet cannot know what the original did after it was copied, so it asks
// those who would. A token is free if its auditor has it in no payment and the bank has neither taken it back nor
// paid for it.

import { MupibError } from '../../../proto/errors.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { readSignedParts } from '../../../proto/payment/payment.ts'
import { serialText } from '../../../proto/payment/serial.ts'
import { isoTime } from '../../../proto/time.ts'
import type { LooseToken } from '../../../proto/token.ts'
import type { MemberRole } from '../../common/party/party-home.ts'
import { partsOf } from '../../common/runtime/parts.ts'
import { atMost } from '../../common/runtime/timers.ts'
import { byAge, type OwnToken, tokenName } from '../rules.ts'
import { issuerOf } from '../state.ts'
import type { Restoration } from '../store.ts'
import type { WalletContext, WalletHome } from '../wallet.ts'

/** A payment needs neither the bank nor a former auditor, so it waits no longer than this for them, in milliseconds. */
const patienceMs = 1_000

/** Counts the certificates and revocations of a member that the wallet knows of. */
const keyChangesOf = ({ members }: WalletHome, role: MemberRole, name: string): number =>
  (members.find(role, name)?.certificates.length ?? 0) + members.revokedCount(name)

/**
 * Asks auditor and bank whether this wallet has paid or returned something that its store lacks. If so, the store is
 * an old copy, and all tokens that it considers free become unchecked. Throws `store_behind` in that case, and what
 * asking the auditor throws.
 */
export async function refuseOldCopy(context: WalletContext): Promise<void> {
  const { home, book, news } = context
  const { bank, auditor } = home.own
  const former = book.formerAuditor
  const keyChanges = (): number =>
    keyChangesOf(home, 'bank', bank) +
    keyChangesOf(home, 'auditor', auditor) +
    (former ? keyChangesOf(home, 'auditor', former) : 0)
  const changesBefore = keyChanges()
  const atBank = lacksReturn(context)
  const atAuditor = lacksPayment(context, auditor)
  const [hasPaid, hasPaidBefore, hasReturned] = await Promise.all([
    atAuditor.catch(() => false),
    former !== undefined && atMost(patienceMs, lacksPayment(context, former)).catch(() => false),
    atMost(patienceMs, atBank),
    news.refresh(),
  ])
  // a thief may have been faster than the news, and an answer under a new key may have waited too long for them
  if (keyChanges() > changesBefore) return refuseOldCopy(context)
  // the auditor's failure is thrown only now, so that it cannot hide what the others found
  if (!hasPaid && !hasPaidBefore && !hasReturned) return void (await atAuditor)
  const unchecked = await book.doubt(Date.now())
  const known =
    hasPaid || hasPaidBefore ? `${hasPaid ? auditor : former} knows a payment` : `${bank} knows a use of tokens`
  throw new MupibError('store_behind', `${known} that this wallet lacks: its store is an old copy`, {
    hint: 'mupib user recover finds out which tokens are left',
    unchecked,
  })
}

/** Returns take the oldest tokens first. One token cannot stand for all, because it may have been pledged then. */
async function lacksReturn(context: WalletContext): Promise<boolean> {
  const { book } = context
  const now = Date.now()
  const spendable = book.tokensIn('free').filter(({ group }) => group.payBy > now)
  const oldest = spendable.sort(byAge).slice(0, askedMax)
  // whatever a bank answers instead, it must not stop a payment
  const states = await statesAt(context, 'bank', oldest).catch(() => {})
  return !!states && oldest.some((token, at) => states[at] !== 'unknown' && book.isUnchanged(token))
}

async function lacksPayment({ home, parties, book }: WalletContext, auditor: string): Promise<boolean> {
  const reply = new FieldReader(
    await parties.auditor(auditor, 'GET', '/payments/newest'),
    "the auditor's newest payment",
    'malformed',
  )
  if (!reply.has('payment')) return false
  // otherwise an auditor could make up a payment, or its time, and stop all its users from paying
  const payment = readSignedParts(reply.raw('payment'), auditor, home.key.publicKey)
  if (payment.time <= (book.restoration?.restoredAt ?? 0)) return false
  for await (const entry of book.store.newest(Number.POSITIVE_INFINITY))
    if (entry.kind === 'payment' && entry.digest === payment.digest) return false
  return true
}

/** Throws `certificate_dead` if the wallet's bank was removed. A backup may be from before its user moved. */
export function checkBankServes({ members, own }: WalletHome): void {
  if (members.hasEnded('bank', own.bank))
    throw new MupibError('certificate_dead', `${own.bank} was removed, and nobody takes its tokens any more`, {
      hint: 'name your present bank in config.json, and run mupib user recover',
    })
}

/** Tokens in one request. */
const askedMax = 2_048

/** What a bank or an auditor knows about a token: nothing, nothing but it has lost its store, that it is in an undecided payment, or that it is used. */
const knownStates = ['unknown', 'unsure', 'queued', 'consumed'] as const
type Known = (typeof knownStates)[number]

/** Asks what happened to tokens of one bank. Returns their states in the same order. Throws what asking throws, and `malformed`. */
export async function statesAt(
  { home, parties }: WalletContext,
  party: 'bank' | 'auditor',
  tokens: readonly LooseToken[],
  auditor = home.own.auditor,
): Promise<Known[]> {
  const { members } = home
  const states: Known[] = []
  for (const part of partsOf(tokens, askedMax)) {
    const serials = part.map(({ group, index }) => serialText(members, group.bank, group.publication, index))
    const request = ['POST', '/tokens/state', { serials }] as const
    const reply: { states?: Record<string, unknown> } =
      party === 'bank'
        ? await parties.bank(issuerOf(home, part), ...request)
        : await parties.auditor(auditor, ...request)
    for (const serial of serials) {
      const state = knownStates.find(known => known === reply.states?.[serial])
      if (!state) throw new MupibError('malformed', `no state of token ${serial} in the answer`)
      states.push(state)
    }
  }
  return states
}

/**
 * Asks about all unchecked tokens. Returns those that seem unused but may only go back to the bank. Throws `too_early` while an older payment may still be presented, and if somebody
 * does not answer.
 */
export async function checkRestored(context: WalletContext, { restoredAt }: Restoration): Promise<OwnToken[]> {
  const { home, book } = context
  const unchecked = book.tokensIn('unchecked')
  if (unchecked.length === 0) return []
  checkBankServes(home)
  if (home.members.hasEnded('auditor', home.own.auditor))
    throw new MupibError('certificate_dead', `${home.own.auditor} was removed, and checks no tokens any more`, {
      hint: 'name your present auditor in config.json, and repeat this; if you have had no other: mupib user return --unchecked',
    })
  const { paymentMs, driftMs } = home.genesis.timing
  // deadlines end by the auditor's clock
  const surely = restoredAt + paymentMs + driftMs
  if (Date.now() <= surely)
    throw new MupibError('too_early', `payments from before the restore may run until ${isoTime(surely)}`, {
      hint: 'mupib user recover after that; until then these tokens pay for nothing',
      unchecked: unchecked.length,
    })
  const auditors = book.auditorsToAsk
  const serving = auditors.filter(name => !home.members.hasEnded('auditor', name))
  const word = book.wordOf(home.own.bank)
  const [atAuditors, atBank, payments] = await Promise.all([
    Promise.all(serving.map(name => statesAt(context, 'auditor', unchecked, name))),
    statesAt(context, 'bank', unchecked),
    book.strandedPayments(),
  ])
  // the store was found to be old once more, so these answers may be from before the original's last payments
  if (book.restoration!.restoredAt !== restoredAt) return checkRestored(context, book.restoration!)
  const atAuditor = unchecked.map((_, at) => atAuditors.find(states => states[at] !== 'unknown')?.[at] ?? 'unknown')
  // one that has ended may have used any of them, and not have been paid
  const doubted = serving.length < auditors.length ? unchecked : payments.flatMap(({ payment }) => payment.tokens)
  const stranded = new Set(doubted.map(tokenName))
  // An auditor's word alone ends no token. If it is true, the bank will say the same once it has paid.
  const used = unchecked.filter((token, at) => atBank[at] === 'consumed' && book.isUnchanged(token))
  const unused = unchecked.filter(
    (token, at) => atBank[at] === 'unknown' && atAuditor[at] === 'unknown' && book.isUnchanged(token),
  )
  const free = unused.filter(token => !stranded.has(tokenName(token)))
  if (free.length + used.length > 0)
    await book.apply({ type: 'check', free, used }, book.store.putWriteOff({ ...word, tokens: used, auditors }))
  if (atAuditor.some((state, at) => state === 'unsure' && atBank[at] === 'unknown'))
    throw new MupibError('too_early', `${serving.join(' or ')} may still hear of payments that its store lacks`, {
      hint: `mupib user recover again once the auditor has run for ${Math.ceil(paymentMs / 1_000)} s without a restart, and has reached its bank`,
    })
  return unused.filter(token => stranded.has(tokenName(token)))
}
