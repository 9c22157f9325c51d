// A person at one tab of Chromium, and what can go wrong with that person's browser.
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Browser } from '../../../cli/testing/browser.ts'
import { formatKey } from '../../../node/platform/storage/format.ts'
import { toLatin1 } from '../../../proto/bytes.ts'

export class Reader {
  readonly tab: Browser

  constructor(tab: Browser) {
    this.tab = tab
  }

  /** Waits for a text, and returns all that the page says. */
  sees(text: string): Promise<string> {
    return this.tab.readWhenSet(`document.body.innerText.includes(${JSON.stringify(text)}) && document.body.innerText`)
  }

  /** Waits until the wallet's own page has asked bank and auditor, and returns all that it says. */
  seesWallet(): Promise<string> {
    return this.tab.readWhenSet('document.querySelector("[aria-busy=false]") && document.body.innerText')
  }

  /** Clicks with the pointer on the control whose text begins like this, once it takes clicks. */
  async clicks(text: string): Promise<void> {
    const control = `[...document.querySelectorAll('a, button:enabled, label, summary')].find(each =>
      each.innerText.startsWith(${JSON.stringify(text)}) && each.ariaDisabled !== 'true')`
    const place = await this.tab.readWhenSet<object>(`document.readyState === 'complete' && (control => {
      if (!control) return
      control.scrollIntoView({ block: 'center' })
      const [{ x, y, width, height }] = control.getClientRects()
      return { x: x + width / 2, y: y + height / 2 }
    })(${control})`)
    for (const type of ['mousePressed', 'mouseReleased'])
      await this.tab.call('Input.dispatchMouseEvent', { type, ...place, button: 'left', clickCount: 1 })
  }

  async presses(key: 'Tab' | 'Enter' | ' '): Promise<void> {
    const [windowsVirtualKeyCode, text] = { Tab: [9], Enter: [13, '\r'], ' ': [32, ' '] }[key]
    await this.tab.call('Input.dispatchKeyEvent', { type: 'keyDown', key, windowsVirtualKeyCode, text })
    await this.tab.call('Input.dispatchKeyEvent', { type: 'keyUp', key, windowsVirtualKeyCode })
  }

  /** Opens a page that has a price, and follows its link to the wallet. */
  async follows(url: string): Promise<void> {
    await this.tab.goto(url)
    await this.sees('Payment required')
    await this.clicks('Pay ')
  }

  /** Waits for the wallet's question, and returns it. */
  isAsked(): Promise<string> {
    return this.sees('Open for')
  }

  async confirms(): Promise<void> {
    await this.isAsked()
    await this.clicks('Pay 0')
  }

  /** Waits until an article is shown at this address, with its picture. */
  async reads(url: string): Promise<void> {
    await this.tab.until(
      `location.href === ${JSON.stringify(url)} && document.querySelector('article img')?.naturalWidth`,
    )
  }

  /** Runs a script before each page that this tab loads. */
  async has(source: string): Promise<void> {
    await this.tab.call('Page.addScriptToEvaluateOnNewDocument', { source })
  }

