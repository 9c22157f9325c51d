// The end of a run: finishes open work, waits for validators to catch up, and reads the final state, first from the
// running nodes and then from their stores.

import { signingMsMax } from '../../../node/auditor/recovery/doubted-approvals.ts'
import type { FrozenTransfer } from '../../../node/auditor/recovery/frozen-transfers.ts'
import { openBankHome } from '../../../node/bank/home.ts'
import { readPage } from '../../../node/platform/http/client.ts'
import { codeOf } from '../../../node/platform/runtime/faults.ts'
import { KeyedMutex } from '../../../node/platform/runtime/mutex.ts'
import { atMost } from '../../../node/platform/runtime/timers.ts'
import { pauses } from '../../../node/till/retries.ts'
import { storeLost } from '../../../proto/statements.ts'
import { Accomplice } from '../../load/accomplice.ts'
import type { NetworkClient } from '../../load/network-client.ts'
import { againMs, type Shopper, unlessBug } from '../../load/shopper.ts'
import { WalletShopper } from '../../load/wallet-shopper.ts'
import { jsonLines } from '../../network/logs.ts'
import { forAll, holdsWithin, pause } from '../../shared/waiting.ts'
import { doubtedIn, liedAboutIn, revokedIn, stolenIn } from '../checkers/inquiry.ts'
import { changesCertificate, isImpostorOf, isLossOf } from '../file/manifest.ts'
import type { HistoryEvent } from '../history.ts'
import { tillName } from '../load/channels/parties.ts'
import { thiefsReason } from '../load/impostor.ts'
import { answerDigest } from '../load/probes.ts'
import { flushingUntil } from '../load/purchase-load.ts'
import { type BooksSeen, countMoney, flushAll, readBooks, readVerdicts } from './books.ts'
import { drainChannels, readChannels } from './channel-load.ts'
import { targetsOf } from './faults/index.ts'
import { recoverWithAllBanks, votingLimitMs } from './healing.ts'
import type { RealRun } from './real-run.ts'
import { checkRemovedBank, type RemovedBank, readRemovedBank, ruleOn, ruleOnPerhapsPaid } from './removed-banks.ts'
import { type Read, readAnswers, readChain, readStore, type StoredChain } from './stores.ts'

/** Time limits in milliseconds. Only a failing run reaches them. */
const drainLimitMs = 45_000
const hopelessLimitMs = 5_000
const catchUpLimitMs = 30_000
const readLimitMs = 5_000
/** At the end, each running node is asked for at most this many records, the newest ones. */
const readsMax = 600
const readsAtOnce = 4
const bookReadsMax = 4
const bookPauseMs = 2_000

function networkClientOf({ networkClient, supervisor }: RealRun): NetworkClient {
  const without = (gone: ReadonlySet<string>, all: NetworkClient['banks']) =>
    new Map([...all].filter(([name]) => !gone.has(name)))
  return {
    ...networkClient,
    banks: without(supervisor.removed, networkClient.banks),
    auditors: without(supervisor.revoked, networkClient.auditors),
  }
}

/** Returns the tills that still wait for an auditor after all payment deadlines have passed. */
async function tillsWithOpenSales({ supervisor, manifest }: RealRun): Promise<string[]> {
  let tills = supervisor.files.names.vendors.filter(name => !supervisor.revoked.has(name))
  await holdsWithin(manifest.load.deadline + 2 * pauses.capMs, againMs, async () => {
    const told = await Promise.all(
      tills.map(name => supervisor.get<{ presented: number; waiting: number }>(name, '/status')),
    )
    tills = tills.filter((_, at) => told[at] && told[at].presented + told[at].waiting > 0)
    return tills.length === 0
  })
  return tills
}

