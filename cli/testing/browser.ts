// A headless Chromium for tests of pages, controlled over a pipe by the Chrome DevTools Protocol.
import { type ChildProcess, spawn } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import type { Readable, Writable } from 'node:stream'
import { eventually } from '../../node/testing/waiting.ts'

/** Path of Chromium; undefined if it is not installed. */
export const chromium: string | undefined = [
  process.env.MUPIB_CHROMIUM,
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
].find(file => file !== undefined && fs.existsSync(file))

/** Added to the names of tests that are skipped without Chromium. */
export const chromiumNote: string = chromium ? '' : ' (no Chromium here: set MUPIB_CHROMIUM)'

/** What every headless run needs; nothing but loopback is reached. */
export const chromiumFlags: readonly string[] = [
  '--headless',
  // without it, Chromium does not start as root
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost',
]

type Json = Record<string, unknown>

interface Message {
  readonly id?: number
  readonly method?: string
  readonly params?: Json
  readonly result?: Json
  readonly error?: { readonly message: string }
}

/** One process of Chromium, with a profile of its own. */
class Chromium {
  readonly complaints: string[] = []
  readonly requests: string[] = []
  readonly #process: ChildProcess
  readonly #folder: string
  readonly #waiting = new Map<number, { resolve(result: Json): void; reject(error: Error): void }>()
  #sent = 0

  constructor(preferences: Json) {
    this.#folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-browser-'))
    fs.mkdirSync(path.join(this.#folder, 'Default'))
    fs.writeFileSync(path.join(this.#folder, 'Default/Preferences'), JSON.stringify(preferences))
    this.#process = spawn(chromium!, ['--remote-debugging-pipe', ...chromiumFlags, `--user-data-dir=${this.#folder}`], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    })
    let rest = ''
    const output = this.#process.stdio[4] as Readable
    output.setEncoding('utf8').on('data', (text: string) => {
      const messages = (rest + text).split('\0')
      rest = messages.pop()!
      for (const message of messages) this.#hear(JSON.parse(message) as Message)
    })
  }

  async close(): Promise<void> {
    const ended = new Promise(resolve => this.#process.once('exit', resolve))
    // if Chromium were killed, its helpers would still write into the folder
    await this.call('Browser.close')
    await ended
    fs.rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 })
  }

  call(method: string, params: Json = {}, sessionId?: unknown): Promise<Json> {
    const id = ++this.#sent
    const input = this.#process.stdio[3] as Writable
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject })
      input.write(`${JSON.stringify({ id, method, params, sessionId })}\0`)
    })
  }

  #hear({ id, method, params = {}, result = {}, error }: Message): void {
    if (id !== undefined) {
      const waiting = this.#waiting.get(id)
      this.#waiting.delete(id)
      if (error) waiting?.reject(new Error(error.message))
      else waiting?.resolve(result)
    }
    if (method === 'Network.requestWillBeSent') this.requests.push((params.request as { url: string }).url)
    if (method === 'Runtime.exceptionThrown') this.complaints.push(JSON.stringify(params.exceptionDetails))
    if (method === 'Runtime.consoleAPICalled') this.complaints.push(JSON.stringify(params.args))
    if (method === 'Log.entryAdded') this.complaints.push((params.entry as { text: string }).text)
  }
}

/** One tab, with the requests and complaints of all tabs of its browser. */
export class Browser {
  /** Errors and warnings from the console, scripts and the content policy. */
  readonly complaints: string[]
  /** Requested addresses. */
  readonly requests: string[]
  readonly #chromium: Chromium
  readonly #targetId: unknown
  readonly #session: unknown

  private constructor(chromium: Chromium, targetId: unknown, session: unknown) {
    this.#chromium = chromium
    this.#targetId = targetId
    this.#session = session
    this.complaints = chromium.complaints
    this.requests = chromium.requests
  }

  /** `preferences` are what a person chooses in the browser's settings, in the form of a profile's file `Preferences`. */
  static open(width = 1_280, preferences: Json = {}): Promise<Browser> {
    return Browser.#openTab(new Chromium(preferences), width)
  }

  /** Opens another tab in a window of its own, so that both are visible. */
  openTab(width = 1_280): Promise<Browser> {
    return Browser.#openTab(this.#chromium, width, { newWindow: true })
  }

  static async #openTab(chromium: Chromium, width: number, options: Json = {}): Promise<Browser> {
    const { targetId } = await chromium.call('Target.createTarget', { url: 'about:blank', ...options })
    const { sessionId } = await chromium.call('Target.attachToTarget', { targetId, flatten: true })
    const tab = new Browser(chromium, targetId, sessionId)
    for (const domain of ['Page', 'Runtime', 'Network', 'Log']) await tab.call(`${domain}.enable`)
    await tab.call('Emulation.setDeviceMetricsOverride', { width, height: 900, deviceScaleFactor: 1, mobile: false })
    return tab
  }

  async closeTab(): Promise<void> {
    await this.#chromium.call('Target.closeTarget', { targetId: this.#targetId })
  }

  /** Ends the browser with all its tabs. */
  close(): Promise<void> {
    return this.#chromium.close()
  }

  async goto(url: string): Promise<void> {
    // an address that differs only after # would not be loaded again
    await this.call('Page.navigate', { url: 'about:blank' })
    await this.call('Page.navigate', { url })
  }

  /** Returns an expression's value in the page, after awaiting it. */
  async read<T>(expression: string): Promise<T> {
    const asked = { expression, awaitPromise: true, returnByValue: true, userGesture: true }
    const { result, exceptionDetails } = await this.call('Runtime.evaluate', asked)
    if (exceptionDetails) throw new Error(`${expression}: ${JSON.stringify(exceptionDetails)}`)
    return (result as { value: T }).value
  }

  /** Runs a script that leaves or reloads the page. The caller then waits for what the next page shows. */
  async leaveBy(script: string): Promise<void> {
    await this.read(script).catch((error: Error) => {
      // If the next page arrives before the script's result, Chromium drops that result and reports this.
      if (error.message !== 'Inspected target navigated or closed') throw error
    })
  }

  /**
   * Resolves when an expression is true in the page, with the milliseconds since the page began to load. Throws after
   * `limitMs`.
   */
  until(expression: string, limitMs?: number): Promise<number> {
    return this.readWhenSet(`(${expression}) && performance.now()`, limitMs)
  }

  /** Returns an expression's first truthy value. A `read` after `until` might meet another page, or none. */
  async readWhenSet<T>(expression: string, limitMs = 30_000): Promise<T> {
    try {
      // While one page replaces another, `read` throws, and is repeated too.
      return await eventually(async () => (await this.read<T>(expression)) || Promise.reject(), limitMs, 10)
    } catch (cause) {
      const shown = await this.read<string>('document.body.innerText')
      const complaints = [...new Set(this.complaints)].join('; ')
      throw new Error(`not within ${limitMs} ms: ${expression}; the page says: ${shown}; ${complaints}`, { cause })
    }
  }

  /** Sends this tab a command of the DevTools Protocol. */
  call(method: string, params: Json = {}): Promise<Json> {
    return this.#chromium.call(method, params, this.#session)
  }
}
