// The commands that break the links of a running network by hand and mend them, and set its clocks wrong.
import { InvalidArgumentError } from 'commander'
import { signedMs, timeIn } from '../cli/terminal/durations.ts'
import { pairs } from '../cli/terminal/output.ts'
import type { Command } from '../cli/terminal/program.ts'
import { groupBy } from '../node/common/runtime/lists.ts'
import { MupibError } from '../proto/errors.ts'
import { byHand } from './network/by-hand/faults.ts'
import { actorNamed, type NetworkFiles, openNetwork } from './network/folders.ts'
import type { RelayClient } from './network/relay/client.ts'
import { directionsBetween, directionsOf, partitionRules } from './network/relay/rules.ts'

const hourMs = 3_600_000

const listed = (text: string): string[] =>
  text
    .split(',')
    .map(name => name.trim())
    .filter(name => name !== '')

/** The relay's client is imported late: it is slow to load, and `testnet status` would otherwise load it too. */
const relayOf = async (network: NetworkFiles): Promise<RelayClient> =>
  (await import('./network/relay/client.ts')).RelayClient.byHand(network)

/** A pair of validators, as `A,B`. */
function parseLink(text: string): readonly [string, string] {
  const [one, other, ...more] = listed(text)
  if (one === undefined || other === undefined || more.length > 0 || one === other)
    throw new InvalidArgumentError('Two validators, such as v1,v2.')
  return [one, other]
}

/** Groups of validators, as `A,B/C,D`. */
function parseGroups(text: string): string[][] {
  const groups = text.split('/').map(listed)
  if (groups.some(group => group.length === 0))
    throw new MupibError('usage', `"${text}" names an empty group`, { hint: 'such as v1,v2/v3,v4' })
  return groups
}

const groupsText = (groups: readonly (readonly string[])[]): string => groups.map(group => group.join(',')).join(' / ')

function addPartitionAndHeal(testnet: Command): void {
  testnet
    .command('partition <groups>')
    .description('cut the links between groups of validators, until heal; those that are not named are alone')
    .examples('mupib testnet partition v1,v2/v3,v4', 'mupib testnet partition v1,v2,v3')
    .does(async (output, text: string) => {
      const network = openNetwork(output.dir)
      const { validators } = network.names
      const named = parseGroups(text)
      const cuts = partitionRules(validators, named)
      const relay = await relayOf(network)
      if (cuts.length === 0)
        throw new MupibError('usage', 'one group with all validators cuts no link', {
          hint: 'name two groups, such as v1,v2/v3,v4; "mupib testnet heal" mends links',
        })
      const links = await relay.change(cuts, rules => ({ ...rules, cut: true }))
      // Earlier cuts hold too, so the groups may be smaller than those that were named.
      const cutFrom = (name: string): string =>
        links
          .flatMap(({ from, to, rules }) => (from === name && rules.cut ? to : []))
          .sort()
          .join()
      const groups = [...groupBy(new Set([...named.flat(), ...validators]), cutFrom).values()]
      output.result({ groups }, result => `cut off from each other: ${groupsText(result.groups)}`)
    })
  testnet
    .command('heal')
    .description('mend all links: no cuts, no delays')
    .examples('mupib testnet heal')
    .does(async output => {
      const relay = await relayOf(openNetwork(output.dir))
      const before = await relay.links()
      await relay.heal()
      const mended = before.filter(({ rules }) => Object.keys(rules).length > 0).length
      output.result({ mended }, result => (result.mended === 0 ? 'no link was broken' : 'all links are whole again'))
    })
}

interface DelayOptions {
  readonly jitter: number
  readonly link?: readonly [string, string]
}

function addDelay(testnet: Command): void {
  testnet
    .command('delay')
    .argument('<ms>', 'milliseconds, or a time with its unit', timeIn('ms', 0, hourMs))
    .description('delay what passes between validators, each way; 0 ends it')
    .option('--jitter <ms>', 'how far that varies, up and down', timeIn('ms', 0, hourMs), 0)
    .option('--link <names>', 'only between these two', parseLink)
    .examples('mupib testnet delay 100ms', 'mupib testnet delay 250 --jitter 50 --link v1,v2', 'mupib testnet delay 0')
    .does(async (output, delayMs: number, options: DelayOptions) => {
      if (options.jitter > delayMs)
        throw new MupibError('usage', `a jitter of ${options.jitter} ms is more than the delay of ${delayMs} ms`)
      const network = openNetwork(output.dir)
      const relay = await relayOf(network)
      const { link } = options
      const directions = link ? directionsBetween([link[0]], [link[1]]) : directionsOf(network.names.validators)
      await relay.change(directions, ({ delayMs: _delay, jitterMs: _jitter, ...others }) =>
        delayMs === 0 ? others : { ...others, delayMs, jitterMs: options.jitter },
      )
      const result = { delayMs, jitterMs: options.jitter, links: link ? [link] : 'all' }
      output.result(result, () =>
        pairs([
          ['links', link ? link.join(' – ') : 'all'],
          ['delay', `${delayMs} ms each way`],
          ['jitter', options.jitter === 0 ? undefined : `± ${options.jitter} ms`],
        ]),
      )
    })
}

const shiftMsMax = 1e12

/** Parses seconds with a sign, or a time with sign and unit, to milliseconds. */
function parseShift(text: string): number {
  const shiftMs = signedMs(text, 's')
  if (Math.abs(shiftMs) < shiftMsMax) return shiftMs
  throw new InvalidArgumentError('Seconds with a sign, or a time such as -5s or +300ms; +0 sets it right.')
}

function addClock(testnet: Command): void {
  testnet
    .command('clock')
    .description("set a process's clock so many seconds before or after this machine's; +0 sets it right")
    .argument('<name>', 'a validator, the bank, an auditor or a vendor')
    .argument('<seconds>', 'with sign, such as +5 or -0.3, or with a unit, such as -300ms', parseShift)
    .examples('mupib testnet clock v1 +5s', 'mupib testnet clock bank -0.3', 'mupib testnet clock v1 +0')
    .does(async (output, name: string, offsetMs: number) => {
      const actor = actorNamed(openNetwork(output.dir), name)
      const text = byHand.clock(actor, offsetMs)
      output.result({ name: actor.name, offsetMs }, () => text)
    })
}

/** Adds the commands that break a running network's links, mend them, and set its clocks wrong. */
export function addFaultCommands(testnet: Command): void {
  addPartitionAndHeal(testnet)
  addDelay(testnet)
  addClock(testnet)
}