/** Returns how far ahead an auditor may have dated its recovery. It declines payments until then (node/auditor/recovery/guards.ts). */
function recoveryAheadMs({ manifest: { faults } }: RealRun, auditor: string): number {
  if (!faults.some(fault => isLossOf(auditor, fault))) return 0
  const jumps = faults.flatMap(fault =>
    fault.action === 'clockJump' && fault.nodes.includes(auditor) ? [fault.by] : [],
  )
  return jumps.reduce((sum, by) => sum + Math.max(0, by), 0)
}

/**
 * Has every honest user buy once more, and every till sell, and returns the failures. Without this, a party that
 * declines everything would look healthy.
 */
async function failedLastPurchases(run: RealRun): Promise<string[]> {
  const { supervisor, purchases, manifest } = run
  const tills = supervisor.files.names.vendors.filter(name => name !== tillName && !supervisor.revoked.has(name))
  const users = purchases.honest.filter(
    ({ name, wallet: { home } }) =>
      !changesCertificate(manifest.faults, name) &&
      ![home.own.bank, home.own.auditor].some(one => supervisor.revoked.has(one)),
  )
  if (users.length === 0 || tills.length === 0) return []
  const aheadMs = Math.max(...users.map(({ wallet }) => recoveryAheadMs(run, wallet.home.own.auditor)))
  if (aheadMs > 0) await pause(aheadMs, run.signal)
  const turns = new KeyedMutex<Shopper>()
  const buying = Array.from({ length: Math.max(users.length, tills.length) }, (_, at) => {
    const user = users[at % users.length]!
    return turns.run(user, () => purchases.buyOnce(user, tills[at % tills.length]!))
  })
  const outcomes = await flushingUntil(Promise.all(buying), drainLimitMs, () =>
    flushAll(networkClientOf(run), hopelessLimitMs),
  )
  if (!outcomes) return ['purchases after the faults get no answer']
  // A thief's false declines lead users to spend tokens twice, which may block them. A search checks that they are
  // charged only for those tokens.
  const mayBeBlocked = liedAboutIn(run.recorder).size > 0
  return outcomes
    .filter(({ result, reason }) => result !== 'delivered' && !(mayBeBlocked && reason === 'blocked'))
    .map(
      ({ purchase: { user, vendor }, result, reason }) =>
        `${user} cannot buy at ${vendor} any more: ${reason ?? result}`,
    )
}

