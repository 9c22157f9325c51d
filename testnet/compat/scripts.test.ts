import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { root } from '../../cli/built.js'
import { createProgram } from '../../cli/main.ts'
import { knownSeeds } from '../search/planted-bugs.ts'
import { formerExitCode, type ScriptName, translate } from './scripts.ts'

function commandsOf(line: string): string[] {
  const [script, ...args] = line.split(' ')
  return translate(script as ScriptName, args).commands.map(words => words.join(' '))
}

it.each([
  ['sim', 'search consensus --no-json'],
  ['sim --seeds 10 --from 5 --real-keys --jobs 1', 'search consensus --no-json --seeds=5-14 --jobs=1'],
  [
    'sim --seed 0 --trace --validators 7 --adversary forger --byzantine 2',
    'search consensus --no-json --seeds=0 --trace --validators=7 --adversary=forger --byzantine=2',
  ],
  ['sim --scenario f.json --trace --validators 4', 'search consensus --no-json --scenario=f.json --trace'],
  ['sim --ledger --seeds 3 --validators 4', 'search system --no-json --seeds=1-3'],
  ['sim --bug session-overpaid', 'search system --no-json --bug=channel-overpaid'],
  ['sim --bugs', 'search consensus --no-json --bugs', 'search system --no-json --bugs'],
  [
    'sim:campaign --minutes 0.5 --seeds 9 --validators 4,7',
    'search consensus --validators=4,7 --out=campaign-failure.json --shrink --seeds=1-9 --minutes=1',
  ],
  ['sim:twins', 'search consensus --twins --seeds=0-65535'],
  ['sim:twins --case 0', 'search consensus --twins --seeds=0-0'],
  ['sim:twins --sampled 10', 'search consensus --twins --seeds=65537-65546'],
  ['sim:twins --sampled 1 --twins 2 --case 8', 'search consensus --twins=2 --seeds=8-8'],
  ['crash --seed 2', 'experiment endurance --wallet-kills=200 --users=3 --seed=2'],
  [
    'endurance --power-losses 0',
    'experiment endurance --kills=500 --power-losses=0 --flips=200 --network-minutes=60 --out=endurance',
  ],
])('npm run %s', async (line, ...commands) => {
  expect(commandsOf(line)).toEqual(commands)
  for (const [group, name, ...options] of commands.map(command => command.split(' '))) {
    const inner = (await createProgram(group!)).commands.flatMap(of => (of.name() === group ? of.commands : []))
    const { unknown } = inner.find(command => command.name() === name)!.parseOptions(options)
    expect(unknown.filter(option => option !== '--no-json')).toEqual([])
  }
})

it.each(['redeemed-twice', 'refund-before-verdict', 'session-overpaid'])('finds the successor of the bug %s', bug => {
  expect(knownSeeds).toHaveProperty(commandsOf(`sim --bug ${bug}`)[0]!.split('=')[1]!)
})

it.each(['sim --seeds many', 'crash --flips 1', 'sim:twins --twins 2'])('refuses %s', line => {
  expect(() => commandsOf(line)).toThrow(expect.objectContaining({ code: 'usage' }))
})

it('ends with the codes that the scripts had', () => {
  const codesOf = (script: ScriptName, ...args: string[]) =>
    [0, 1, 2, 4].map(code => formerExitCode(script, translate(script, args), code))
  expect(codesOf('sim', '--bug', 'notarize-twice')).toEqual([0, 1, 2, 3])
  expect(codesOf('sim:campaign', '--bug', 'notarize-twice')).toEqual([1, 0, 2, 3])
  expect(codesOf('crash')).toEqual([0, 1, 2, 4])
})

it("reaches today's command through npm", () => {
  const args = ['run', '--silent', 'sim:twins', '--', '--bug', 'unheard-of']
  const { status, stderr } = spawnSync('npm', args, { cwd: root, encoding: 'utf8' })
  expect([status, stderr]).toEqual([2, expect.stringContaining("no planted bug is called 'unheard-of'")])
})
