// What `network.scope: consensus` can run, and the refusal of everything else.
import type { Flaw } from './explain.ts'
import { type ActionName, type Manifest, manifestSchema } from './manifest.ts'
import { placedParties } from './regions.ts'

/** The faults that need nothing but validators and their links. */
export const consensusActions = [
  ...['delay', 'throttle', 'loss', 'reset', 'halfOpen', 'flap'],
  ...['cut', 'partition', 'isolate', 'bridge', 'topology', 'followLeader'],
  ...['kill', 'killAtBoundary', 'pause', 'restart', 'slowCpu', 'powerLoss'],
  ...['clockSkew', 'clockJump', 'clockDrift'],
] as const satisfies readonly ActionName[]

export type ConsensusAction = (typeof consensusActions)[number]

export const isConsensusAlone = ({ network }: Manifest): boolean => network.scope === 'consensus'

/** Probes are parties too, so consensus alone has none. */
export const hasProbes = (manifest: Manifest): boolean => manifest.load.probes > 0 && !isConsensusAlone(manifest)

/** Keys that ask something of banks, auditors, vendors or users. The other keys of `load` only shape purchases. */
export const partiesKeys = {
  network: ['banks', 'auditors', 'rules', 'tokenLife', 'paymentTime', 'bytesPerDay', 'declineSpent', 'auditorConfig'],
  load: [
    'userLimit',
    'trustModel',
    'cheaters',
    'q',
    'cheat',
    'cheats',
    'forgeries',
    'returns',
    'thefts',
    'swindles',
    'denominations',
    'refunds',
    'channels',
  ],
  phases: ['rest'],
  expect: ['verdicts', 'delivered', 'rateKept', 'channels'],
} as const

/** Refuses the keys and faults that need more than the validators, if the experiment has only those. */
export function beyondScope(manifest: Manifest): Flaw[] {
  if (!isConsensusAlone(manifest)) return []
  const flaw = (path: Flaw['path'], what: string): Flaw => ({
    path,
    isKey: true,
    message: `${what} needs the whole system, and network.scope is consensus`,
    hint: 'leave it out, or write "scope: system"',
  })
  const plain = manifestSchema.parse({ name: 'plain', title: 'plain' })
  const textAt = (from: Manifest, section: string, key: string): string =>
    JSON.stringify((from as unknown as Record<string, Record<string, unknown>>)[section]![key])
  const keys = Object.entries(partiesKeys).flatMap(([section, names]) =>
    names
      .filter(key => textAt(manifest, section, key) !== textAt(plain, section, key))
      .map(key => flaw([section, key], key)),
  )
  const liars = Object.entries(manifest.network.byzantine).filter(
    ([, entry]) => typeof entry === 'object' && entry.name === 'lying-peer' && entry.lags === true,
  )
  return [
    ...keys,
    ...([0, plain.load.probes].includes(manifest.load.probes) ? [] : [flaw(['load', 'probes'], 'probes')]),
    ...liars.map(([name]) => flaw(['network', 'byzantine', name, 'lags'], 'lags')),
    ...placedParties(manifest).map(party => flaw(['network', 'regions'], `a region for ${party}`)),
    ...manifest.faults.flatMap((fault, at) => {
      const path = ['faults', at, fault.action]
      if (!consensusActions.some(action => action === fault.action)) return flaw(path, fault.action)
      const parties = 'nodes' in fault ? fault.nodes.filter(name => !/^(v\d+|leader|validators|all)$/.test(name)) : []
      return parties.map(party => flaw([...path, 'nodes'], party))
    }),
  ]
}