/** Finishes what is open, waits until all have caught up, and reads what the running processes say. Returns the books, if they can be counted. */
export async function settle(run: RealRun, isDeciding: boolean): Promise<BooksSeen | undefined> {
  const { purchases, probes, recorder, progress } = run
  const { channels } = run.manifest.load
  progress('no more payments; what is open is finished')
  // If the ledger decides nothing, open payments cannot finish, so wait only briefly.
  // A wallet works off its backlog one ledger block at a time, and a block takes three delays of a link.
  const limitMs = isDeciding ? drainLimitMs + 60 * run.manifest.network.delay : hopelessLimitMs
  const flush = (): Promise<boolean> => flushAll(networkClientOf(run), hopelessLimitMs)
  const [isIdle] = await Promise.all([purchases.drain(limitMs, flush), probes.drain(limitMs)])
  const leave = (what: string): undefined => {
    progress(what)
    recorder.see({ type: 'unfinished', what })
  }
  if (!isIdle) leave(['some payments stay open', ...purchases.honest.flatMap(user => user.unfinished())].join('; '))
  if (isIdle) for (const till of await tillsWithOpenSales(run)) leave(`${till} has open sales`)
  if (run.supervisor.removed.size > 0 && !(await atMost(drainLimitMs, purchases.whenDecided())))
    leave('business with a removed member stays open')
  if (channels) {
    progress('channels come to their ends')
    if (!(await drainChannels(run, channels))) leave('some channels stay open')
    await readChannels(run, channels).catch(error => {
      const { bank = 'bank' } = channels
      if (!revokedIn(recorder).includes(bank) || !run.supervisor.unrecovered.has(bank)) throw error
      leave(`the channels are not counted: ${unlessBug(error).message}`)
    })
  }
  for (const step of isDeciding ? run.supervisor.lastSteps : [])
    await step().catch(error => leave(unlessBug(error).message))
  const removed = await readRemovedBank(run.supervisor, run.manifest)
  const rule = () =>
    ruleOnPerhapsPaid(networkClientOf(run), run.supervisor, removed).catch(error => leave(unlessBug(error).message))
  await rule()
  let isFlushed = isDeciding && (await flushAll(networkClientOf(run)))
  // Tills may still be restoring lost sales to an auditor, which freezes their transfers too.
  for (let left = bookReadsMax; isDeciding && !isFlushed && left > 0 && (await rule()); left--)
    isFlushed = await flushAll(networkClientOf(run))
  const checked = Promise.all(purchases.honest.map(user => user.checkRestoredEverywhere()))
  // a till may still bring back a lost sale, whose tokens stay unchecked while they are queued
  if (!(await flushingUntil(checked, limitMs, flush))) leave('a restored wallet has unchecked tokens')
  // Make the last purchases only if the file sets `rest`, because they count in the run's figures.
  if (isIdle && isFlushed && run.manifest.phases.rest !== undefined) {
    for (const failure of await failedLastPurchases(run)) leave(failure)
    isFlushed = await flushAll(networkClientOf(run))
  }
  if (!(await allCaughtUp(run))) progress('some validators do not catch up')
  if (isDeciding) for (const name of await notVoting(run)) leave(`${name} does not vote`)
  await watchRest(run)
  recorder.see({ type: 'phase', phase: 'settled' })
  await finalReads(run)
  const since = recorder.now - Date.now()
  for (const { at, ...verdict } of await readVerdicts(networkClientOf(run))) recorder.see(verdict, at + since)
  if (!isFlushed) return leave('an auditor has open transfers: the books are not counted')
  return agreedBooks(run, removed).catch(error => leave(`the books are not counted: ${unlessBug(error).message}`))
}

/**
 * Has operators pay for the approvals that their auditors doubt. Only a changed certificate together with a lost store
 * or an impostor explains such doubts.
 */
async function payDoubted(run: RealRun, removed: RemovedBank | undefined): Promise<void> {
  const { faults, load } = run.manifest
  for (const [name, auditor] of networkClientOf(run).auditors) {
    if (!changesCertificate(faults, name) || !faults.some(fault => isLossOf(name, fault) || isImpostorOf(name, fault)))
      continue
    const listed = await auditor<Omit<FrozenTransfer, 'amount' | 'received'>[]>('GET', '/frozen')
    const doubted = listed.filter(({ isBooked, vendor }) => !isBooked && vendor !== Accomplice.vendor)
    // An operator cannot pay for a doubted approval until the payment's deadline has passed.
    if (doubted.length > 0) await pause(load.deadline + signingMsMax, run.signal)
    for (const { payment } of doubted) {
      await ruleOn(auditor, payment, removed)
      run.recorder.see({ type: 'doubted', payment })
    }
  }
}

/**
 * Returns the sales on which a thief's lie has left till and auditor in lasting disagreement, and which the till has
 * logged for its vendor.
 */
function disputedSales({ supervisor, recorder }: RealRun): Set<string> {
  const liedAbout = liedAboutIn(recorder)
  const tills = liedAbout.size > 0 ? supervisor.files.vendors : []
  const isFinal = (reason: string): boolean => reason !== storeLost && reason !== thiefsReason
  const told = tills
    .flatMap(({ logFile }) => jsonLines<Record<'event' | 'payment' | 'reason', string>>(logFile))
    .filter(({ event, reason }) => event === 'owed' || (event === 'approval_doubted' && isFinal(reason)))
  return new Set(told.map(({ payment }) => payment).filter(payment => liedAbout.has(payment)))
}

