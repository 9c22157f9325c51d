// Which seeds draw which kind of schedule, in words, for `mupib search … --list seeds`.
import { writtenFrom } from './bugs/schedules.ts'
import { changesFrom } from './changes.ts'
import { clientLinksFrom, feignedLagFrom, overtakenAnswersFrom } from './client-links.ts'
import { otherLoadsFrom } from './loads.ts'
import { newAuthoritiesFrom } from './new-authorities.ts'
import { banksRestoredFrom } from './restored-banks.ts'
import { allDisksFrom, failingWalletsFrom, slowDisksFrom } from './slow-disks.ts'
import { slowMotionFrom } from './slow-motion.ts'
import { spentBudgetsFrom } from './spent-budgets.ts'
import { tightLimitsFrom } from './tight-limits.ts'
import { retimed } from './timings.ts'
import {
  banksLeftFrom,
  banksRemovedFrom,
  banksUnaskedFrom,
  bankTheftsFrom,
  impostorsAndTwistsFrom,
  impostorsFrom,
  keyAndStoreFrom,
  meetingsFrom,
  mixedFrom,
} from './twists.ts'

/** A range of seeds, which lasts until the next range begins. */
interface Range {
  readonly from: number
  readonly draws: string
  /** Whether the last digits of a seed in this range add a rare event. */
  readonly hasEvents: boolean
}

/** A rare event, which most seeds with these last digits have. */
interface RareEvent {
  readonly endings: readonly string[]
  readonly draws: string
}

export interface Themes {
  readonly ranges: readonly Range[]
  readonly events: readonly RareEvent[]
}

const range = (from: number, draws: string): Range => ({ from, draws, hasEvents: false })
const withEvents = (from: number, draws: string): Range => ({ from, draws, hasEvents: true })
const event = (endings: string, draws: string): RareEvent => ({ endings: endings.split(' '), draws })

const system: Themes = {
  ranges: [
    withEvents(0, 'the usual faults'),
    withEvents(mixedFrom, 'two of the events of the endings 0, 2, 7, 8, 9 and 15 in every schedule'),
    withEvents(meetingsFrom, 'also two more faults when such an event begins or ends; thieves lay bait'),
    withEvents(otherLoadsFrom, 'also another load: sparse, large payments, many users, or users without money'),
    withEvents(clientLinksFrom, 'as from 2,000,000, with bad links from banks and auditors to some validators'),
    range(overtakenAnswersFrom, 'f + 1 validators answer late to the bank (even seeds) or auditor, which is stopped'),
    range(keyAndStoreFrom, 'an auditor loses its store about when its key is stolen or revoked'),
    range(banksLeftFrom, 'an auditor loses its store after it has left a bank, which is away for a while'),
    range(banksRemovedFrom, 'the same, but that bank is removed under load'),
    range(banksUnaskedFrom, 'the same, but that bank leaves a last statement, or the auditor recovers without it'),
    range(spentBudgetsFrom, 'a flood spends the daily budget of the bank, the auditor or a probe'),
    range(feignedLagFrom, 'a bank or auditor reaches one honest validator and f that feign to lag, and is killed'),
    range(slowDisksFrom, 'the writes of one party, or of all validators, wait for up to 0.4, 2 or 7 seconds'),
    withEvents(allDisksFrom, 'as from 2,000,000, and all writes wait for up to 40 or 150 ms'),
    range(failingWalletsFrom, "the usual faults, and the store of a user's wallet fails every few writes"),
    range(bankTheftsFrom, "a thief has the bank's key; the bank may also lose its store, or its next key"),
    range(banksRestoredFrom, 'the bank goes back to a random earlier copy, amid deposits, debits and refunds'),
    range(newAuthoritiesFrom, 'the authority is replaced, perhaps cut off; on odd seeds the bank goes back too'),
    range(impostorsFrom, 'a thief answers in the place of the bank (even seeds) or the auditor'),
    withEvents(impostorsAndTwistsFrom, 'the same, while other parties have rare events'),
    range(slowMotionFrom, 'all ranges above again, events included, in slow motion: faults last for minutes'),
    range(tightLimitsFrom, 'all ranges above again, with tiny windows, pages and caches'),
    range(changesFrom, 'validators change amid crashes, partitions and twins; pruning, denominations and refunds'),
    range(writtenFrom, 'the schedules that are written for planted bugs, then more of the range before'),
    range(retimed(0, 1), 'each multiple of this seed: all ranges above again, in another timing'),
  ],
  events: [
    event('0', 'users restore their wallets from backups or change their auditor; an auditor may lose its store'),
    event('2', 'a party moves back and forth between two banks'),
    event('3', 'in every range: the ledger never rests, so faults meet blocks that are not final yet'),
    event('6', 'a vendor signs refusals and takes the money all the same'),
    event('7', 'a certificate expires and is renewed too late'),
    event('8', 'wallets are interrupted again and again; most second auditors are removed'),
    event('9', 'a vendor, a user or one side of a channel is revoked, renewed or given a new key'),
    event('01 21 41 61 81', "with channels: three to six are open, the till's link comes and goes, a client may die"),
    event('11 31 51 71 91', 'a thief uses the key of the auditor, or less often of the bank, until it is replaced'),
    event('15 35 55 75 95', 'two stores of banks, auditors or tills are lost, at once or one after the other'),
    event('24', 'with channels: a client closes at an old payment while 40 or more others keep the till busy'),
  ],
}

const consensus: Themes = {
  ranges: [
    range(0, 'plain: crashes, cuts, bad links and clocks, adversaries, and tangled records'),
    range(1_000_000, 'sieved: single kinds of messages are held back, and validators restart quickly'),
    range(2_000_000, 'long: the chain has to be fetched in several runs'),
    range(3_000_000, 'sparse: up to three records, with a sieve and without idle blocks'),
    range(4_000_000, 'the four kinds again, each for a million seeds'),
  ],
  events: [],
}

export const themes = { system, consensus } as const
