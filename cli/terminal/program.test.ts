// What the command line makes of paths, times and amounts as people type them.
import { expect, it, onTestFinished, vi } from 'vitest'
import { createProgram } from '../main.ts'
import { run } from '../testing/in-process.ts'

/** Parses a command line, and returns the arguments and options that its action would get. */
async function parsed(line: string) {
  const words = line.split(' ')
  const program = await createProgram(words[0]!)
  const command = words.reduce((above, word) => above.commands.find(each => each.name() === word) ?? above, program)
  command.action(() => {})
  await program.parseAsync(words, { from: 'user' })
  return { args: command.processedArgs, ...command.optsWithGlobals() }
}

it('expands ~ in paths, and in no other text', async () => {
  vi.stubEnv('HOME', '/tmp/home-of-ann')
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(await parsed('key create v1 --role validator --host h --out=~/keys --dir=~')).toMatchObject({
    out: '/tmp/home-of-ann/keys',
    dir: '/tmp/home-of-ann',
  })
  expect(await parsed('verify ~/proof.json --genesis ~ann/g')).toMatchObject({
    args: ['/tmp/home-of-ann/proof.json'],
    genesis: '~ann/g',
  })
  expect(await parsed('testnet generate --fee 1% --out ~/net --members ~/a b/~/c')).toMatchObject({
    members: ['/tmp/home-of-ann/a', 'b/~/c'],
  })
  expect(await parsed('bank deposit ann 5 --reference ~/rent')).toMatchObject({ reference: '~/rent' })
})

it.each([
  ['testnet clock v1 -5s --quiet', { args: ['v1', -5_000], quiet: true }],
  ['testnet clock v1 -0.3', { args: ['v1', -300] }],
  ['testnet clock v1 +2m', { args: ['v1', 120_000] }],
  ['testnet delay 100ms', { args: [100] }],
  ['testnet delay 1.5s --jitter 20ms', { args: [1_500], jitter: 20 }],
  ['testnet delay 100 --jitter 20', { args: [100], jitter: 20 }],
  ['authority renew bank --timeout 2m --days 30d', { timeout: 120, days: 30 }],
  ['bench --seconds 10s --warm-up 0', { seconds: 10, warmUp: 0 }],
])('takes a time with or without its unit: %s', async (line, expected) => {
  expect(await parsed(line)).toMatchObject(expected)
})

it.each([
  ['testnet delay -5ms', /argument 'ms'.*Whole milliseconds from 0/],
  ['testnet delay soon', /argument 'ms'.*Whole milliseconds from 0/],
  ['testnet clock v1 -5x', /argument 'seconds'.*such as -5s/],
  ['testnet clock v1 -5s --fast', /unknown option/],
  ['authority end bank --timeout 1500ms', /--timeout.*Whole seconds/],
])('says what is wrong with %s', async (line, message) => {
  await expect(parsed(line)).rejects.toThrow(message)
})

it.each(['5.00', '5,00', '-5€'])('explains minor units to whoever deposits %s', async amount => {
  const { errors } = await run('bank', 'deposit', 'ann', amount)
  expect(JSON.parse(errors).error).toMatchObject({ code: 'bad_input', hint: expect.stringMatching(/whole minor.*500/) })
})
