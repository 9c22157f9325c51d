// Checks what the schema cannot: unknown process names, faults outside the fault phase, more adversaries than the
// validators tolerate, and shares that add up to more than 1.
import { channelLimits } from '../../../node/extensions/channels/limits.ts'
import { sum } from '../../../node/platform/runtime/lists.ts'
import { faultsTolerated } from '../../../proto/chain.ts'
import { limits } from '../../../proto/limits.ts'
import { lockSuite } from '../../../proto/locks/suites.ts'
import { clippedJitterIn, idleIn } from './effects.ts'
import type { Flaw } from './explain.ts'
import { type Fault, type Manifest, newcomersOf } from './manifest.ts'
import { misbehaviourOf } from './misbehaviour.ts'
import { auditorSettingsOf, genesisSettingsOf, refusedBy } from './passed-on.ts'
import { regionsIn } from './regions.ts'
import { type Path, timeText } from './schema.ts'
import { beyondScope, isConsensusAlone } from './scope.ts'
import { topologiesIn } from './topology.ts'
import { archivesIn, changesIn, nodesOf } from './validators.ts'

interface Named {
  readonly path: Path
  readonly names: readonly string[]
}

/**
 * Returns every list of process names within a value, with its path. In a fault, every list of strings is such a list.
 */
function namesIn(value: unknown, path: Path): Named[] {
  if (Array.isArray(value))
    return value.some(item => typeof item !== 'string')
      ? value.flatMap((item, at) => namesIn(item, [...path, at]))
      : [{ path, names: value }]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, item]) => namesIn(item, [...path, key]))
}

function namedBy(fault: Fault, at: number): Named[] {
  const path = ['faults', at, fault.action]
  if (fault.action === 'topology') return []
  if ('party' in fault && fault.party !== 'users') return [{ path: [...path, 'party'], names: [fault.party] }]
  if (fault.action === 'restore') return [...namesIn(fault, path), { path: [...path, 'from'], names: [fault.from] }]
  if (!('member' in fault)) return namesIn(fault, path)
  // The flooder and user-1 exist in every run, but not as processes, so their names need no check.
  return ['flooder', 'user-1'].includes(fault.member) ? [] : [{ path: [...path, 'member'], names: [fault.member] }]
}

const numbered = (name: string, count: number): string[] => Array.from({ length: count }, (_, at) => `${name}${at + 1}`)

/** Everything that a fault may name in this network. */
function processesOf(manifest: Manifest): string[] {
  const { network, load } = manifest
  const members = [...numbered('bank-', network.banks), ...numbered('auditor-', network.auditors)]
  const together = ['leader', 'validators', 'all']
  const paying = load.channels ? ['till', ...numbered('client-', load.channels.count)] : []
  return [
    ...nodesOf(manifest),
    ...members.map(name => name.replace(/-1$/, '')),
    ...numbered('vendor-', load.vendors),
    ...paying,
    ...together,
  ]
}

function unknownNames(named: readonly Named[], known: readonly string[]): Flaw[] {
  return named.flatMap(({ path, names }) =>
    names.flatMap((name, at) =>
      known.includes(name)
        ? []
        : [{ path: [...path, at], message: `this network has no ${name}`, hint: hasHint(name, known) }],
    ),
  )
}

function hasHint(name: string, known: readonly string[]): string {
  const isValidator = (one: string): boolean => /^v\d+$/.test(one)
  if (!isValidator(name)) return `it has ${known.filter(one => !isValidator(one)).join(', ')}`
  return `its validators are v1 to ${known.findLast(isValidator)}`
}

const listed = (names: readonly string[]): string => names.join(', ')

const repeatedIn = (names: readonly string[]): string[] => [
  ...new Set(names.filter((name, at) => names.indexOf(name) !== at)),
]