/** Reads the books, and retries while they differ, because tills learn with a delay that an auditor has lost data. */
async function agreedBooks(run: RealRun, removed: RemovedBank | undefined): Promise<BooksSeen> {
  const { lost, purchases, signal } = run
  for (let attempt = 1; ; attempt++) {
    const height = run.observer.blocks.reduce((most, block) => Math.max(most, block.height), 0)
    const excused = {
      revoked: run.supervisor.revoked,
      doubted: doubtedIn(run.recorder),
      recovered: new Set(
        run.manifest.faults.filter(({ action }) => action === 'oldSnapshot' || action === 'wipe').flatMap(targetsOf),
      ),
      disputed: disputedSales(run),
      isMisled: liedAboutIn(run.recorder).size > 0,
    }
    const all = await readBooks(networkClientOf(run), purchases, excused, signal)
    // A till cannot recover lost sales, so skip the accounts of its deliveries.
    const isLost = ({ name }: { readonly name: string }): boolean =>
      [...lost].some(till => name.startsWith(`${till} has delivered`))
    const accounts = all.accounts.filter(account => !isLost(account))
    if (removed) accounts.push(...(await checkRemovedBank(networkClientOf(run), run.supervisor, removed)))
    const books = { ...all, height, accounts }
    const isAgreed = books.accounts.every(({ left, right, fault }) => left === right && fault === undefined)
    if (isAgreed || attempt === bookReadsMax) return books
    await pause(bookPauseMs, signal)
    await payDoubted(run, removed)
    await ruleOnPerhapsPaid(networkClientOf(run), run.supervisor, removed)
    if (attempt === bookReadsMax - 1) await recoverWithAllBanks(run)
  }
}

const honestOf = ({ supervisor, adversaries }: RealRun): string[] =>
  supervisor.validators.filter(name => !adversaries.includes(name))

const stayingOf = (run: RealRun): string[] => honestOf(run).filter(name => !run.supervisor.retired.has(name))

/**
 * Returns the honest validators that follow without voting. They reach every height, so no other check would notice.
 */
async function notVoting(run: RealRun): Promise<string[]> {
  const names = honestOf(run).filter(name => !run.lost.has(name))
  const states = await Promise.all(
    names.map(name => run.supervisor.untilState(name, ['voting', 'halted'], votingLimitMs)),
  )
  return names.filter((_, at) => states[at] === undefined)
}

async function allCaughtUp(run: RealRun): Promise<boolean> {
  const { supervisor, lost } = run
  const names = stayingOf(run).filter(name => !lost.has(name) || supervisor.isRunning(name))
  return holdsWithin(catchUpLimitMs, 100, async () => {
    const heights = await Promise.all(names.map(async name => (await supervisor.status(name))?.height))
    return heights.every(height => height !== undefined && height === heights[0])
  })
}

/** Most times that a rest is watched. */
const restsMax = 3

/**
 * Counts the views that pass while nobody asks for anything. A bank also submits records of its own accord, such as the
 * one that expires tokens. If a record is decided meanwhile, that was no rest, and the watch begins again.
 */
async function watchRest(run: RealRun): Promise<void> {
  const { supervisor, observer, recorder, manifest, signal } = run
  const { rest: ms } = manifest.phases
  if (ms === undefined) return
  const statuses = () => Promise.all(stayingOf(run).map(name => supervisor.status(name)))
  for (let attempt = 1; ; attempt++) {
    const before = await statuses()
    await pause(ms, signal)
    const after = await statuses()
    // A pending record may be about to be decided.
    if (after.some(status => status?.pendingRecords)) await pause(manifest.network.timeout, signal)
    const begunAt = Math.max(...before.map(status => status?.height ?? 0))
    const wasBusy = observer.blocks.some(({ height, records }) => height > begunAt && records.length > 0)
    if (wasBusy && attempt < restsMax) continue
    for (const [at, node] of stayingOf(run).entries()) {
      const [from, to] = [before[at], after[at]]
      if (from && to)
        recorder.see({ type: 'rest', node, view: to.view, views: to.view - from.view, ms, pending: to.pendingRecords })
    }
    return
  }
}

