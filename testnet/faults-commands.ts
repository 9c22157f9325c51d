// The commands that break the links of a running network by hand and mend them, and set its clocks wrong.
import { InvalidArgumentError } from 'commander'
import { signedMs, timeIn } from '../cli/terminal/durations.ts'
import { pairs } from '../cli/terminal/output.ts'
import type { Command } from '../cli/terminal/program.ts'
import { groupBy } from '../node/platform/runtime/lists.ts'
import { MupibError } from '../proto/errors.ts'
import { byHand } from './network/by-hand/faults.ts'
import type { FaultProxyClient } from './network/fault-proxy/client.ts'
import { directionsOf, partitionRules, ruleAll } from './network/fault-proxy/rules.ts'
import { hasLink } from './network/fault-proxy/topology.ts'
import { actorNamed, type NetworkFiles, openNetwork } from './network/folders.ts'

const hourMs = 3_600_000

const listed = (text: string): string[] =>
  text
    .split(',')
    .map(name => name.trim())
    .filter(name => name !== '')

/** The fault proxy's client is imported late: it is slow to load, and `testnet status` would otherwise load it too. */
const faultProxyOf = async (network: NetworkFiles): Promise<FaultProxyClient> =>
  (await import('./network/fault-proxy/client.ts')).FaultProxyClient.byHand(network)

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

function addCut(testnet: Command): void {
  testnet
    .command('cut')
    .argument('<link>', 'two validators, such as v1,v2', parseLink)
    .description('cut the link between two validators, until heal; they then talk through the others')
    .examples('mupib testnet cut v1,v2')
    .does(async (output, link: readonly [string, string]) => {
      const proxy = await faultProxyOf(openNetwork(output.dir))
      await proxy.change({ begins: ruleAll(directionsOf(link), { cut: true }) })
      output.result({ link }, () => `${link.join(' – ')} is cut; "mupib testnet heal ${link.join()}" mends it`)
    })
}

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
      const proxy = await faultProxyOf(network)
      if (cuts.length === 0)
        throw new MupibError('usage', 'one group with all validators cuts no link', {
          hint: 'name two groups, such as v1,v2/v3,v4; "mupib testnet heal" mends links',
        })
      const links = await proxy.change({ begins: cuts })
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
    .argument('[link]', 'only the link between two validators, such as v1,v2', parseLink)
    .description('mend all links, or one: no cuts, no delays')
    .examples('mupib testnet heal', 'mupib testnet heal v1,v2')
    .does(async (output, link: readonly [string, string] | undefined) => {
      const proxy = await faultProxyOf(openNetwork(output.dir))
      const before = (await proxy.links()).filter(({ from, to }) => !link || hasLink([link], from, to))
      await (link ? proxy.change({ ends: directionsOf(link) }) : proxy.heal())
      const mended = before.filter(({ rules }) => Object.keys(rules).length > 0).length
      const [whole, unbroken] = link
        ? [`${link.join(' – ')} is whole again`, `${link.join(' – ')} was not broken`]
        : ['all links are whole again', 'no link was broken']
      output.result({ mended }, () => (mended === 0 ? unbroken : whole))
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
      const proxy = await faultProxyOf(network)
      const { link } = options
      const directions = directionsOf(link ?? network.names.validators)
      const begins = delayMs === 0 ? [] : ruleAll(directions, { delayMs, jitterMs: options.jitter })
      await proxy.change({ ends: directions, keepsCuts: true, begins })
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
  addCut(testnet)
  addPartitionAndHeal(testnet)
  addDelay(testnet)
  addClock(testnet)
}