/** Refuses a fault that names a process twice, such as on both sides of a cut. */
function sides(fault: Fault, named: readonly Named[]): Flaw[] {
  if (fault.action === 'cut') {
    const both = fault.from.filter(name => fault.to.includes(name))
    const path = named[1]!.path
    if (both.length === 0) return []
    return [{ path, message: `${listed(both)} is on both ends of the cut`, hint: 'name other validators on one end' }]
  }
  const last = named.at(-1)
  const twice = repeatedIn(named.flatMap(({ names }) => names))
  if (!last || twice.length === 0) return []
  const message = `${listed(twice)} is named twice`
  return [{ path: last.path, message, hint: 'name each one once' }]
}

function timesOf(fault: Fault, at: number, phaseMs: number): Flaw[] {
  const flaw = (key: string, message: string, hint: string): Flaw => ({ path: ['faults', at, key], message, hint })
  const phase = `the fault phase lasts ${timeText(phaseMs)}`
  const flaws: Flaw[] = []
  if (fault.at >= phaseMs)
    flaws.push(flaw('at', 'begins after the fault phase', `${phase}: write less, or lengthen phases.faults`))
  else if (fault.lasts !== undefined && fault.at + fault.lasts > phaseMs)
    flaws.push(
      flaw(
        'for',
        'ends after the fault phase, and would be cut short',
        `${phase}: write ${timeText(phaseMs - fault.at)} or less, or leave it out`,
      ),
    )
  if (fault.lasts === 0) flaws.push(flaw('for', 'is no time at all', 'write a time, or leave it out'))
  if (fault.every === 0) flaws.push(flaw('every', 'is no time at all', 'write a time, such as 2s'))
  else if (fault.every !== undefined && fault.every <= (fault.lasts ?? 0))
    flaws.push(flaw('every', 'begins anew before it ended', `it lasts ${timeText(fault.lasts!)}: write more than that`))
  return flaws
}

function periodsOf(fault: Fault, at: number): Flaw[] {
  const flaw = (key: string): Flaw => ({
    path: ['faults', at, fault.action, key],
    message: 'is no time at all',
    hint: 'write a time, such as 500ms',
  })
  if (fault.action === 'followLeader') return fault.looksEvery === 0 ? [flaw('every')] : []
  if (fault.action !== 'flap') return []
  return [...(fault.up === 0 ? [flaw('up')] : []), ...(fault.down === 0 ? [flaw('down')] : [])]
}

/** Refuses an auditor that joins twice, and `oldSnapshot` of a newcomer, which has no store to copy in the warm-up. */
function newcomersIn(fault: Fault, at: number, newcomers: readonly string[]): Flaw[] {
  const path = ['faults', at, fault.action]
  if (fault.action === 'join' && (fault.every !== undefined || repeatedIn(newcomers).includes(fault.member)))
    return [{ path, message: `${fault.member} joins more than once`, hint: 'let another auditor join' }]
  if (fault.action !== 'oldSnapshot' && fault.action !== 'copyStore') return []
  return newcomers
    .filter(name => fault.nodes.includes(name) || fault.nodes.includes('all'))
    .map(name => ({ path, message: `${name} has no store to copy before it joins`, hint: 'name other processes' }))
}

/** Refuses to remove a bank if the run still needs it, to open accounts or to read the books of channels. */
function removedBanksIn(fault: Fault, at: number, { faults, load }: Manifest): Flaw[] {
  if (fault.action !== 'remove' || fault.member !== 'bank-2') return []
  const other = faults.find(one =>
    one.action === 'admit'
      ? !/^(bank|auditor)/.test(one.member)
      : ['join', 'stealKey', 'emptyAccounts'].includes(one.action),
  )
  const needy = load.channels ? 'channels' : other?.action
  const path = ['faults', at, 'remove']
  return needy ? [{ path, message: `a run with ${needy} needs all its banks`, hint: 'leave out one of the two' }] : []
}

/** Refuses `changeBank` and `changeAuditor` if the network has only one of the kind. */
function choicesFor({ action }: Fault, at: number, { network }: Manifest): Flaw[] {
  const kind = action === 'changeBank' ? 'banks' : action === 'changeAuditor' ? 'auditors' : undefined
  if (kind === undefined || network[kind] > 1) return []
  return [{ path: ['faults', at, action], message: `needs two ${kind}`, hint: `write "${kind}: 2" under network` }]
}