  /** Returns whether the page fits its window, in light and dark. Saves pictures in MUPIB_PICTURES, if that is set. */
  async fits(name: string): Promise<boolean> {
    const folder = process.env.MUPIB_PICTURES
    for (const value of folder ? ['dark', 'light'] : []) {
      await this.tab.call('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-color-scheme', value }] })
      const { data } = await this.tab.call('Page.captureScreenshot', { captureBeyondViewport: true })
      mkdirSync(folder!, { recursive: true })
      writeFileSync(join(folder!, `${name}-${value}.png`), Buffer.from(String(data), 'base64'))
    }
    return this.tab.read('document.documentElement.scrollWidth <= innerWidth')
  }

  /** At the wallet's page: passes one of its records through a function, and returns it unless it has bigints. */
  inRecord(key: 'identity' | 'allowances' | 'clockOffsetMs', change: string): Promise<unknown> {
    return this.tab.read(`(async () => {
      const done = request => new Promise(resolve => { request.onsuccess = () => resolve(request.result) })
      const { name } = (await indexedDB.databases()).find(({ name }) => name.startsWith('mupib'))
      const disk = await done(indexedDB.open(name))
      const records = disk.transaction('records', 'readwrite').objectStore('records')
      const record = (${change})(await done(records.get('${key}')))
      await done(records.put(record, '${key}'))
      disk.close()
      return ${key === 'allowances' ? 'undefined' : 'record'}
    })()`)
  }

  /** At the wallet's page: returns its store's format, and replaces that if another is given. */
  format(replacement?: number): Promise<number | undefined> {
    return this.tab.read(`(async () => {
      const done = request => new Promise(resolve => { request.onsuccess = () => resolve(request.result) })
      const { name } = (await indexedDB.databases()).find(({ name }) => name.startsWith('mupib'))
      const disk = await done(indexedDB.open(name))
      const rows = disk.transaction('rows', 'readwrite').objectStore('rows')
      const key = ${JSON.stringify(toLatin1(formatKey))}
      const format = await done(rows.get(key))
      if (${replacement}) await done(rows.put(Uint8Array.of(${replacement}), key))
      disk.close()
      return format?.[0]
    })()`)
  }

  /** At the wallet's page: copies its database to another, or back. */
  async copiesStore(direction: 'aside' | 'back'): Promise<void> {
    await this.tab.read(`(async () => {
      const done = request => new Promise(resolve => { request.onsuccess = () => resolve(request.result) })
      const { name } = (await indexedDB.databases()).find(({ name }) => name.startsWith('mupib'))
      const tables = ['rows', 'records']
      const open = name => done(Object.assign(indexedDB.open(name), {
        onupgradeneeded: ({ target }) => tables.forEach(table => target.result.createObjectStore(table)),
      }))
      await navigator.locks.request(name, async () => {
        const [from, to] = await Promise.all([name, 'copy']${direction === 'back' ? '.reverse()' : ''}.map(open))
        for (const table of tables) {
          const source = from.transaction(table).objectStore(table)
          const [keys, values] = await Promise.all([source.getAllKeys(), source.getAll()].map(done))
          const writing = to.transaction(table, 'readwrite')
          writing.objectStore(table).clear()
          keys.forEach((key, at) => writing.objectStore(table).put(values[at], key))
          await new Promise(resolve => { writing.oncomplete = resolve })
        }
        from.close()
        to.close()
      })
    })()`)
  }
}

/** Returns a script that moves the device's clock. */
export const clockAhead = (ms: number): string => `{
  const RealDate = Date
  Date = class extends RealDate {
    constructor(...given) { super(...(given.length > 0 ? given : [Date.now()])) }
    static now() { return RealDate.now() + ${ms} }
  }
  Object.defineProperty(performance, 'timeOrigin', { value: performance.timeOrigin + ${ms} })
}`

/** Returns a script with which the page stands still before or after a kind of request, and sets `isStuck`. */
export const stuckAt = (moment: 'before' | 'after', kind: 'withdrawals' | 'returns' | 'payment'): string => `{
  const send = fetch
  fetch = async (url, init) => {
    const kind = new Headers(init.headers).has('payment-signature') ? 'payment' : init.method === 'POST' && String(url).split('/').pop()
    if (kind !== '${kind}') return send(url, init)
    if (${moment === 'after'}) await send(url, init)
    window.isStuck = true
    return new Promise(() => {})
  }
}`

/**
 * Returns a script that logs what a page says whenever that changes, as `said NAME MILLISECONDS TEXT`. Unlike a question
 * to the page, that also works while the browser waits for the next one. A stalled machine adds no time.
 */
export const loggingAs = (name: string): string => `{
  let [ticks, said] = [0, '']
  addEventListener('click', () => { ticks = 0 }, true)
  setInterval(() => {
    const text = document.body?.innerText
    ticks += 1
    if (text !== said) console.log('said ${name} ' + 100 * ticks + ' ' + text)
    said = text
  }, 100)
}`

/** A script that gives the page `skipTime(ms)`, which advances its monotonic clock, and runs the timers that are then due. */
export const withSkipTime: string = `{
  const [now, set, clear] = [performance.now.bind(performance), setTimeout, clearTimeout]
  const timers = new Map()
  let skipped = 0
  performance.now = () => now() + skipped
  clearTimeout = id => { timers.delete(Number(id)); clear(id) }
  setTimeout = (run, ms = 0) => {
    const fire = () => { clearTimeout(id); run() }
    const id = set(fire, ms)
    timers.set(id, { at: performance.now() + ms, fire })
    return id
  }
  window.skipTime = ms => {
    skipped += ms
    for (const { at, fire } of timers.values()) if (at <= performance.now()) fire()
  }
}`
