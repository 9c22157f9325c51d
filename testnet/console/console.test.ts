// The console over a real network, in a real browser.
import * as fs from 'node:fs'
import * as http from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Now } from '../../cli/console/api.ts'
import { bundlePage } from '../../cli/console/bundle.ts'
import { openConsole } from '../../cli/console/console.ts'
import type { ConsoleServer } from '../../cli/console/server.ts'
import type { SpreadRow } from '../../cli/node/spread.ts'
import { Browser, chromium, chromiumNote } from '../../cli/testing/browser.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { parseCurrency } from '../../proto/money.ts'
import { parseManifest } from '../experiments/file/parse.ts'
import type { ExperimentReport } from '../experiments/report.ts'
import { bankOperator } from '../network/accounts.ts'
import { killActor, restartActor, resumeActor } from '../network/control.ts'
import { FaultProxyClient } from '../network/fault-proxy/client.ts'
import { actorNamed } from '../network/folders.ts'
import { type RunningNetwork, upNetwork } from '../network/network.ts'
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
  const pressSave = async (): Promise<string> => {
    await browser.read(`window.saved = undefined
      URL.createObjectURL = blob => (window.saved = blob.text(), '')
      HTMLAnchorElement.prototype.click = () => {}`)
    await press('Save steps as experiment')
    return browser.readWhenSet<string>('window.saved')
  }
  const mupib = async (line: string) => {
    const { exitCode, output, errors } = await runProgram([...line.split(' '), '--dir', network.files.dir])
    expect(exitCode, errors).toBe(0)
    return JSON.parse(output)
  }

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

  test('the faults that were clicked are those that their saved file has in a simulation', async () => {
    await browser.goto(server.url)
    await browser.until(`${voting} === 4`)
    await choose('v4')
    await browser.until(`document.querySelector('.controls').innerText.includes('With v4')`)
    await press('Clock +5 s')
    await press('Delay their links 200 ms')
    await press('Pause')
    await browser.until(`document.querySelector('.validator[aria-label^="v4, paused"]')`)
    await press('Restart')
    await browser.until(`${voting} === 4`)
    await press('Cut off')
    await browser.until(`document.querySelectorAll('.link.cut').length === 3`)
    await press('Kill')
    await browser.until(`document.querySelector('.validator[aria-label^="v4, dead"]')`)
    await press('Restart')
    await press('Right time')
    await press('Heal all links')
    await browser.until(`!document.querySelector('.link.cut') && !${shows('still so')}`)
    const file = path.join(scratch.folder, 'by-hand.yaml')
    fs.writeFileSync(file, await pressSave())
    await browser.goto(server.url)

    const clicked = (await ask<Now>(server, '/now')).faults!
    const kinds = {
      'v4 is 5 s ahead': 'clockSkew',
      'v1 v2 v3 – v4: 200 ms longer': 'delay',
      'v4 paused': 'pause',
      'v4 restarted': 'restart',
      'v1 v2 v3 – v4: cut': 'partition',
      'v4 killed': 'kill',
    }
    expect(clicked.map(({ text }) => text)).toEqual(Object.keys(kinds))
    await browser.until(`document.querySelectorAll('.happenings .broken').length === ${clicked.length}`)
    const [, delay, pause, restart, cut] = clicked
    expect([pause!.to, delay!.to]).toEqual([restart!.from, cut!.to])

    // Without load, the simulation is quick even if the clicks were slow.
    const out = path.join(scratch.folder, 'by-hand')
    const { errors } = await runProgram(['experiment', 'run', file, '--set', 'scope=consensus', '--out', out])
    expect(fs.existsSync(path.join(out, 'report.json')), errors).toBe(true)
    const { faults }: ExperimentReport = JSON.parse(fs.readFileSync(path.join(out, 'report.json'), 'utf8'))
    expect(faults.map(({ action, nodes, skipped }) => [action, nodes.join(), skipped])).toEqual(
      Object.values(kinds).map(action => [action, action === 'partition' ? 'v1,v2,v3,v4' : 'v4', undefined]),
    )
    // These are simulated times. A simulated process takes its own time to stop and to start.
    const near = (ms: number) => expect.toSatisfy((simulated: number) => Math.abs(simulated - ms) <= 100, `${ms}`)
    const shift = faults[0]!.fromMs - clicked[0]!.from
    expect(faults.map(({ fromMs, toMs }) => [fromMs - shift, toMs - shift])).toEqual(
      clicked.map(one => [near(one.from), one === restart ? expect.any(Number) : near(one.to!)]),
    )
  }, 300_000)

  test('a fault that is still on is saved with all its time, even from before the steps were cleared', async () => {
    await choose('v2')
    for (const label of ['Pause', 'Resume']) await press(label)
    await browser.until(`${shows('v2 paused')} && !${shows('still so')}`)
    const beforeKill = Date.now()
    await press('Kill')
    await browser.until(shows('still so'))
    const afterKill = Date.now()
    await browser.until(`/^([89]|\\d\\d+) s ago v2 killed/m.test(document.querySelector('.happenings').innerText)`)
    await press('Clear steps')
    await browser.until(`document.querySelectorAll('.happenings .broken').length === 1`)
    const beforeSave = Date.now()
    const { faults, phases, about } = parseManifest(await pressSave(), 'by-hand.yaml')
    expect([faults, about]).toMatchObject([[{ action: 'kill', nodes: ['v2'], at: 0, lasts: undefined }], ''])
    expect(phases.faults).toBeGreaterThanOrEqual(beforeSave - afterKill)
    expect(phases.faults).toBeLessThanOrEqual(Date.now() - beforeKill)
    await mupib('testnet restart v2')
    await browser.goto(server.url)
    await browser.until(`${voting} === 4`)
  }, 120_000)

  test('keeps each fault of links until they are healed', async () => {
    const control = (given: object): Promise<unknown> => ask(server, '/controls', given)
    await control({ action: 'delay', nodes: [], ms: 20 })
    await control({ action: 'delay', nodes: ['v1'], ms: 30 })
    await control({ action: 'partition', nodes: ['v4'] })
    await control({ action: 'partition', nodes: ['v3'] })
    const links = await FaultProxyClient.of(network.files).links()
    expect(links.filter(({ to }) => to === 'v2').map(({ from, rules }) => [from, rules])).toEqual([
      ['v1', { delayMs: 50 }],
      ['v3', { delayMs: 20, cut: true }],
      ['v4', { delayMs: 20, cut: true }],
    ])
    const open = async () => (await ask<Now>(server, '/now')).faults!.flatMap(({ text, to }) => (to ? [] : text))
    expect(await open()).toEqual([
      'all links among v1 v2 v3 v4: 20 ms longer',
      'v1 – v2 v3 v4: 30 ms longer',
      'v1 v2 v3 – v4: cut',
      'v1 v2 v4 – v3: cut',
    ])
    await control({ action: 'heal' })
    expect(await open()).toEqual([])
  })

  test('a fault is known to the console and to commands, whichever of them begins or ends it', async () => {
    const open = async () => (await ask<Now>(server, '/now')).faults!.flatMap(({ text, to }) => (to ? [] : text))
    await ask(server, '/controls', { action: 'clock', nodes: ['v1'], ms: 50 })
    await ask(server, '/controls', { action: 'partition', nodes: ['v2'] })
    await ask(server, '/controls', { action: 'pause', nodes: ['v2'] })
    for (const line of ['clock v1 +0', 'delay 20 --link v3,v4', 'heal v1,v2']) await mupib(`testnet ${line}`)
    expect(await open()).toEqual(['v2 paused', 'v3 – v4: 20 ms longer', 'v2 – v3 v4: cut'])
    await ask(server, '/controls', { action: 'heal' })
    // like `kill -CONT`, which notes nothing
    await resumeActor(actorNamed(network.files, 'v2'))
    await eventually(async () => expect(await open()).toEqual([]), 30_000)
    const { experiment } = await ask<{ experiment: string }>(server, '/steps')
    const { faults } = parseManifest(experiment, 'by-hand.yaml')
    expect(faults.filter(({ action, lasts }) => action !== 'restart' && lasts === undefined)).toEqual([])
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
    // The first validator had the token block from the auditor. Any other may have fetched it.
    await browser.until(
      `/How its token block spread.*?\\s0 ms\\s+from the client\\s+auditor\\s+part of batch/s.test(document.body.innerText)`,
    )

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
    // The browser would complain of each request that a lagging validator answers with 404.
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

  test('shows how the records of a token have spread, as the command does', async () => {
    const serial = (await firstSerials())[1]!
    const { output } = await runProgram(['node', 'spread', serial, '--dir', network.files.dir])
    const records: { validators: Extract<SpreadRow, { state: 'arrived' }>[] }[] = JSON.parse(output)
    for (const { validators } of records) expect(validators).toContainEqual(expect.objectContaining({ from: 'bank' }))
    const told = records.flatMap(({ validators }) => validators.map(({ validator, from }) => [validator, from]))
    const rows = `[...document.querySelectorAll('tr')].filter(row => /^v\\d\\s/.test(row.innerText))`
    const expectRows = async (wanted: string[][]): Promise<void> => {
      await browser.until(`${rows}.length === ${wanted.length}`)
      expect(await browser.read(`${rows}.map(({ cells }) => [cells[0].innerText, cells[4].innerText])`)).toEqual(wanted)
    }
    await browser.goto(`${new URL(server.url).origin}/tokens/${serial}`)
    expect(told).toHaveLength(8)
    await expectRows(told)
    await browser.read(`${rows}[0].querySelector('a').click()`)
    await browser.until(shows('How it spread'))
    await expectRows(told.slice(0, 4))
  })

  test('shows both payments of a token that was spent twice, and one that waits for the ledger', async () => {
    const { origin } = new URL(server.url)
    const { purchases } = await ask<Now>(server, '/now')
    const again = purchases.find(({ item }) => item === 'newspaper')!.digest
    const { serials } = await ask<{ serials: string[] }>(server, `/purchases/${again}`)
    await browser.goto(`${origin}/tokens/${serials[0]}`)
    await browser.until(
      `${shows(`${serials[0]}: 10 duplicate`)} && document.querySelector('.steps a[href="/payments/${again}"]')`,
    )

    const lines = ['bank deposit bo 1', 'user withdraw --user bo --count 1']
    for (const line of [...lines, 'user pay --user bo --vendor vendor-1 --item match --price 1'])
      expect(await runProgram([...line.split(' '), '--dir', network.files.dir]), line).toMatchObject({ exitCode: 0 })
    const waiting = (await firstSerials()).at(-1)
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

  test('offers only runs that can work, words their errors, and lists outcomes', async () => {
    const before = process.cwd()
    process.chdir(scratch.folder)
    onTestFinished(() => process.chdir(before))
    const report = { outcome: 'unknown', reasons: ['nothing was decided'] }
    for (const [name, text] of Object.entries({ done: JSON.stringify(report), torn: '{' })) {
      fs.mkdirSync(`experiments-out/${name}`, { recursive: true })
      for (const file of ['report.json', 'report.html']) fs.writeFileSync(`experiments-out/${name}/${file}`, text)
    }
    await browser.until(`/done\\s+unknown\\s+nothing was decided/.test(document.body.innerText)`)
    const offered = (name: string): Promise<string[]> =>
      browser.read(
        `[...[...document.querySelectorAll('tr')].find(row => row.cells[0].innerText === '${name}').querySelectorAll('button')].map(one => one.innerText)`,
      )
    expect(await Promise.all(['calm', 'many-validators', 'bad-calls', 'scarce-machine'].map(offered))).toEqual([
      ['Simulate', 'Run for real'],
      ['Simulate'],
      ['Simulate'],
      ['Run for real'],
    ])
    expect(await ask(server, '/experiments', { name: 'many-validators', engine: 'real' })).toMatchObject({
      error: { code: 'usage', message: expect.stringContaining('consensus alone') },
    })
    // A real run fails at once if its temporary folder is a file.
    vi.stubEnv('TMPDIR', path.resolve('experiments-out/done/report.json'))
    await ask(server, '/experiments', { name: 'calm', engine: 'real' }).finally(() => vi.unstubAllEnvs())
    await browser.until(shows('calm-real-1 failed: mupib: '))
  })

  test('shows the epoch and its standbys, and verifies an earlier token after a change of validators', async () => {
    await browser.goto(server.url)
    await browser.until(`document.body.innerText.includes('Epoch 0, protocol version 5, non-voting nodes: none')`)
    await browser.read(`document.querySelector('.validator[aria-label^="v4,"]').dispatchEvent(new Event('click'))`)
    await browser.until(shows('With v4'))
    for (const line of ['add-validator v5 --standby', 'remove-validator v4'])
      expect(await runProgram(['testnet', ...line.split(' '), '--dir', network.files.dir])).toMatchObject({
        exitCode: 0,
      })
    await browser.until(`document.body.innerText.includes('Epoch 2, protocol version 5, non-voting nodes: v5')`)
    await browser.until(shows('Choose validators in the ring'))
    const saved = async () => parseManifest(await pressSave(), 'by-hand.yaml')
    const { network: first, faults } = await saved()
    expect([first.validators, faults.at(-1)]).toMatchObject([4, { action: 'changeValidators', remove: ['v4'] }])
    await browser.until(shows('cannot repeat "a charter admits v5 as a non-voting node"'))
    await browser.read(`[...document.querySelectorAll('button')].find(one => one.innerText === 'Clear steps').click()`)
    await browser.until(`!document.querySelector('.happenings .broken')`)
    const { experiment } = await ask<{ experiment: string }>(server, '/steps')
    expect(parseManifest(experiment, 'by-hand.yaml')).toMatchObject({ network: { validators: 3 }, faults: [] })
    await browser.goto(`${new URL(server.url).origin}/tokens/${(await firstSerials())[0]}`)
    await browser.until(`${shows('verified in this browser')} && ${shows('first had it')}`)
    expect(await browser.read(`[...document.querySelectorAll('td')].map(cell => cell.innerText)`)).not.toContain('v4')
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
    const publication = (await firstSerials())[0]!.replace(/-0$/, '')
    const { record } = await (await fetch(`${httpOf('v1')}/records/${publication}/arrival`)).json()
    const [{ id }] = (await ask(server, '/evidence')).rows
    for (const [text, view] of [
      [id, `/evidence/${id}`],
      [digest.toUpperCase(), '/blocks/2'],
      [publication, `/records/${record}`],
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

  test.for([
    ['altered', ['01 altered'], 'unspent'],
    ['double-spend', ['11 valid', '10 duplicate'], 'consumed'],
    ['forged', ['00 unknown'], 'never published'],
    ['double-sell', ['11 valid'], 'consumed'],
  ] as const)(
    'finds the verdict on the cheat %s by the serial that it has printed',
    { timeout: 120_000 },
    async ([kind, verdicts, state]) => {
      const {
        serials: [serial],
        payment,
      } = await mupib(`testnet cheat ${kind} --user ${kind} --tokens 1`)
      await search(serial)
      await browser.until(`location.pathname === '/tokens/${serial}' && ${shows('not decided yet')}`)
      await mupib(`auditor flush ${kind}`)
      // The page stays open, and finds the verdict by itself.
      await browser.until(
        `!${shows('not decided yet')} && document.querySelectorAll('.proof .pass').length === ${verdicts.length}`,
      )
      const badges = await browser.read<string[]>(
        `[...document.querySelectorAll('.tokens .badge')].map(one => one.innerText)`,
      )
      expect(badges.sort()).toEqual(verdicts.map(verdict => `${serial}: ${verdict}`).sort())
      await browser.until(`document.querySelector('h2 small').innerText === '${state}'`)
      expect(await browser.read(`document.querySelectorAll('.steps a[href="/payments/${payment}"]').length`)).toBe(1)
    },
  )

  test('an open page takes back that a process does not run or answer', async () => {
    await browser.goto(server.url)
    await browser.until(`document.querySelector('.validator[aria-label^="v2, voting"]')`)
    await choose('v2')
    await press('Kill')
    await browser.until(`${shows('v2 is dead')} && ${shows('still so')}`)
    await press('Kill')
    await browser.until(shows('v2 is not running'))
    await mupib('testnet restart v2')
    await browser.until(`!${shows('v2 is not running')}`)

    await mupib('testnet kill auditor')
    await browser.goto(`${new URL(server.url).origin}/users`)
    await browser.until(shows('auditor is left out'))
    await search('nobody')
    await browser.until(shows('not all could be asked'))
    await mupib('testnet restart auditor')
    await browser.until(
      `${shows('not verified yet')} && !${shows('is left out')} && ${shows('Nothing here is called that')}`,
    )
  }, 120_000)

  test("finds an old payment by its short form, and lists it among its vendor's", async () => {
    const trace = path.join(scratch.folder, 'many.csv')
    // A console that starts later hears of only the auditor's newest 24 payments.
    const purchases = ['vendor-2,rarity', ...Array(25).fill('vendor-1,tea')].map(
      what => `2026-03-02T08:00:00Z,regular,${what},1\n`,
    )
    fs.writeFileSync(trace, `time,user,vendor,item,price\n${purchases.join('')}`)
    expect(await runProgram(['testnet', 'run', trace, '--dir', network.files.dir])).toMatchObject({ exitCode: 0 })
    const own = await openNetworkConsole(network.files)
    onTestFinished(() => own.close())
    await browser.goto(own.url.replace('#', 'vendors/vendor-2#'))
    await browser.until(`${shows('rarity')} && ${shows('1 payment, worth')}`)
    const view = await browser.read<string>(`document.querySelector('a[href^="/payments/"]').pathname`)
    await search(`${path.basename(view).slice(0, 10)}…${view.slice(-4)}`)
    await browser.until(`location.pathname === '${view}'`)
    // Only this tab knows the whole digest of a record that it has shown in short.
    const record = `document.querySelector('a[href^="/records/"]')`
    const [short, whole] = await browser.readWhenSet<string[]>(`${record} && [${record}.innerText, ${record}.pathname]`)
    await search(short!)
    await browser.until(`location.pathname === '${whole}'`)
    await browser.goto(server.url)
  })

  test('shows regions with their round trips, saves them with the steps, and sees those end with the network', async () => {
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
    await ask(own, '/controls', { action: 'clock', nodes: ['v1'], ms: 50 })
    await placed.stop()
    const ended = { to: expect.any(Number) }
    expect((await ask<Now>(own, '/now')).faults).toMatchObject([
      ended,
      ended,
      { text: expect.stringContaining('is down') },
    ])
  })
})