/** Refuses `stalls` and `recoversIn` without probes, because an idle ledger then looks like a stalled one. */
const unprobedIn = (manifest: Manifest): Flaw[] =>
  (['stalls', 'recoversIn'] as const)
    .filter(key => manifest.load.probes === 0 && !isConsensusAlone(manifest) && manifest.expect[key] !== undefined)
    .map(key => ({ path: ['expect', key], message: 'needs probes', hint: 'leave out "probes: 0"' }))

function misbehavioursOf({ network, phases }: Manifest): Flaw[] {
  return Object.entries(network.byzantine).flatMap(([node, entry]): Flaw[] => {
    const { name, file, from, options } = misbehaviourOf(entry)
    const path = ['network', 'byzantine', node]
    if ((name === undefined) === (file === undefined))
      return [{ path, message: 'is no adversary', hint: 'write the name of one, or "file: ./mine.ts"' }]
    const [unknown] =
      name === undefined ? [] : Object.keys(options).filter(key => name !== 'lying-peer' || key !== 'lags')
    if (unknown !== undefined)
      return [{ path: [...path, unknown], isKey: true, message: `is nothing that ${name} knows`, hint: 'leave it out' }]
    if (name !== undefined && typeof (options.lags ?? false) !== 'boolean')
      return [{ path: [...path, 'lags'], message: 'is no switch', hint: 'write true or false' }]
    if (from === undefined) return []
    if (name === 'twin')
      return [{ path: [...path, 'from'], message: 'twins are two from the start', hint: 'leave it out' }]
    if (from < phases.faults) return []
    const hint = `the fault phase lasts ${timeText(phases.faults)}`
    return [{ path: [...path, 'from'], message: 'begins after the fault phase', hint }]
  })
}

function adversariesOf(manifest: Manifest): Flaw[] {
  const { network, expect } = manifest
  const names = Object.keys(network.byzantine)
  const known = nodesOf(manifest)
  const strangers = names
    .filter(name => !known.includes(name))
    .map(name => ({
      path: ['network', 'byzantine', name],
      isKey: true,
      message: `this network has no ${name}`,
      hint: hasHint(name, known),
    }))
  const bearable = faultsTolerated(network.validators)
  if (names.length <= bearable || expect.broken.length > 0) return strangers
  return [
    ...strangers,
    {
      path: ['network', 'byzantine'],
      message: `${names.length} adversaries are more than ${network.validators} validators bear (f = ${bearable})`,
      hint: `name ${bearable} at most, or say in expect.broken which invariants are to break, such as broken: [I1]`,
    },
  ]
}

function cheatsOf({ network, load }: Manifest): Flaw[] {
  const path = ['load', 'cheats']
  const total = sum(Object.values(load.cheats))
  const flaws: Flaw[] = []
  // Allow for floating-point error in shares such as 0.1.
  if (total > 1 + 1e-9)
    flaws.push({ path, message: `shares of ${Math.round(total * 1000) / 1000} in all`, hint: 'together at most 1' })
  if (load.cheats.twoVendors > 0 && (load.vendors < 2 || network.auditors < 2))
    flaws.push({
      path: [...path, 'twoVendors'],
      message: 'needs two vendors and two auditors',
      hint: 'write "auditors: 2" under network, and "vendors: 2" or more under load',
    })
  return flaws
}

/** Refuses a share of cheaters that the users cannot make up, because charts would show it as if they did. */
function cheatersOf({ load: { users, cheaters, q, cheat } }: Manifest): Flaw[] {
  if (cheaters === undefined)
    return Object.entries({ q, cheat }).flatMap(([key, value]) =>
      value === undefined ? [] : { path: ['load', key], message: 'needs cheaters', hint: 'write "cheaters: 0.5"' },
    )
  // Allow for rounding, as in 0.33 of 6 users.
  if (Math.abs(Math.round(cheaters * users) / users - cheaters) < 0.005) return []
  const hint = `write a multiple of 1/${users}, such as ${(Math.ceil(cheaters * users) / users).toFixed(2)}, or change load.users`
  return [{ path: ['load', 'cheaters'], message: `${cheaters} of ${users} users is no whole number`, hint }]
}

