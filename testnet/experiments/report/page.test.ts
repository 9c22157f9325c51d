// Tests that the page shows the report's content, escapes any text, and makes no network request. Uses a browser if one
// is installed.
import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import * as http from 'node:http'
import type { AddressInfo } from 'node:net'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, onTestFinished, test } from 'vitest'
import { Browser, chromium, chromiumFlags, chromiumNote } from '../../../cli/testing/browser.ts'
import { plausibleManifest, plausibleRun } from '../../testing/experiments.ts'
import type { HistoryEvent } from '../history.ts'
import type { ExperimentReport } from '../report.ts'
import { reportText } from '../summary.ts'
import { buildReport } from './build.ts'
import { reportPage } from './page.ts'
import { timeText } from './text.ts'

const run = plausibleRun()
const command = 'mupib experiment run rough-afternoon --engine simulated --seed 7'
const report = buildReport(plausibleManifest, run, command)

/** A report whose every text is an attack on the page. */
function hostileReport(address: string): ExperimentReport {
  const attack = `"><img src="${address}/a.png" onerror="console.error('b')"><script src="${address}/c.js"></script>'`
  const history = run.history.map((event): HistoryEvent => {
    if (event.type === 'fault') return { ...event, text: attack, nodes: [...event.nodes, attack] }
    if (event.type === 'insurance') return { ...event, auditor: attack, loss: attack }
    return event.type === 'damage' ? { ...event, found: 'served', text: attack, file: attack } : event
  })
  const validators = [...run.validators, attack]
  const manifest = { ...plausibleManifest, title: attack, about: attack }
  const bug: HistoryEvent = { at: 9, type: 'bug', node: attack, text: attack }
  return buildReport(manifest, { ...run, validators, lost: [attack], history: [...history, bug] }, attack)
}

interface Loaded {
  readonly dom: string
  /** What was written to the console. */
  readonly console: readonly string[]
  readonly requests: readonly string[]
}