interface ShownRecord {
  readonly proof: { readonly recordLeaf: string; readonly transactionLeaves: readonly string[] }
}

const bytes = (hex: string): Uint8Array => Buffer.from(hex, 'hex')

/**
 * Asks a node for its answer to a record. Returns undefined if the request fails, which does not mean that the node
 * lacks the record.
 */
async function ask(http: string, record: string): Promise<Read | undefined> {
  try {
    const { proof } = await readPage<ShownRecord>(http, `/records/${record}`, { limitMs: readLimitMs })
    return { answer: answerDigest(bytes(proof.recordLeaf), proof.transactionLeaves.map(bytes)) }
  } catch (error) {
    if (codeOf(error) === 'pruned') return { answer: undefined, isPruned: true }
    return ['not_found', 'undecided'].includes(codeOf(error)) ? { answer: undefined } : undefined
  }
}

const acknowledgedIn = ({ recorder }: RealRun): string[] => [
  ...new Set(recorder.history.flatMap(event => (event.type === 'acknowledged' ? [event.record] : []))),
]

/** Asks every honest node for the newest of the records that clients had certified answers to. */
async function finalReads(run: RealRun): Promise<void> {
  const { supervisor, recorder } = run
  const records = acknowledgedIn(run).slice(-readsMax).reverse()
  const read = async (node: string, record: string): Promise<void> => {
    const told = await ask(supervisor.http(node), record)
    if (told) recorder.see({ type: 'read', node, record, ...told })
  }
  const running = honestOf(run).filter(name => supervisor.isRunning(name))
  await forAll(running, node => forAll(records, record => read(node, record), readsAtOnce))
}

/** Reads from a node's store the acknowledged records that it was not asked for, or did not answer for. */
async function readTheRest(run: RealRun, node: string): Promise<void> {
  const { supervisor, recorder } = run
  const told = new Set(
    recorder.history.flatMap(event => (event.type === 'read' && event.node === node ? [event.record] : [])),
  )
  const rest = acknowledgedIn(run).filter(record => !told.has(record))
  if (rest.length === 0) return
  for (const [record, told] of await readAnswers(supervisor.actor(node), rest))
    recorder.see({ type: 'read', node, record, ...told })
}

/** Stops everything, reads the stores, and completes the history. */
export async function finishReading(run: RealRun, books: BooksSeen | undefined): Promise<void> {
  const { supervisor, observer, recorder, network, purchases, probes, progress } = run
  await observer.end()
  await probes.close()
  await purchases.close()
  readLogs(run)
  progress('all processes stop; their stores are read')
  await supervisor.end()
  await supervisor.stopAll()
  await network.stop()
  let chain: StoredChain | undefined
  let best = 0
  for (const name of honestOf(run)) {
    const actor = supervisor.actor(name)
    const seen = await readStore(actor, text => recorder.see({ type: 'bug', node: name, text }))
    recorder.see(seen)
    if (seen.check === 'sound') await readTheRest(run, name)
    if (seen.check !== 'sound' || seen.pruned !== undefined || seen.height <= best) continue
    best = seen.height
    chain = await readChain(actor)
  }
  // A user that keeps buying with a revoked or replaced key plays a thief, so it does not count as honest.
  const isHonest = (shopper: Shopper): boolean =>
    shopper instanceof WalletShopper && !changesCertificate(run.manifest.faults, shopper.name)
  for (const shopper of purchases.shoppers)
    recorder.see({ type: 'user', user: shopper.name, key: shopper.key, isHonest: isHonest(shopper) })
  const blocks = observer.blocks
  writeFinals(run, chain)
  if (chain) {
    const firstSeen = new Map<number, number>()
    for (const { height, at } of blocks) firstSeen.set(height, Math.min(at, firstSeen.get(height) ?? at))
    for (const record of chain.records)
      recorder.see({ type: 'record', ...record }, firstSeen.get(record.height) ?? recorder.now)
    for (const charter of chain.charters)
      recorder.see({ type: 'epoch', ...charter }, firstSeen.get(charter.height) ?? recorder.now)
    if (books) {
      recorder.see({
        type: 'money',
        money: countMoney(books, chain, [...purchases.shoppers, ...probes.holders], stolenIn(recorder)),
      })
      for (const insurance of books.insurance) recorder.see(insurance)
    }
  }
  recorder.see({ type: 'phase', phase: 'ends' })
}

