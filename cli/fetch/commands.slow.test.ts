import { spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { expect, it, onTestFinished } from 'vitest'
import { Market } from '../../node/extensions/paywall/buyer/testing/market.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { run } from '../testing/in-process.ts'
import type { Result } from '../testing/programs.ts'

const program = fileURLToPath(new URL('../mupib.js', import.meta.url))

const argumentsOf = ({ url, folder }: Market, page: string, flags: string[]) => [
  'fetch',
  url + page,
  '--dir',
  folder,
  ...flags,
]
const codeOf = ({ exitCode, errors }: Result) => [exitCode, JSON.parse(errors).error.code]

/** Starts `mupib fetch` as a process. `kill` resolves once it is dead. */
function startFetch(market: Market, page: string, ...flags: string[]) {
  const child = spawn(process.execPath, [program, ...argumentsOf(market, page, flags)])
  onTestFinished(() => void child.kill('SIGKILL'))
  const ended = Promise.all([once(child, 'close'), text(child.stdout), text(child.stderr)])
  return { ended, kill: () => child.kill('SIGKILL') && ended }
}

it('a buyer that is killed before it reads the paid response pays once, and keeps to its budget', async () => {
  const market = await Market.start()
  const limits = ['--max-price', '2', '--top-up', '10', '--budget', '3']
  const killed = startFetch(market, '/a', ...limits, '--idempotency-key', 'k')
  market.loseResponse = killed.kill
  expect(await killed.ended).toEqual([[null, 'SIGKILL'], '', ''])
  market.loseResponse = undefined
  expect(codeOf(await run(...argumentsOf(market, '/b', limits)))).toEqual([1, 'over_budget'])
  const repeated = startFetch(market, '/a', ...limits, '--idempotency-key', 'k')
  expect(await repeated.ended).toEqual([[0, null], 'answer 1', 'paid 2 to shop earlier, and nothing now\n'])
  expect([market.runs, market.charged]).toEqual([1, [2]])
}, 120_000)

it('a buyer without a key that is killed, or whose body is cut, pays once for the same command', async () => {
  const market = await Market.start()
  const limits = ['--max-price', '2', '--top-up', '10']
  const killed = startFetch(market, '/a', ...limits)
  market.loseResponse = killed.kill
  await killed.ended
  market.loseResponse = undefined
  const file = path.join(market.world.net.dir, 'output')
  const fetch = async (url = market.url) => {
    const { exitCode } = await run('fetch', `${url}/a`, '--dir', market.folder, '--quiet', '-o', file, ...limits)
    return exitCode === 0 ? fs.readFileSync(file, 'utf8') : 'cut'
  }
  expect([await fetch(), await fetch()]).toEqual(['answer 1', 'answer 2'])

  // This line holds the end of each body back until the wallet has closed, and cuts the first.
  let bodies = 0
  const slow = await market.listen(async (request, response) => {
    const header = request.headers['payment-signature']
    const answer = await globalThis.fetch(`${market.url}/a`, { headers: header ? { 'payment-signature': header } : {} })
    response.writeHead(answer.status, Object.fromEntries(answer.headers)).write('a')
    const rest = (await answer.text()).slice(1)
    if (!header) response.end(rest)
    else setTimeout(() => (++bodies === 1 ? response.destroy() : response.end(rest)), 800)
  })
  expect([await fetch(slow), await fetch(slow), await fetch(slow)]).toEqual(['cut', 'answer 3', 'answer 4'])
  expect(market.charged).toHaveLength(4)
}, 120_000)

it('a repeat after more than ten minutes is refused, and --finish gets the paid response', async () => {
  const market = await Market.start()
  const limits = ['--max-price', '2', '--top-up', '10']
  const killed = startFetch(market, '/a', ...limits)
  market.loseResponse = killed.kill
  await killed.ended
  market.loseResponse = undefined
  const attempt = path.join(
    market.folder,
    fs.readdirSync(market.folder).find(name => name.startsWith('attempt_')),
  )
  const stored = JSON.parse(fs.readFileSync(attempt, 'utf8'))
  fs.writeFileSync(attempt, JSON.stringify({ ...stored, time: stored.time - 660_000 }))
  expect(codeOf(await run(...argumentsOf(market, '/a', limits)))).toEqual([1, 'unfinished'])
  const [, body] = await startFetch(market, '/a', ...limits, '--finish', stored.id).ended
  expect([body, market.charged]).toEqual(['answer 1', [2]])
}, 120_000)

it('a buyer that is killed during a call that fails gets its tokens back with its next command', async () => {
  const market = await Market.start({ '/*': { price: 2, timeoutSeconds: 4 } })
  const killed = startFetch(market, '/a', '--max-price', '2', '--top-up', '10')
  market.handler = async (_, response) => (await killed.kill()) && response.writeHead(500).end()
  expect((await killed.ended)[0]).toEqual([null, 'SIGKILL'])
  const balance = async () => JSON.parse((await run('user', 'balance', '--dir', market.folder)).output)
  await eventually(async () => expect(await balance()).toMatchObject({ tokens: 10, pledged: 0, open: 0 }), 20_000, 500)
  expect([market.runs, market.charged]).toEqual([1, []])
}, 120_000)

it('fetch takes the flags of curl, and a dry run pays nothing', async () => {
  const market = await Market.start()
  const fetch = (...flags: string[]) => run(...argumentsOf(market, '/a', ['--quiet', ...flags]))
  expect(codeOf(await fetch())).toEqual([2, 'usage'])
  expect(JSON.parse((await fetch('--dry-run')).output)).toMatchObject({ status: 402, price: '2', vendor: 'shop' })
  expect(codeOf(await fetch('--dry-run', '--max-price', '1'))).toEqual([1, 'price_too_high'])
  expect(codeOf(await fetch('--max-price', '2', '--budget', '5/year'))).toEqual([2, 'usage'])
  expect(market.runs).toBe(0)

  const [input, file] = ['input', 'output'].map(name => path.join(market.world.net.dir, name))
  fs.writeFileSync(input, 'b=2')
  market.handler = async (request, response) => {
    response.statusCode = Number(request.headers['x-status'])
    response.end(`${request.method} ${await text(request)}`)
  }
  const flags = ['--max-price', '2', '--top-up', '10', '-d', 'a=1', '-d', `@${input}`, '-o', file]
  expect([(await fetch(...flags, '-H', 'X-Status: 201')).exitCode, fs.readFileSync(file, 'utf8')]).toEqual([
    0,
    'POST a=1&b=2',
  ])
  expect((await fetch(...flags, '-H', 'X-Status: 404', '-X', 'PUT')).exitCode).toBe(1)
  expect([fs.readFileSync(file, 'utf8'), market.charged]).toEqual(['PUT a=1&b=2', [2]])
})

it('fetch shows where a paid redirect leads, and takes -i, -o - and --data-raw as curl does', async () => {
  const market = await Market.start()
  market.handler = async (request, response) =>
    response.writeHead(302, { location: '/file?sig=1' }).end(await text(request))
  const flags = [
    '--max-price',
    '2',
    '--top-up',
    '10',
    '-i',
    '-o',
    '-',
    '--data-raw',
    '@a',
    '-d',
    'b',
    '--data-raw',
    'c',
  ]
  const [, output, errors] = await startFetch(market, '/a', ...flags).ended
  expect(output).toMatch(/^HTTP\/1.1 302 Found\r\n.*\r\nlocation: \/file\?sig=1\r\n.*\r\n\r\n@a&b&c$/s)
  expect(errors).toBe(`status 302 (it leads to ${market.url}/file?sig=1); paid 2 to shop\n`)
}, 120_000)

it("fetch takes curl's headers for uploads and in UTF-8, and says that a failure is not charged", async () => {
  const market = await Market.start()
  market.handler = async (request, response) =>
    response.writeHead(404).end(`${Buffer.from(request.headers['x-name'], 'latin1')} ${await text(request)}`)
  const headers = ['Expect: 100-continue', 'Transfer-Encoding: chunked', 'X-Name: Grüße 日本'].flatMap(h => ['-H', h])
  const flags = ['--max-price', '2', '--top-up', '10', '--data-binary', 'a\n', ...headers]
  const [, output, errors] = await startFetch(market, '/a', ...flags).ended
  expect(errors).toMatch(/^status 404; the server does not charge this call/)
  expect([output, market.charged]).toEqual(['Grüße 日本 a\n', []])
}, 120_000)

it("fetch pays nothing if --json is meant as curl's", async () => {
  const market = await Market.start()
  const limits = ['--quiet', '--max-price', '2', '--top-up', '10', '-o', path.join(market.world.net.dir, 'output')]
  const fetch = (...flags: string[]) => run(...argumentsOf(market, '/a', [...limits, ...flags]))
  for (const flags of [
    ['--json', '{"a":1}'],
    ['-d', '{"a":1}', '--json'],
  ])
    expect((await fetch(...flags)).errors).toMatch(/"usage".*content-type: application\/json/s)
  expect([codeOf(await fetch('another')), market.runs]).toEqual([[2, 'usage'], 0])
  for (const flags of [
    ['-d', 'a=1'],
    ['-d', '{}', '-H', 'Content-Type: application/json'],
  ])
    expect((await fetch('--json', ...flags)).exitCode).toBe(0)
})
