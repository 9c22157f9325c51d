// The console over a real network, in a real browser.
import * as fs from 'node:fs'
import * as http from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Now } from '../../cli/console/api.ts'
import { bundlePage } from '../../cli/console/bundle.ts'
import { openConsole } from '../../cli/console/console.ts'
import type { ConsoleServer } from '../../cli/console/server.ts'
import { Browser, chromium, chromiumNote } from '../../cli/testing/browser.ts'
import { readRunFile } from '../../node/common/runtime/run-file.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { parseCurrency } from '../../proto/money.ts'
import { parseManifest } from '../experiments/file/parse.ts'
import { bankOperator } from '../network/accounts.ts'
import { killActor, restartActor } from '../network/control.ts'
import { actorNamed } from '../network/folders.ts'
import { type RunningNetwork, upNetwork } from '../network/network.ts'
import { RelayClient } from '../network/relay/client.ts'
import { openScratch, type Scratch } from '../network/scratch.ts'
import { runProgram } from '../shared/run-program.ts'
import { openNetworkConsole } from './open.ts'

/** Starts a proxy for a validator that changes one byte of every finality certificate. */
async function startLiar(validator: string): Promise<{ url: string; close(): void }> {
  const bent = (text: string): string =>
    text.replace(/("finality":"[0-9a-f]*)([0-9a-f])"/, (_, before, digit) => `${before}${digit === '0' ? '1' : '0'}"`)
  const server = http.createServer(({ url }, response) => {
    http.get(new URL(url!, validator), async answer => {
      if (url!.startsWith('/records/')) response.end(bent((await answer.setEncoding('utf8').toArray()).join('')))
      else answer.pipe(response)
    })
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const close = (): void => {
    server.close()
    server.closeAllConnections()
  }
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close }
}

/** Calls the console's API as the page does. */
async function ask<T>(server: ConsoleServer, path: string, body?: unknown): Promise<T> {
  const { origin, hash } = new URL(server.url)
  const headers = { authorization: `Bearer ${hash.slice(1)}`, 'content-type': 'application/json' }
  const sent = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }
  return (await (await fetch(`${origin}/api${path}`, { headers, ...sent })).json()) as T
}

test('the page weighs at most 300 kB compressed', async () => {
  const { script, style } = await bundlePage(fileURLToPath(new URL('./page/main.tsx', import.meta.url)))
  expect(gzipSync(script + style).length).toBeLessThan(300_000)
})

describe.skipIf(!chromium)(`the console in Chromium${chromiumNote}`, () => {
  let scratch: Scratch
  let network: RunningNetwork
  let server: ConsoleServer
  let browser: Browser

  /** Returns the first serial of each publication with tokens. */
  async function firstSerials(): Promise<string[]> {
    const { outstandingTokens } = await bankOperator(network.files)('GET', '/books')
    return outstandingTokens.map(({ publication }) => `bank-${publication}-0`)
  }

  beforeAll(async () => {
    scratch = await openScratch('console')
    network = await upNetwork(
      path.join(scratch.folder, 'net'),
      { relay: true, currency: parseCurrency('EUR'), declineSpent: false },
      () => {},
    )
    server = await openNetworkConsole(network.files)
    browser = await Browser.open()
  })

  afterAll(async () => {
    await browser?.close()
    await server?.close()
    await network?.stop()
    await scratch?.remove()
  })

  const httpOf = (name: string): string => readRunFile(actorNamed(network.files, name).runFile)!.http
  const validatorsOf = (http: (name: string) => string) =>
    network.files.validators.map(({ name }) => ({ name, http: () => http(name) }))

  const shows = (text: string): string => `document.body.innerText.includes(${JSON.stringify(text)})`
  const search = (text: string): Promise<unknown> =>
    browser.read(
      `(form => { form.what.value = '${text}'; form.requestSubmit() })(document.querySelector('search form'))`,
    )
  const voting = `document.querySelectorAll('.validator[aria-label*="voting"]').length`

  test('shows four validators on opening, and takes the secret out of the address', async () => {
    await browser.goto(server.url)
    await browser.until(`${voting} === 4`)
    expect(await browser.read('location.href')).toBe(`${new URL(server.url).origin}/`)
  })

  test('shows a killed validator without a reload, and that it is back', async () => {
    const actor = actorNamed(network.files, 'v2')
    await killActor(actor)
    await browser.until(`document.querySelector('.validator[aria-label^="v2, dead"]')`)
    expect(await browser.read(voting)).toBeLessThan(4)
    await restartActor(actor)
    await browser.until(`${voting} === 4`)
  })

  test('breaks the network with a click, and writes the steps as an experiment', async () => {
    const choose = (name: string): Promise<unknown> =>
      browser.read(
        `document.querySelector('.validator[aria-label^="${name},"]').dispatchEvent(new Event('click', { bubbles: true }))`,
      )
    // The buttons are disabled until the last step is answered, which may be after the ring has shown it.
    const press = async (label: string): Promise<void> => {
      const button = `[...document.querySelectorAll('.controls button:enabled')].find(one => one.innerText === '${label}')`
      await browser.until(button)
      await browser.read(`${button}.click()`)
    }
    await browser.goto(server.url)
    await browser.until(`${voting} === 4`)
    await choose('v4')
    await browser.until(`document.querySelector('.controls').innerText.includes('With v4')`)
    await press('Pause')
    await browser.until(`document.querySelector('.validator[aria-label^="v4, paused"]')`)
    await press('Resume')
    await browser.until(`${voting} === 4`)
    await press('Cut off')
    await browser.until(`document.querySelectorAll('.link.cut').length === 3`)
    await press('Heal all links')
    await browser.until(`!document.querySelector('.link.cut') && document.querySelector('.controls button:enabled')`)
    expect(await browser.read('document.querySelectorAll(".happenings .broken").length')).toBe(2)
    const { experiment } = await ask<{ experiment: string }>(server, '/steps')
    const { faults, network: of } = parseManifest(experiment, 'by-hand.yaml')
    expect(of.validators).toBe(4)
    expect(faults).toMatchObject([
      { at: 0, action: 'pause', nodes: ['v4'], lasts: expect.any(Number) },
      { at: expect.any(Number), action: 'partition', groups: [['v4'], ['v1', 'v2', 'v3']], lasts: expect.any(Number) },
    ])
    expect(faults[1]!.at).toBeGreaterThan(faults[0]!.lasts!)
  })

  test('keeps each fault of links until they are healed', async () => {
    const control = (given: object): Promise<unknown> => ask(server, '/controls', given)
    await control({ action: 'delay', nodes: [], ms: 20 })
    await control({ action: 'delay', nodes: ['v1'], ms: 30 })
    await control({ action: 'partition', nodes: ['v4'] })
    await control({ action: 'partition', nodes: ['v3'] })
    const links = await RelayClient.of(network.files).links()
    expect(links.filter(({ to }) => to === 'v2').map(({ from, rules }) => [from, rules])).toEqual([
      ['v1', { delayMs: 50 }],
      ['v3', { delayMs: 20, cut: true }],
      ['v4', { delayMs: 20, cut: true }],
    ])
    const open = async () => (await ask<Now>(server, '/now')).faults!.flatMap(({ text, to }) => (to ? [] : text))
    expect(await open()).toEqual(['all links 20 ms late', 'v1 30 ms late', 'v4 cut off', 'v3 cut off'])
    await control({ action: 'heal' })
    expect(await open()).toEqual([])
  })

  test('notes a step as ended also if it is mended by a command', async () => {
    const open = async () => (await ask<Now>(server, '/now')).faults!.filter(({ to }) => to === undefined).length
    await ask(server, '/controls', { action: 'kill', nodes: ['v2'] })
    await ask(server, '/controls', { action: 'delay', nodes: [], ms: 20 })
    expect([await open(), await open()]).toEqual([2, 2])
    await restartActor(actorNamed(network.files, 'v2'))
    await eventually(async () => expect(await open()).toBe(1), 30_000)
    await RelayClient.of(network.files).heal()
    await eventually(async () => expect(await open()).toBe(0), 30_000)
  })

  test('verifies the verdict on a purchase, and names the validator that shows something else', async () => {
    const trace = path.join(scratch.folder, 'purchases.csv')
    const purchases = ['cup of tea,3,honest', 'newspaper,3,double-spend'].map(
      (what, second) => `2026-03-02T08:00:0${second}Z,anna,vendor-1,${what}`,
    )
    fs.writeFileSync(trace, `time,user,vendor,item,price,behaviour\n${purchases.join('\n')}\n`)
    expect(await runProgram(['testnet', 'run', trace, '--dir', network.files.dir])).toMatchObject({ exitCode: 0 })
    await browser.until(`document.querySelectorAll('a[href^="/payments/"]').length === 2`)
    expect(await browser.read('document.body.innerText')).toMatch(/cup of tea\s+0\.03 EUR/)
    await browser.read(
      `[...document.querySelectorAll('tr')].find(row => row.innerText.includes('cup of tea')).querySelector('a[href^="/payments/"]').click()`,
    )
    const isVerified = `/verified in this browser certified by v\\d, v\\d, v\\d\\s/.test(document.body.innerText)`
    await browser.until(isVerified)
    expect(await browser.read('document.querySelectorAll(".tokens .pass").length')).toBe(3)
    expect(await browser.read('document.querySelectorAll(".proof .fail").length')).toBe(0)

    const liar = await startLiar(httpOf('v4'))
    const files = { validators: validatorsOf(name => (name === 'v4' ? liar.url : httpOf(name))) }
    const deceived = await openConsole({ ...files, genesisFile: network.files.genesisFile, dir: network.files.dir })
    try {
      const { origin, hash } = new URL(deceived.url)
      await browser.goto(`${origin}${await browser.read('location.pathname')}${hash}`)
      await browser.until(`document.body.innerText.includes('v4 shows something that nobody certified')`)
      expect(await browser.read(isVerified)).toBe(true)
      expect(await browser.read('document.querySelectorAll(".proof .fail").length')).toBe(1)
      // a console that only watches has no controls, even for its own page
      expect(await ask(deceived, '/controls', { action: 'kill', nodes: ['v1'] })).toMatchObject({
        error: { code: 'not_found' },
      })
    } finally {
      // Leave the page first, or it would keep polling the closed console and log errors.
      await browser.goto(server.url)
      await deceived.close()
      liar.close()
    }
  })

  test('shows what became of a token that was paid with, and of one that was returned', async () => {
    const lines = ['user create bo', 'bank open bo', 'bank deposit bo 1', 'user withdraw --user bo --count 1']
    for (const line of [...lines, 'user return --user bo --count 1'])
      expect(await runProgram([...line.split(' '), '--dir', network.files.dir]), line).toMatchObject({ exitCode: 0 })
    const [paid, returned] = await firstSerials()
    // The page asks once, and may ask a validator that lags behind the verdict.
    for (const { name } of network.files.validators)
      await eventually(
        async () => expect(await (await fetch(`${httpOf(name)}/tokens/${returned}`)).json()).toHaveProperty('consumed'),
        30_000,
      )
    for (const [serial, step] of [
      [paid, 'paid with payment'],
      [returned, 'returned to its bank'],
    ]) {
      await browser.goto(`${new URL(server.url).origin}/tokens/${serial}`)
      await browser.until(`/${step}.*verified in this browser/.test(document.body.innerText.replace(/\\s+/g, ' '))`)
    }
  })

  test('shows both payments of a token that was spent twice, and one that waits for the ledger', async () => {
    const { origin } = new URL(server.url)
    const { purchases } = await ask<Now>(server, '/now')
    const again = purchases.find(({ item }) => item === 'newspaper')!.digest
    const { serials } = await ask<{ serials: string[] }>(server, `/purchases/${again}`)
    await browser.goto(`${origin}/tokens/${serials[0]}`)
    await browser.until(`${shows('spent twice')} && document.querySelector('.steps a[href="/payments/${again}"]')`)

    const lines = ['bank deposit bo 1', 'user withdraw --user bo --count 1']
    for (const line of [...lines, 'user pay --user bo --vendor vendor-1 --item match --price 1'])
      expect(await runProgram([...line.split(' '), '--dir', network.files.dir]), line).toMatchObject({ exitCode: 0 })
    const waiting = (await firstSerials()).at(-1)
    // The page may ask a validator that lags behind the token's publication.
    for (const { name } of network.files.validators)
      await eventually(async () => expect((await fetch(`${httpOf(name)}/tokens/${waiting}`)).ok).toBe(true), 30_000)
    await browser.goto(`${origin}/tokens/${waiting}`)
    await browser.until(shows('paid, not decided yet'))
    expect(await browser.read(shows('unspent'))).toBe(false)
    await browser.goto(`${origin}/users`)
    await browser.until(`/anna.* (earned|lost) \\d/s.test(document.body.innerText.replaceAll('\\t', ' '))`)
  })

  test('verifies evidence, and says of a piece with one changed byte that it proves nothing', async () => {
    await browser.goto(server.url)
    await browser.until(`document.querySelector('a[href="/evidence"]')`)
    const openPiece = `document.querySelector('a[href^="/evidence/"]').click()`
    await browser.read(`document.querySelector('a[href="/evidence"]').click()`)
    await browser.until(`document.querySelector('a[href^="/evidence/"]')`)
    await browser.read(openPiece)
    await browser.until(
      `/verified in this browser user anna spent token bank-\\d+-\\d+ in /.test(document.body.innerText)`,
    )
    await browser.read(`{
      const ask = fetch
      fetch = async (...asked) => {
        const text = await (await ask(...asked)).text()
        return new Response(text.replace(/("proof":.*"finality":"[0-9a-f]*)([0-9a-f])"/, (_, before, digit) => before + (digit === '0' ? '1' : '0') + '"'))
      }
      history.back()
    }`)
    await browser.until(`document.querySelector('a[href^="/evidence/"]')`)
    await browser.read(openPiece)
    await browser.until(`document.body.innerText.includes('not proved')`)
  })

  test('lists experiments, and opens reports only at the addresses that it gives', async () => {
    await browser.goto(server.url)
    await browser.until(`document.querySelector('a[href="/experiments"]')`)
    await browser.read(`document.querySelector('a[href="/experiments"]').click()`)
    await browser.until(`document.body.innerText.includes('leader-crash')`)
    const { origin } = new URL(server.url)
    for (const name of ['leader-crash-simulated-1', '..%2f..%2fetc'])
      expect((await fetch(`${origin}/reports/${name}/${'0'.repeat(64)}`)).status, name).toBe(404)
    for (const name of ['--help', '../secret.yaml', 'none'])
      expect(await ask(server, '/experiments', { name, engine: 'simulated' })).toMatchObject({
        error: { code: 'bad_input' },
      })
  })

  test('shows the epoch and its standbys, and verifies an earlier token after a change of validators', async () => {
    await browser.goto(server.url)
    await browser.until(`document.body.innerText.includes('Epoch 0, rules 4, standbys: none')`)
    await browser.read(`document.querySelector('.validator[aria-label^="v4,"]').dispatchEvent(new Event('click'))`)
    await browser.until(shows('With v4'))
    for (const line of ['add-validator v5 --standby', 'remove-validator v4'])
      expect(await runProgram(['testnet', ...line.split(' '), '--dir', network.files.dir])).toMatchObject({
        exitCode: 0,
      })
    await browser.until(`document.body.innerText.includes('Epoch 2, rules 4, standbys: v5')`)
    await browser.until(shows('Choose validators in the ring'))
    const saved = async () =>
      parseManifest((await ask<{ experiment: string }>(server, '/steps')).experiment, 'by-hand.yaml')
    expect(await saved()).toMatchObject({ network: { validators: 3 }, about: expect.stringContaining('left out') })
    await browser.read(`[...document.querySelectorAll('button')].find(one => one.innerText === 'Clear steps').click()`)
    await browser.until(`!document.querySelector('.happenings .broken')`)
    expect((await saved()).faults).toEqual([])
    await browser.goto(`${new URL(server.url).origin}/tokens/${(await firstSerials())[0]}`)
    await browser.until(`document.body.innerText.includes('verified in this browser')`)
  }, 120_000)

  test('asked nobody beyond loopback, and complained of nothing', () => {
    expect(browser.requests.filter(url => !url.startsWith('http://127.0.0.1:'))).toEqual([])
    expect(browser.complaints).toEqual([])
  })

  // This test runs last, because a search requests addresses that do not exist, which the browser logs as errors.
  test('finds users whose names look like a block or a token', async () => {
    const users = ['77777', 'bob-1-2']
    const trace = path.join(scratch.folder, 'names.csv')
    const purchases = users.map(user => `2026-03-02T08:00:00Z,${user},vendor-1,tea,1,honest\n`)
    fs.writeFileSync(trace, `time,user,vendor,item,price,behaviour\n${purchases.join('')}`)
    expect(await runProgram(['testnet', 'run', trace, '--dir', network.files.dir])).toMatchObject({ exitCode: 0 })
    for (const view of [...users.map(user => `/users/${user}`), '/blocks/1']) {
      await search(path.basename(view))
      await browser.until(`location.pathname === '${view}'`)
    }
  })

  test('finds blocks, evidence and users who were only refused, and invents no user', async () => {
    const trace = path.join(scratch.folder, 'refused.csv')
    const purchases = [1, 2].map(at => `2026-03-02T08:00:00Z,forger-${at},vendor-${at},tea,1,forged\n`)
    fs.writeFileSync(trace, `time,user,vendor,item,price,behaviour\n${purchases.join('')}`)
    expect(await runProgram(['testnet', 'run', trace, '--dir', network.files.dir])).toMatchObject({ exitCode: 0 })
    const { digest } = await (await fetch(`${httpOf('v1')}/blocks/2`)).json()
    const [{ id }] = (await ask(server, '/evidence')).rows
    for (const [text, view] of [
      [id, `/evidence/${id}`],
      [digest, '/blocks/2'],
      [`${id.slice(0, 10)}…${id.slice(-4)}`, `/evidence/${id}`],
      ['forger-1', '/users/forger-1'],
      ['forger-2', '/users/forger-2'],
    ]) {
      await search(text)
      await browser.until(`location.pathname === '${view}'`)
    }
    await search('ab'.repeat(32))
    await browser.until(shows('Nothing here is called that'))
    await browser.goto(`${new URL(server.url).origin}/users/nobody`)
    await browser.until(shows('has paid here'))
    await browser.goto(server.url)
  })

  test('shows regions with their round trips, and saves them with the steps', async () => {
    const options = {
      validators: 2,
      relay: true,
      clients: false,
      regions: ['us-east-1', 'eu-west-1'],
      bandwidth: '1Mbit',
    }
    const placed = await upNetwork(path.join(scratch.folder, 'placed'), options, () => {})
    onTestFinished(() => placed.stop())
    const own = await openNetworkConsole(placed.files)
    onTestFinished(() => own.close())
    await browser.goto(own.url)
    await browser.until(`document.querySelector('.validator[aria-label^="v2, eu-west-1, voting"]')`)
    expect(await browser.read('document.body.innerText')).toMatch(/at most 1Mbit.*eu-west-1\s+v2\s+70\s+3/s)
    await browser.goto('about:blank')
    await ask(own, '/controls', { action: 'delay', nodes: [], ms: 10 })
    const { experiment } = await ask<{ experiment: string }>(own, '/steps')
    expect(parseManifest(experiment, 'steps.yaml').network).toMatchObject({
      regions: { 'us-east-1': ['v1'], 'eu-west-1': ['v2'] },
      bandwidth: '1Mbit',
    })
  })
})