/** Blocks as nodes showed them, with the token blocks of their batches and the verdicts that the chain gives them. */
function writeFinals({ observer, recorder }: RealRun, chain: StoredChain | undefined): void {
  const verdictsOf = new Map(chain?.records.map(({ digest, verdicts }) => [digest, verdicts]))
  for (const { at, ...block } of observer.blocks) {
    const verdicts = { '11': 0, '01': 0, '10': 0, '00': 0 }
    const records = block.records.flatMap(record => chain?.withBatched.get(record) ?? record)
    for (const record of records)
      for (const [verdict, count] of Object.entries(verdictsOf.get(record) ?? {}))
        verdicts[verdict as keyof typeof verdicts] += count
    recorder.see(
      { type: 'final', ...block, records, verdicts } as Omit<Extract<HistoryEvent, { type: 'final' }>, 'at'>,
      at,
    )
  }
}

/**
 * Returns the log events of banks and auditors that count as bugs, because they mean that another party broke the
 * rules.
 */
function neverLoggedIn(history: readonly HistoryEvent[]): ReadonlySet<string | undefined> {
  const isMisled = history.some(event => event.type === 'lie' && event.route === 'POST /redemptions')
  return new Set(['contradiction', ...(isMisled ? [] : ['redemption_differs'])])
}

/** Fatal lines and bugs in the logs of honest processes. */
function readLogs({ supervisor, recorder, adversaries }: RealRun): void {
  const fatal = 60
  const neverLogged = neverLoggedIn(recorder.history)
  const { redemptionMs } = openBankHome(supervisor.files.dir).own
  for (const name of supervisor.parties.filter(party => !adversaries.includes(party))) {
    for (const line of jsonLines(supervisor.actor(name).logFile)) {
      const { level, msg, event, finding, payload, faults, publication, time, err, error, leader, reason } = line as {
        leader?: string
        reason?: string
        level?: number
        msg?: string
        event?: string
        finding?: string
        payload?: string
        faults?: string[]
        publication?: number
        /** In ISO 8601. */
        time?: string
        err?: { message?: string }
        error?: { code?: string; message?: string }
      }
      if (event === 'finding' && finding !== undefined && payload !== undefined)
        recorder.see({ type: 'finding', auditor: name, kind: finding, payment: payload, faults })
      if (event === 'expired' && publication !== undefined && time !== undefined)
        recorder.see({ type: 'kept', bank: name, publication, time: Date.parse(time), redemptionMs })
      // A node that rejects its own proposal has a bug, unless the reason is the time: its clock may have jumped.
      if (event === 'proposal_rejected' && leader === name && !reason?.startsWith('its time'))
        recorder.see({ type: 'bug', node: name, text: `its own proposal is invalid: ${reason}` })
      const isBug =
        event === 'bug' ||
        neverLogged.has(event) ||
        error?.code === 'bug' ||
        (level === fatal && (event === 'outcome_differs' || event === 'split'))
      if (!isBug) continue
      const text = `${msg ?? ''} ${(error ?? err)?.message ?? event ?? ''}`.trim()
      const { view } = line as { view?: number }
      recorder.see({ type: 'bug', node: name, text, ...(event === 'split' && { shows: 'I1', view }) })
    }
  }
}
