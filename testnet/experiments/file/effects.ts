// Refuses faults that would not do what their file says.
import { auditorTricks, bankTricks, floodsBy } from './actions.ts'
import type { Flaw } from './explain.ts'
import type { Action, Fault, Manifest } from './manifest.ts'
import { type Path, timeText } from './schema.ts'
import { nodesOf } from './validators.ts'

/** Refuses faults and options that would have no effect, although the report would list them. */
export function idleIn(fault: Fault, at: number, manifest: Manifest): Flaw[] {
  const { network, load } = manifest
  const path = ['faults', at, fault.action]
  const replaced = fault.action === 'wipe' || fault.action === 'oldSnapshot' ? fault.nodes : []
  if (load.channels && replaced.some(name => /^(all$|till$|client-)/.test(name)))
    return [{ path, message: 'does not reach the stores of channels', hint: 'name other processes' }]
  if ('without' in fault && fault.without && (network.banks < 2 || !replaced.every(name => /^auditor(-|$)/.test(name))))
    return [{ path: [...path, 'without'], message: 'is for auditors with two banks', hint: 'leave it out' }]
  if (fault.action === 'remove' && fault.lastStatement && fault.member !== 'bank-2')
    return [{ path: [...path, 'lastStatement'], message: 'is for a bank', hint: 'leave it out' }]
  if (fault.action === 'flood' && fault.what && !floodsBy[fault.by].some(what => what === fault.what))
    return [
      {
        path: [...path, 'what'],
        message: 'is not what this sender has',
        hint: `write ${floodsBy[fault.by].join(' or ')}`,
      },
    ]
  if (fault.action === 'flood' && fault.signer && fault.what !== 'claims')
    return [{ path: [...path, 'signer'], message: 'signs only claims', hint: 'write "what: claims"' }]
  if (fault.action === 'stealKey' && fault.tricks.length > 0) {
    const fitting = fault.member.startsWith('bank') ? bankTricks : auditorTricks
    if (!fitting.some(trick => fault.tricks.includes(trick)))
      return [{ path: [...path, 'tricks'], message: 'none works with this key', hint: `write ${fitting.join(' or ')}` }]
  }
  if (
    nodesOf(manifest).length === 1 &&
    ('links' in fault || ['cut', 'partition', 'isolate', 'bridge', 'topology', 'followLeader'].includes(fault.action))
  )
    return [{ path, message: 'one validator has no links to others', hint: 'write "validators: 4" under network' }]
  const together = fault.action === 'partition' ? fault.groups : []
  if (together.some(group => nodesOf(manifest).every(name => group.includes(name))))
    return [{ path, message: 'cuts no link', hint: 'put some validators into another group' }]
  return []
}

/** Returns whether a fault asks for no change at all. Such a fault is allowed, because it is the baseline of a sweep. */
export const hasSizeZero = (fault: Action): boolean =>
  ('by' in fault && fault.by === 0) ||
  ('rate' in fault && fault.rate === 0) ||
  (fault.action === 'slowCpu' && fault.share === 1) ||
  (fault.action === 'flap' && fault.down === 0)

/** Refuses a jitter above its delay. No delay is below 0, so the mean would be longer than the file says. */
export function clippedJitterIn({ network, faults }: Manifest): Flaw[] {
  const above = (path: Path, jitter: number, delay: number): Flaw[] =>
    jitter > delay
      ? [{ path, message: `is more than the delay of ${timeText(delay)}`, hint: 'write less, or lengthen the delay' }]
      : []
  return [
    // With regions, the jitter varies their delays too.
    ...(network.regions ? [] : above(['network', 'jitter'], network.jitter, network.delay)),
    ...faults.flatMap((fault, at) =>
      fault.action === 'delay' ? above(['faults', at, 'delay', 'jitter'], fault.jitter, fault.by) : [],
    ),
  ]
}