/** Loads a page that may refer to a local test server, and returns the requests that the server got. */
async function load(pageOf: (address: string) => string): Promise<Loaded> {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-page-'))
  const requests: string[] = []
  const server = http.createServer((request, response) => {
    requests.push(request.url ?? '')
    response.end()
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  try {
    const file = path.join(folder, 'page.html')
    fs.writeFileSync(file, pageOf(`http://127.0.0.1:${(server.address() as AddressInfo).port}`))
    const args = [
      ...chromiumFlags,
      '--enable-logging=stderr',
      '--dump-dom',
      `--user-data-dir=${path.join(folder, 'profile')}`,
      `file://${file}`,
    ]
    const { stdout, stderr } = await promisify(execFile)(chromium!, args, { timeout: 30_000, maxBuffer: 2 ** 26 })
    return { dom: stdout, console: stderr.split('\n').filter(line => line.includes(':CONSOLE')), requests }
  } finally {
    server.close()
    fs.rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

describe('the page', () => {
  const page = reportPage(report)

  test('says what was tried, what came of it and how to repeat it', () => {
    for (const text of [
      plausibleManifest.title,
      'Pass',
      command,
      'equivocating-voter',
      '841 ms',
      'no libfaketime here',
    ])
      expect(page).toContain(text)
    for (const { invariant, rule } of report.findings) {
      expect(page).toContain(`>${invariant}<`)
      expect(page).toContain(rule)
    }
    expect(page.length).toBeLessThan(300_000)
  })

  test('names every leader that a fault came upon, and how soon the network came back from a parting', () => {
    const [kill, isolate] = report.faults
    const leaders = ['v2', 'v5', 'v2'].map((name, at) => ({
      ...kill!,
      fromMs: 1_000 * at,
      nodes: [name],
      text: `kill ${name}`,
    }))
    const html = reportPage({ ...report, faults: [...leaders, isolate!] })
    const cells = ['>v2, v5, v2<', '>kill v2, kill v5, kill v2<', '>68 ms of 2.00 s allowed<']
    expect(cells.filter(cell => !html.includes(cell))).toEqual([])
  })

  test('headlines the recovery from a parting apart from the one after the fault phase', () => {
    expect(page).toContain('<dt>Verdict after links healed</dt><dd>68 ms<')
    expect(page).toContain(`<dt>Verdict after the fault phase</dt><dd>${timeText(report.recovery!.ms!)}<`)
    expect(reportText(report, undefined)).toMatch(/after links healed +6[78].*\nafter the fault phase /)
  })

  test('names no address and holds no script', () => {
    expect(/<script|https?:\/\/|\ssrc=|url\(/.exec(page)).toBeNull()
    expect([...page.matchAll(/href="([^"]*)"/g)].map(([, target]) => target)).toEqual(['data:,'])
  })

  test('uses colours that are defined, each once for light and once for dark', () => {
    const defined = [...page.matchAll(/(--[a-z-]+):/g)].map(([, name]) => name)
    const used = new Set([...page.matchAll(/var\((--[a-z-]+)\)/g)].map(([, name]) => name))
    expect([...used].filter(name => defined.filter(other => other === name).length !== 2)).toEqual([])
  })

  test('is drawn of a report that was read back from its file, and of one that shows nothing', () => {
    expect(reportPage(JSON.parse(JSON.stringify(report)) as ExperimentReport) === page).toBe(true)
    const empty = reportPage(buildReport(plausibleManifest, { ...run, history: [] }, command))
    for (const html of [page, empty]) expect(/NaN|undefined|Infinity/.exec(html)).toBeNull()
    expect(empty.includes('nothing in this run put it to the test')).toBe(true)
  })

  test.skipIf(!chromium)(`loads in Chromium without a word, and its text is there${chromiumNote}`, async () => {
    const loaded = await load(() => page)
    expect(loaded.console).toEqual([])
    expect(['</html>', 'What must hold', plausibleManifest.title].filter(text => !loaded.dom.includes(text))).toEqual(
      [],
    )
    expect(loaded.dom.match(/<svg/g)).toHaveLength(14)
  })

  test.skipIf(!chromium)(`prints no label over another, and none beside its chart${chromiumNote}`, async () => {
    const faults = [
      { ...report.faults[0]!, action: 'killAtBoundary', fromMs: 200, toMs: 19_500 },
      ...report.faults.slice(1),
    ]
    const phases = [
      { phase: 'warmUp', atMs: 0 },
      { phase: 'healed', atMs: 17_400 },
      { phase: 'settled', atMs: 19_000 },
    ]
    const browser = await Browser.open()
    onTestFinished(() => browser.close())
    await browser.goto('about:blank')
    await browser.read(`document.write(${JSON.stringify(reportPage({ ...report, faults, phases }))})`)
    const clashes = await browser.read(`[...document.querySelectorAll('svg.chart')].flatMap(chart => {
      chart.style.cssText = 'display: block; width: ' + chart.viewBox.baseVal.width + 'px'
      const frame = chart.getBoundingClientRect()
      const labels = [...chart.querySelectorAll('text')].map(text => [text.textContent, text.getBoundingClientRect()])
      const meet = (a, b) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 3 && b.top < a.bottom - 3
      return labels.flatMap(([text, box], at) => [
        ...(box.left < frame.left - 8 || box.right > frame.right + 8 ? [text] : []),
        ...labels.slice(0, at).filter(([, other]) => meet(box, other)).map(([other]) => text + ' on ' + other),
      ])
    })`)
    expect(clashes).toEqual([])
  })

  test.skipIf(!chromium)(`lets no text of a report act in Chromium${chromiumNote}`, async () => {
    const hostile = await load(address => reportPage(hostileReport(address)))
    expect(hostile).toMatchObject({ console: [], requests: [] })
    expect(/<(img|script)/.exec(hostile.dom)).toBeNull()
    // As a control, the same attack must be detected on a page that does not escape it.
    const open = await load(address => `<p>${hostileReport(address).manifest.title}</p>`)
    expect(open.requests.toSorted()).toEqual(['/a.png', '/c.js'])
    expect(open.console).not.toEqual([])
  })
})

test('a time is rounded up to the full minute', () => {
  expect(timeText(179_700)).toBe('3 min 0 s')
})