/** Checks the ranges of times. Genesis would refuse them too, but with its own field names and no line number. */
function timingOf({ network }: Manifest): Flaw[] {
  const { timingMs, settlementMs } = limits
  const ranges = [
    ['timeout', timingMs],
    ['tokenLife', settlementMs],
    ['paymentTime', timingMs],
  ] as const
  return ranges.flatMap(([key, most]) => {
    const ms = network[key]
    if (ms === undefined || (ms >= 1 && ms <= most)) return []
    return [{ path: ['network', key], message: 'is out of range', hint: `from 1ms to ${timeText(most)}` }]
  })
}

function deadlineOf({ network, load }: Manifest): Flaw[] {
  const path = ['load', 'deadline']
  if (load.deadline === 0) return [{ path, message: 'is no time at all', hint: 'write a time, such as 20s' }]
  if (load.deadline <= network.paymentTime) return []
  const hint = `write ${timeText(network.paymentTime)} or less, or lengthen network.paymentTime`
  return [{ path, message: 'is longer than a payment may run', hint }]
}

function channelsOf({ network, load: { channels }, expect }: Manifest): Flaw[] {
  const path = ['load', 'channels']
  if (!channels) {
    const hint = 'write channels under load, or leave this out'
    return expect.channels ? [{ path: ['expect', 'channels'], message: 'there are none', hint }] : []
  }
  const flaws: Flaw[] = []
  const { lasts, window, suite, client } = channels
  const { expiryMarginMs } = channelLimits
  if (channels.bank === 'bank-2' && network.banks < 2)
    flaws.push({ path: [...path, 'bank'], message: 'this network has no bank-2', hint: 'write banks: 2 under network' })
  if (lasts <= 2 * expiryMarginMs)
    flaws.push({
      path: [...path, 'lasts'],
      message: `is nearly over before it begins: both sides end a channel ${timeText(expiryMarginMs)} before it expires`,
      hint: `write more than ${timeText(2 * expiryMarginMs)}`,
    })
  const [least, most] = [limits.channelWindowMsMin, limits.channelWindowMsMax]
  if (window < least || window > most)
    flaws.push({
      path: [...path, 'window'],
      message: 'is no window',
      hint: `from ${timeText(least)} to ${timeText(most)}`,
    })
  if (client === 'bad-lock' && !lockSuite(suite).isVerifiable)
    flaws.push({
      path: [...path, 'client'],
      message: `nobody can see a bad lock of ${suite}`,
      hint: 'write suite: schnorr or bls',
    })
  return flaws
}

/** Returns the problems that the schema cannot find, in the order of the file. */
export function checkManifest(manifest: Manifest): Flaw[] {
  const beyond = beyondScope(manifest)
  if (beyond.length > 0) return beyond
  const known = processesOf(manifest)
  const faults = manifest.faults.flatMap((fault, at) => {
    const named = namedBy(fault, at)
    return [
      ...timesOf(fault, at, manifest.phases.faults),
      ...periodsOf(fault, at),
      ...newcomersIn(fault, at, newcomersOf(manifest)),
      ...removedBanksIn(fault, at, manifest),
      ...choicesFor(fault, at, manifest),
      ...idleIn(fault, at, manifest),
      ...unknownNames(named, known),
      ...sides(fault, named),
    ]
  })
  return [
    ...timingOf(manifest),
    ...refusedBy(() => auditorSettingsOf(manifest.network.auditorConfig)),
    ...refusedBy(() => genesisSettingsOf(manifest.network.genesis)),
    ...clippedJitterIn(manifest),
    ...regionsIn(manifest, known),
    ...topologiesIn(manifest),
    ...adversariesOf(manifest),
    ...misbehavioursOf(manifest),
    ...cheatsOf(manifest),
    ...cheatersOf(manifest),
    ...deadlineOf(manifest),
    ...channelsOf(manifest),
    ...faults,
    ...(faults.length === 0 ? [...changesIn(manifest), ...archivesIn(manifest)] : []),
    ...unprobedIn(manifest),
  ]
}
