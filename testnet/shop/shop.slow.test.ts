import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import Fastify from 'fastify'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { createAuthority } from '../../cli/authority/create.ts'
import { Browser, chromium, chromiumNote } from '../../cli/testing/browser.ts'
import { mupib } from '../../cli/testing/programs.ts'
import { createVendor } from '../../cli/till/create.ts'
import { openTill } from '../../node/extensions/paywall/seller/open-till.ts'
import { paywall } from '../../node/extensions/paywall/seller/paywall.ts'
import { readCertificateFile } from '../../node/party/party-home.ts'
import { allowWalletPagesAtStandby } from '../../node/platform/http/cors.ts'
import { standbyHeader } from '../../node/platform/http/failover.ts'
import { newestFormat } from '../../node/platform/storage/format.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { parseCertificate } from '../../proto/certificates.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import { blocksAt, openNetworkClient } from '../load/network-client.ts'
import { charterAuthority } from '../network/ceremony.ts'
import { upNetwork } from '../network/network.ts'
import { listProcesses } from '../network/process-table.ts'
import { openShop, shopNetwork } from './shop.ts'
import { clockAhead, Reader, stuckAt } from './testing/reader.ts'
import { playMoney, serverOf } from './wallet-host.ts'

const soon = check => eventually(check, 30_000, 200)
const phone = 360
const paymentMs = 12_000

describe.skipIf(!chromium)(`a person in a browser${chromiumNote}`, { timeout: 120_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'mupib-shop-test-'))
  const ends = [() => rmSync(folder, { recursive: true, force: true })]
  const sales = []
  let files, shop, services, otherTill, browser, reader, honest

  function page({ url }, response) {
    if (url.endsWith('.svg'))
      return response
        .writeHead(200, { 'content-type': 'image/svg+xml' })
        .end('<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>')
    if (url.endsWith('/moved')) return response.writeHead(302, { location: `${url}/here` }).end()
    const location = { '/b/guide': '/b/guide/', '/b/old': '/b/new', '/b/members': '/login' }[url]
    if (location) return response.writeHead(301, { location }).end()
    response.writeHead(url.endsWith('/missing') ? 404 : 200, { 'content-type': 'text/html' })
    response.end(
      `<article><img src="${url.startsWith('/b/') ? '' : url}/a.svg"></article>${url.endsWith('/long') ? ' '.repeat(2 ** 21) : ''}`,
    )
  }

  function selling(price, { till = shop.till, passSeconds = 3_600, wallet = shop.wallet, timeoutSeconds } = {}) {
    const wall = paywall(
      till,
      { 'GET /a/:id/*': { price, passSeconds }, 'GET /b/*': { price, passSeconds } },
      { wallet, timeoutSeconds },
    )
    return (request, response) => wall(request, response, () => page(request, response))
  }

  /** Returns the origin of a new site. */
  async function serve(listener) {
    const server = createServer(listener).listen(0, '127.0.0.1')
    ends.push(() => server.close().closeAllConnections())
    await once(server, 'listening')
    return `http://localhost:${server.address().port}`
  }

  async function newTab(script = '') {
    const other = new Reader(await browser.openTab(phone))
    await other.has(script)
    onTestFinished(() => other.tab.closeTab().catch(() => {}))
    return other
  }

  async function buy(url, who = reader) {
    await who.follows(url)
    await who.confirms()
    await who.reads(url)
  }

  async function allow(url) {
    await reader.follows(url)
    await reader.clicks('Pay this site without asking')
    await reader.confirms()
    await reader.reads(url)
  }

  /** Returns the prices of the sales at a path. */
  const sold = path => sales.filter(({ item }) => item.split(' ')[1] === path).map(({ price }) => price)
  const linkTo = url => `${shop.wallet}#pay=${encodeURIComponent(url)}&cookies=kept`
  const cents = (text, name) => Number(new RegExp(`${name}\\s+([\\d.]+) EUR`).exec(text)[1].replace('.', ''))

  async function home() {
    await reader.tab.goto(shop.wallet)
    return reader.seesWallet()
  }

  /** Opens the wallet, and waits until it has the tokens back that were pledged to a page that was not charged. */
  async function settledHome() {
    await home()
    await browser.until('!document.body.innerText.includes("Being checked")', 60_000)
    return reader.seesWallet()
  }

  async function emptyWallet() {
    if (cents(await settledHome(), 'In this browser') === 0) return
    await reader.clicks('Move ')
    await reader.tab.until('/In this browser\\s+0.00 EUR/.test(document.body.innerText)')
    expect(await browser.read('document.activeElement.innerText')).toBe('The money is back in your account.')
  }

  async function emptyQueue() {
    const { auditor } = openNetworkClient(files)
    await auditor('POST', '/flush', {})
    await soon(async () => expect((await blocksAt(auditor)).every(({ state }) => state === 'decided')).toBe(true))
  }

  beforeAll(async () => {
    const options = { ...shopNetwork, validators: 1, paymentMs, iban: 'DE89370400440532013000' }
    const network = await upNetwork(join(folder, 'net'), options, () => {})
    ends.push(() => network.stop())
    files = network.files
    services = JSON.parse(readFileSync(files.servicesFile, 'utf8'))
    shop = await openShop(files)
    ends.push(shop.close)
    otherTill = await openTill((await createVendor({ dir: files.dir, json: true, progress() {} }, 'other')).folder)
    ends.push(() => otherTill.close())
    for (const till of [shop.till, otherTill]) till.on('sale', sale => sales.push(sale))
    honest = await serve(selling(2))
    browser = await Browser.open(phone)
    ends.push(() => browser.close())
    reader = new Reader(browser)
  }, 180_000)

  afterAll(async () => {
    for (const end of ends.reverse()) await end()
  })

  it('gets a wallet, buys an article by keyboard, and reads it, at the width of a phone', async () => {
    const url = `${shop.site}articles/two-cents`
    await browser.goto(shop.site)
    await reader.sees('Where your two cents went')
    expect(await reader.fits('site')).toBe(true)
    await reader.clicks('Where your two cents went')
    await reader.sees('Payment required')
    expect(await reader.fits('402')).toBe(true)
    await reader.presses('Tab')
    await reader.presses('Enter')
    await reader.sees('Get a wallet with play money')
    await browser.until('document.activeElement.tagName === "H1"')
    expect(await reader.fits('welcome')).toBe(true)
    await reader.presses('Tab')
    await reader.presses('Enter')
    expect(await reader.isAsked()).toMatch(
      new RegExp(`Pay ${new URL(url).host}\\?\\s+0.02 EUR\\s+Seller\\s+daily-cent`),
    )
    await browser.until('document.querySelector("button").ariaDisabled === "false"')
    expect(await reader.fits('question')).toBe(true)
    for (const key of ['Tab', ' ', 'Tab', 'Enter']) await reader.presses(key)
    await reader.reads(url)
    expect(await reader.fits('article')).toBe(true)
    expect(sold('/articles/two-cents')).toEqual([2])
    // Whoever reads the site's log finds only a ticket, which is used up.
    const logged = browser.requests.find(each => each.includes('?mupib-'))
    expect((await fetch(logged, { redirect: 'manual' })).headers.has('set-cookie')).toBe(false)
    const known = [shop.site, shop.wallet, services.bank, services.auditor].map(each => new URL(each).origin)
    const asked = browser.requests.filter(each => each.startsWith('http')).map(each => new URL(each).origin)
    expect([...new Set(asked)].sort()).toEqual(known.sort())
    expect(browser.complaints.filter(text => !text.includes('402'))).toEqual([])
  })

  it('is told that its account is frozen, and not why', async () => {
    const bank = async (...args) => JSON.parse((await mupib('bank', ...args, '--dir', files.dir)).output)
    const { name } = (await bank('accounts')).find(({ role }) => role === 'user')
    const other = await newTab()
    await bank('freeze', name, '--reason', 'case 17')
    await other.tab.goto(shop.wallet)
    expect(await other.sees('Your bank has frozen your account')).not.toContain('case 17')
    expect(await other.fits('frozen')).toBe(true)
    await bank('unfreeze', name, '--reason', 'cleared')
  })

  it('pays nothing for a reload, the back button or a lost cookie', async () => {
    const url = `${shop.site}articles/two-cents`
    await browser.leaveBy('history.back()')
    await browser.until(`location.href === '${shop.site}'`)
    for (const step of ['history.forward()', 'location.reload()']) {
      await browser.leaveBy(`window.isOld = true; ${step}`)
      await browser.until('!window.isOld')
      await reader.reads(url)
    }
    await browser.call('Network.clearBrowserCookies')
    await reader.follows(`${url}?from=mail#end`)
    await reader.reads(`${url}?from=mail#end`)
    expect(sold('/articles/two-cents')).toEqual([2])
  })

  it('has a store that is stamped at a write and not at a read, and refuses one of a later format', async () => {
    await home()
    expect(await reader.format(newestFormat + 1)).toBe(newestFormat)
    await browser.goto(shop.wallet)
    await reader.sees('This page is older than your wallet')
    expect(await reader.format(newestFormat - 1)).toBe(newestFormat + 1)
    await home()
    expect(await reader.format()).toBe(newestFormat - 1)
  })

  it('is not asked for a small price at an allowed site, but for a higher one, and once it is removed', async () => {
    await reader.follows(`${shop.site}articles/no-questions`)
    await reader.reads(`${shop.site}articles/no-questions`)
    await reader.follows(`${shop.site}articles/spent-twice`)
    expect(await reader.isAsked()).toContain('costs more than you have allowed')
    await reader.clicks('Cancel')
    await browser.until(`location.href === '${shop.site}'`)
    await buy(`${shop.site}articles/spent-twice`)
    const text = await home()
    expect(text).toMatch(/daily-cent: up to 0.02 EUR a page; asks above 0.50 EUR a day.* asking: 0.19 EUR/)
    expect(await browser.read('document.querySelector("li a").href')).toBe(`${shop.site}articles/spent-twice`)
    expect([cents(text, 'In your account'), cents(text, 'In this browser')]).toEqual([1_900, 81])
    expect(await reader.fits('home')).toBe(true)
    const line = { latency: 0, downloadThroughput: -1, uploadThroughput: -1 }
    await browser.call('Network.emulateNetworkConditions', { ...line, offline: true })
    onTestFinished(() => browser.call('Network.emulateNetworkConditions', { ...line, offline: false }))
    await reader.clicks('Remove')
    expect(await reader.sees('None. You can allow')).toContain('has to ask again')
  })

  it("reaches the daily limit with the shop's own articles", async () => {
    await allow(`${shop.site}articles/daily-limit`)
    await reader.follows(`${shop.site}articles/site-down`)
    expect(await reader.isAsked()).toContain("exceed the site's daily limit")
  })

  it('pays once for a redirect and for a long page, and nothing for a missing one', async () => {
    await reader.follows(`${honest}/a/moved`)
    await reader.confirms()
    await reader.reads(`${honest}/a/moved/here`)
    await buy(`${honest}/a/long`)
    await reader.follows(`${honest}/a/missing`)
    await reader.confirms()
    expect(await reader.sees('This page does not exist')).toMatch(/Open your wallet\s+Back to localhost/)
    expect(await reader.fits('problem')).toBe(true)
    expect(['moved', 'long', 'missing'].map(id => sold(`/a/${id}`))).toEqual([[2], [2], []])
    await reader.clicks('Try again')
    expect(await reader.isAsked()).toContain('Your last attempt has failed')
    await reader.follows(`${honest}/a/größe\u202e/é`)
    expect(await reader.isAsked()).toContain('/a/größe%E2%80%AE/é')
  })

  it('pays once for a page that a redirect leads to, and nothing for the redirect', async () => {
    await reader.follows(`${honest}/b/guide`)
    await reader.confirms()
    await reader.reads(`${honest}/b/guide/`)
    await browser.call('Network.clearBrowserCookies')
    await reader.follows(`${honest}/b/guide/`)
    await reader.reads(`${honest}/b/guide/`)
    await reader.follows(`${honest}/b/old`)
    await reader.confirms()
    expect(await reader.sees('only leads to this page')).toMatch(/Page\s+\/b\/new/)
    expect(await reader.fits('moved')).toBe(true)
    await reader.confirms()
    await reader.reads(`${honest}/b/new`)
    await reader.follows(`${honest}/b/members`)
    await reader.confirms()
    await reader.sees('perhaps to a login')
    expect(['guide', 'guide/', 'old', 'new', 'members'].map(id => sold(`/b/${id}`))).toEqual([[2], [], [], [2], []])
  })

  it('loses a page whose sale is refunded', async () => {
    const url = `${await serve(selling(2, { till: otherTill }))}/a/refunded`
    await buy(url)
    await mupib('bank', 'deposit', 'other', '2', '--dir', files.dir)
    await otherTill.refund(sales.at(-1).payment)
    await reader.follows(url)
    expect(await reader.isAsked()).toContain('The seller has refunded this page')
  })

  it('buys a page of another server through `vendor paywall`', async () => {
    await createVendor({ dir: files.dir, json: true, progress() {} }, 'proxied')
    const route = 'GET /a/:id/*'
    const flags = {
      dir: files.dir,
      vendor: 'proxied',
      upstream: await serve(page),
      port: 0,
      price: `${route}=3`,
      pass: `${route}=60`,
      wallet: shop.wallet,
    }
    const words = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, String(value)])
    const proxy = spawn(process.execPath, ['cli/mupib.js', 'vendor', 'paywall', ...words])
    onTestFinished(() => proxy.kill() && once(proxy, 'exit'))
    let said = ''
    proxy.stderr.on('data', text => {
      said += text
    })
    const [, origin] = await soon(() => /answers at (\S+)/.exec(said) ?? expect.fail(said))
    await buy(`${origin}/a/proxied`)
    sales.push(JSON.parse((await once(proxy.stdout, 'data')).toString()))
    expect(sold('/a/proxied')).toEqual([3])
  })

  it('buys a page without reading its history', async () => {
    // The keys lie among the entries, the sums of spending and the idempotency keys.
    const other = await newTab(`
      const { getAllKeys } = IDBObjectStore.prototype
      IDBObjectStore.prototype.getAllKeys = function (span) {
        if (this.name === 'rows' && ['\x62unread', '\x69unread', '\x6aunread'].some(key => span?.includes(key) ?? true))
          throw new Error('the page reads its whole history')
        return getAllKeys.call(this, span)
      }`)
    await buy(`${honest}/a/unread/1`, other)
  })

  it('takes turns between two tabs, and pays once for a page that both buy (U21)', async () => {
    const readers = [reader, await newTab()]
    for (const ids of [
      ['left', 'right'],
      ['both', 'both'],
    ]) {
      const urls = ids.map(id => `${honest}/a/${id}`)
      for (const [at, each] of readers.entries()) await each.follows(urls[at]).then(() => each.isAsked())
      await Promise.all(readers.map((each, at) => each.confirms().then(() => each.reads(urls[at]))))
    }
    expect(['left', 'right', 'both'].map(id => sold(`/a/${id}`))).toEqual([[2], [2], [2]])
  })

  it.for(['before withdrawals', 'after withdrawals', 'before payment', 'after payment'])(
    'pays once if the tab is closed %s',
    async step => {
      const url = `${honest}/a/${step.replace(' ', '-')}`
      if (step.endsWith('withdrawals')) await emptyWallet()
      const doomed = await newTab(stuckAt(...step.split(' ')))
      await doomed.follows(url)
      await doomed.confirms()
      await doomed.tab.until('window.isStuck')
      await doomed.tab.closeTab()
      await reader.follows(url)
      // A payment that was signed is finished without another click.
      if (step.endsWith('withdrawals')) await reader.confirms()
      await reader.reads(url)
      expect(sold(new URL(url).pathname)).toEqual([2])
    },
  )

  it('does not blame the server for a payment that arrives with too little time left', async () => {
    const [asking, taking] = [4, paymentMs / 1_000].map(timeoutSeconds => selling(2, { timeoutSeconds }))
    const site = await serve((request, response) =>
      (request.headers['payment-signature'] ? taking : asking)(request, response),
    )
    await reader.follows(`${site}/a/too-late`)
    await reader.confirms()
    await reader.sees('has reached the site too late')
  })

  it.for(['before', 'after'])('gets its money if the tab is closed %s a return', async moment => {
    // Tokens that come back from an earlier test could pay the price exactly, and leave nothing to return.
    await emptyWallet()
    const doomed = await newTab(stuckAt(moment, 'returns'))
    await buy(`${honest}/a/${moment}-return`)
    await doomed.tab.goto(shop.wallet)
    await doomed.clicks('Move ')
    await doomed.tab.until('window.isStuck')
    await doomed.tab.closeTab()
    expect(cents(await home(), 'In this browser')).toBe(0)
  })

  it.for([600_000, -600_000])('pays with a clock that is %i ms ahead', async ms => {
    const wrong = await newTab(clockAhead(ms))
    await buy(`${honest}/a/clock${ms}`, wrong)
    expect((await wrong.tab.read('Date.now()')) - Date.now()).toBeCloseTo(ms, -5)
    expect(sold(`/a/clock${ms}`)).toEqual([2])
  })

  it('is asked again at an allowed site after three days without a click, and for a page whose pass has ended', async () => {
    let listener = selling(2)
    const site = await serve((...given) => listener(...given))
    await allow(`${site}/a/first`)
    listener = selling(2, { passSeconds: 1 })
    await soon(async () => {
      await browser.goto(`${site}/a/first`)
      await browser.until('document.querySelector("h1, article")')
      expect(await browser.read('document.title')).toBe('Payment required')
    })
    await reader.clicks('Pay ')
    expect(await reader.isAsked()).toContain('You have bought this page before')
    await reader.inRecord(
      'allowances',
      'all => all.map(each => ({ ...each, confirmedAt: each.confirmedAt - 3 * 86_400_000 }))',
    )
    await reader.follows(`${site}/a/second`)
    await reader.isAsked()
    expect([sold('/a/first'), sold('/a/second')]).toEqual([[2], []])
  })

  it('does not let one service set its clock', async () => {
    const withoutBank = `{ const send = fetch; fetch = (url, init) => send(String(url).replace('${services.bank}/time', '${services.bank}/none'), init) }`
    const wrong = await newTab(clockAhead(1_800_000) + withoutBank)
    await wrong.follows(`${honest}/a/one-witness`)
    await wrong.sees('Your bank does not answer')
    expect(await wrong.tab.read('document.querySelector("details")?.textContent')).toContain('unreachable')
    // Nor in small steps, each of which is within the drift.
    await wrong.inRecord('clockOffsetMs', '() => -1_798_100')
    await wrong.clicks('Try again')
    await wrong.isAsked()
    expect(await wrong.inRecord('clockOffsetMs', 'same => same')).toBe(-1_798_100)
  })

  describe('at a hostile site', () => {
    it.for([
      ['price', () => selling(3)],
      ['vendor', () => selling(2, { till: otherTill })],
      ['duration', () => selling(2, { passSeconds: 1 })],
    ])('pays no other %s than was shown (U20)', async ([what, later]) => {
      let listener = selling(2)
      await reader.follows(`${await serve((...given) => listener(...given))}/a/${what}`)
      await reader.isAsked()
      listener = later()
      await reader.confirms()
      await reader.sees('The site has changed its offer')
      expect(sold(`/a/${what}`)).toEqual([])
    })

    it("pays not for another site's terms, and shows no text as markup", async () => {
      const markup = '<img src=x onerror=alert(1)>'
      const termsAt = async url => JSON.parse(atob((await fetch(url)).headers.get('payment-required')))
      const listener = selling(2)
      let terms
      const site = await serve((request, response) => {
        if (!terms) return listener(request, response)
        const cors = { 'access-control-allow-origin': '*', 'access-control-expose-headers': '*' }
        response.writeHead(402, { ...cors, 'payment-required': btoa(JSON.stringify(terms)) }).end(markup)
      })
      const [own, foreign] = await Promise.all([site, honest].map(origin => termsAt(`${origin}/a/1`)))
      terms = foreign
      await browser.goto(linkTo(`${site}/a/1`))
      await reader.sees('in a way that this wallet does not accept')
      terms = { ...own, accepts: [{ ...own.accepts[0], payTo: markup }] }
      await browser.goto(linkTo(`${site}/a/1`))
      await reader.sees('cannot prove who the seller is')
      await browser.goto(linkTo(`${honest}/a/1?${markup.repeat(9)}`))
      expect(await reader.isAsked()).toContain('%3Cimg')
      expect(await browser.read('document.images.length')).toBe(0)
      expect(await reader.fits('long-address')).toBe(true)
      await browser.goto(linkTo('javascript:alert(1)'))
      await reader.sees('This link does not lead to a page')
    })

    it('pays neither for a click that comes at once, nor for a link that is changed afterwards', async () => {
      let listener = selling(2)
      const site = await serve((...given) => listener(...given))
      await allow(`${site}/a/granted`)
      listener = selling(3)
      const hasty = await newTab(`new MutationObserver(() =>
        document.querySelector('button.main')?.click()).observe(document, { childList: true, subtree: true })`)
      await hasty.follows(`${site}/a/hasty`)
      await hasty.tab.until('document.querySelector("button")?.ariaDisabled === "false"')
      listener = selling(2)
      await hasty.tab.leaveBy(`location = '${linkTo(`${site}/a/swapped`)}'`)
      await hasty.tab.until('/swapped\\s+Open for/.test(document.body.innerText)')
      expect([sold('/a/hasty'), sold('/a/swapped')]).toEqual([[], []])
    })

    it('is not shown in a frame', async () => {
      // Under the wallet's host name, so that the frame stays in this tab's process, where the test can read it.
      const framing = await serve((_, response) =>
        response
          .writeHead(200, { 'content-type': 'text/html' })
          .end(`<iframe src="${linkTo(`${honest}/a/framed`)}"></iframe>`),
      )
      await browser.goto(framing.replace('localhost', '127.0.0.1'))
      await soon(async () => {
        const { frameTree } = await browser.call('Page.getFrameTree')
        const { executionContextId: contextId } = await browser.call('Page.createIsolatedWorld', {
          frameId: frameTree.childFrames[0].frame.id,
        })
        const { result } = await browser.call('Runtime.evaluate', {
          contextId,
          expression: 'document.querySelector("main").innerText',
        })
        expect(result.value).toBe('This wallet does not work inside another page.')
      })
    })

    it("loses no more than that site's budget to a loop, and nothing of another site's", async () => {
      const wall = paywall(shop.till, { 'GET /a/:id/*': { price: 20, passSeconds: 60 } }, { wallet: shop.wallet })
      let count = 0
      const onTo = (response, url) =>
        response.writeHead(200, { 'content-type': 'text/html' }).end(`<script>location = '${linkTo(url)}'</script>`)
      const site = await serve((request, response) => {
        if (request.url === '/theirs') return onTo(response, `${honest}/a/theirs`)
        wall(request, response, () => onTo(response, `${site}/a/loop/x`.replace('loop', `loop${count++}`)))
      })
      await allow(`${honest}/a/allowed`)
      await reader.follows(`${site}/a/loop`)
      await reader.clicks('Pay this site without asking')
      await reader.confirms()
      await browser.until('/loop3/.test(document.body.innerText) && document.querySelector("button")')
      expect(sales.filter(({ item }) => item.includes('/a/loop')).map(({ price }) => price)).toEqual([20, 20])
      await reader.sees('daily limit')
      await browser.goto(`${site}/theirs`)
      await reader.isAsked()
      await reader.follows(`${honest}/a/own-budget`)
      await reader.reads(`${honest}/a/own-budget`)
      expect(sold('/a/theirs')).toEqual([])
    })

    it('can read neither metrics nor an operator’s route', async () => {
      const canRead = url => browser.read(`fetch('${url}').then(() => true, () => false)`)
      const paths = ['/health', '/metrics', '/status', '/accounts']
      for (const service of [services.bank, services.auditor])
        expect(await Promise.all(paths.map(path => canRead(service + path)))).toEqual([true, false, false, false])
    })
  })

  it('recovers from a store that was rolled back, and buys a page again only after a click', async () => {
    // If these purchases filled the reader's queue, the bank would pay for their tokens, and none would stay in doubt.
    await emptyQueue()
    await home()
    await reader.copiesStore('aside')
    await reader.follows(`${honest}/a/forgotten`)
    await reader.reads(`${honest}/a/forgotten`)
    await home()
    await reader.copiesStore('back')
    await browser.call('Network.clearBrowserCookies')
    await reader.follows(`${honest}/a/forgotten`)
    expect(await reader.isAsked()).toContain('You might pay for this page twice')
    expect(await reader.fits('old-copy')).toBe(true)
    expect(sold('/a/forgotten')).toEqual([2])
    await reader.confirms()
    await reader.reads(`${honest}/a/forgotten`)
    await reader.follows(`${honest}/a/after-rollback`)
    await reader.isAsked()
    expect(await settledHome()).toMatch(/Probably spent\s+0.02 EUR\s+This browser has gone back.*no new charge/)
    expect(await reader.fits('probably-spent')).toBe(true)
  })

  it('has lost nothing and spent no token twice after all that', async () => {
    await emptyWallet()
    const kept = sales.filter(({ item }) => !item.includes('/refunded'))
    const spent = kept.reduce((sum, { price }) => sum + price, 0)
    expect(cents(await home(), 'In your account')).toBe(Number(playMoney) - spent)
    await emptyQueue()
    expect((await openNetworkClient(files).auditor('GET', '/trust')).map(({ gamma }) => gamma)).toEqual([0])
  })

  it('is told before paying that its cookies are blocked, and that it is offline', async () => {
    const other = await newTab()
    await other.tab.call('Emulation.setDocumentCookieDisabled', { disabled: true })
    await other.tab.goto(`${honest}/a/cookies`)
    expect(await other.sees("blocks this site's cookies")).not.toContain('Pay 0.02')
    expect(await other.fits('no-cookies')).toBe(true)
    await other.tab.call('Emulation.setDocumentCookieDisabled', { disabled: false })
    await other.clicks('try again')
    await other.clicks('Pay 0.02')
    await other.isAsked()
    const line = { offline: true, latency: 0, downloadThroughput: -1, uploadThroughput: -1 }
    await other.tab.call('Network.emulateNetworkConditions', line)
    await other.confirms()
    expect(await other.sees('You are offline')).not.toContain('The site does not answer')
    expect(sold('/a/cookies')).toEqual([])
  })

  it('gets a new wallet with one click if its data is cleared under an open question', async () => {
    expect(await home()).not.toContain('I have lost my wallet')
    await reader.follows(`${honest}/a/cleared`)
    await reader.isAsked()
    await browser.call('Storage.clearDataForOrigin', { origin: new URL(shop.wallet).origin, storageTypes: 'all' })
    await reader.confirms()
    await reader.clicks('Set up a wallet')
    await reader.clicks('Get a wallet with play money')
    await reader.clicks('Continue')
    await reader.confirms()
    await reader.reads(`${honest}/a/cleared`)
  })

  it('joins by bank transfer at the page of `user page`, past a standby, renews, and gets the account back', async () => {
    const standby = Fastify()
    allowWalletPagesAtStandby(standby)
    standby.setNotFoundHandler((_, reply) => reply.header(standbyHeader, 'yes').status(503).send({}))
    ends.push(() => standby.close())
    const [published, out] = [mkdtempSync(join(folder, 'published-')), join(folder, 'page')]
    const bank = [await standby.listen({ host: '127.0.0.1', port: 0 }), services.bank]
    writeFileSync(join(published, 'genesis.json'), readFileSync(files.genesisFile))
    writeFileSync(join(published, 'services.json'), JSON.stringify({ ...services, bank }))
    const run = async (...words) => {
      const { exitCode, output, errors } = await mupib(
        ...words,
        ...(words.includes('--dir') ? [] : ['--dir', files.dir]),
      )
      expect(exitCode, errors).toBe(0)
      return JSON.parse(output)
    }
    await run('user', 'page', '--out', out, '--top-up', '0.10EUR', '--dir', published)
    const host = serverOf(
      Object.fromEntries(readdirSync(out).map(name => [name, readFileSync(join(out, name), 'utf8')])),
    )
    ends.push(() => host.close())
    const wallet = await host.listen({ host: '127.0.0.1', port: 0 })
    const url = `${await serve(selling(2, { wallet }))}/a/joined`
    const referenceShown = async () =>
      /Reference\s+(RF[\w ]+)/.exec(await reader.sees('DE89 3704 0044 0532 0130 00'))[1]

    await reader.follows(url)
    await reader.clicks('Open an account')
    const reference = await referenceShown()
    expect(await browser.read('document.querySelector(".qr path").getTotalLength()')).toBeGreaterThan(1_000)
    expect(await reader.fits('transfer')).toBe(true)
    const [batch, certificates] = ['batch.json', 'certificates.json'].map(name => join(folder, name))
    const round = async (days, ...approved) => {
      await run('bank', 'applications', '--out', batch, ...approved)
      await run('authority', 'certify', batch, '--out', certificates, '--days', days)
      await run('bank', 'admit', certificates)
    }
    await round('30', '--approve', reference)
    await browser.read('[...document.querySelectorAll("button")].find(each => each.innerText === "Check now")?.click()')
    await reader.confirms()
    await reader.sees('Your account has too little money')
    const [{ key }] = JSON.parse(readFileSync(batch, 'utf8')).applications
    await openNetworkClient(files).bank('POST', '/deposits', { account: key, amount: 500n, reference: 'transfer' })
    await reader.clicks('Try again')
    await reader.confirms()
    await reader.reads(url)
    await round('365')
    await browser.goto(wallet)
    await reader.seesWallet()
    await reader.clicks('Add money')
    const { certificate } = await reader.inRecord('identity', 'same => same')
    expect(parseCertificate(Uint8Array.from(Object.values(certificate))).facts.notAfter).toBeGreaterThan(
      Date.now() + 300 * 86_400_000,
    )
    expect(await referenceShown()).toBe(reference)
    const text = await reader.seesWallet()
    expect(cents(text, 'In this browser')).toBe(8)

    const name = /Write it down now: (\S+)/.exec(text)[1]
    await run('authority', 'revoke', name, '--reason', 'device lost')
    await soon(async () => {
      await browser.goto(wallet)
      expect(await reader.seesWallet()).toContain('has been replaced')
    })
    const shutOut = await reader.seesWallet()
    expect(shutOut.match(/has been replaced/g)).toHaveLength(1)
    expect(shutOut).not.toMatch(/Move |Try again|does not answer/)
    expect(await reader.fits('replaced')).toBe(true)
    await browser.goto(`${wallet}#pay=${encodeURIComponent(url.replace('joined', 'shut-out'))}&cookies=kept`)
    await reader.confirms()
    await reader.sees('has been replaced')

    await browser.call('Storage.clearDataForOrigin', { origin: wallet, storageTypes: 'all' })
    // The bank takes an application for a new account, but its answer gets lost.
    const mistaken = await newTab(`{ const send = fetch; fetch = (url, init) =>
      send(url, init).then(reply => String(url).includes('/enrolments') ? Promise.reject(new TypeError()) : reply) }`)
    await mistaken.tab.goto(wallet)
    await mistaken.clicks('Open an account')
    await mistaken.sees('Your bank does not answer')
    await browser.goto(wallet)
    await reader.clicks('I have lost my wallet')
    await reader.clicks('The name of your account')
    await browser.call('Input.insertText', { text: name.toUpperCase().slice(0, -1) })
    await reader.presses('Enter')
    await reader.sees('Your bank does not know this account')
    expect(await reader.fits('lost')).toBe(true)
    await browser.call('Input.insertText', { text: name.slice(-1) })
    await reader.presses('Enter')
    await referenceShown()
    await mistaken.clicks('Open an account')
    expect(await mistaken.sees('in another tab')).toContain('with which you first joined')
    const [replacement] = (await run('bank', 'applications', '--out', batch)).replacements
    expect(replacement.name).toBe(name)
    await run(
      'authority',
      'issue',
      name,
      '--role',
      'user',
      '--public-key',
      replacement.key,
      '--out',
      join(folder, 'new'),
    )
    await run('bank', 'open', join(folder, 'new', 'certificate.pem'))
    await browser.goto(wallet)
    expect(cents(await reader.seesWallet(), 'In your account')).toBe(490)
  })

  it('pays with the same wallet after it has slept through two new authorities and a cut-off', async () => {
    const run = async (...args) => expect(await mupib(...args, '--dir', files.dir)).toMatchObject({ exitCode: 0 })
    await browser.goto(shop.wallet)
    await browser.until('/Get a wallet|In this browser/.test(document.body.innerText)')
    if (!(await browser.read('document.body.innerText')).includes('In this browser'))
      await reader.clicks('Get a wallet')
    await reader.seesWallet()
    await buy(`${honest}/a/before`)
    const [fresh, batch, certificates] = ['authority', 'batch.json', 'renewed.json'].map(name => join(folder, name))
    for (const cutOff of [false, true]) {
      const { name } = await createAuthority('authority', fresh)
      await charterAuthority(files, { authority: join(fresh, 'certificate.pem'), cutOff }, files.bank.folder)
      renameSync(files.authorityFolder, join(folder, name))
      renameSync(fresh, files.authorityFolder)
      await run('authority', 'take-over', join(folder, name))
      for (const member of [files.bank, ...files.auditors])
        await run('authority', 'renew', member.name, '--out', member.certificateFile)
      await run('bank', 'applications', '--out', batch)
      await run('authority', 'certify', batch, '--out', certificates)
      await run('bank', 'admit', certificates)
    }
    const { issuer } = readCertificateFile(files.bank.certificateFile)
    await soon(() =>
      expect(readCertificateFile(join(files.dir, 'vendors/daily-cent/certificate.pem')).issuer).toBe(issuer),
    )
    // A service takes its renewed certificate within seconds. Until then, the wallet rightly believes none of its answers.
    for (const { name, certificateFile } of [files.bank, ...files.auditors])
      await soon(async () => {
        const { headers } = await fetch(`${services[name]}/time?nonce=${'00'.repeat(16)}`)
        expect(headers.get('mupib-certificate')).toBe(certificateToText(readCertificateFile(certificateFile)))
      })
    await soon(() => run('auditor', 'books', '--reconcile'))
    await buy(`${honest}/a/after`)
    expect(sold('/a/after')).toEqual([2])
  })
})

it('testnet shop prints one address, and leaves nothing behind after Ctrl-C', { timeout: 120_000 }, async () => {
  const TMPDIR = mkdtempSync(join(tmpdir(), 'mupib-shop-test-'))
  const child = spawn(process.execPath, ['cli/mupib.js', 'testnet', 'shop', '--base-port', '9410'], {
    env: { ...process.env, TMPDIR },
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  onTestFinished(() => {
    child.kill()
    rmSync(TMPDIR, { recursive: true, force: true })
  })
  const ofShop = () => listProcesses().filter(each => JSON.stringify(each).includes(TMPDIR))
  const [printed] = await Promise.race([once(child.stdout, 'data'), once(child, 'exit')])
  const { shop } = JSON.parse(printed.toString())
  expect([shop, (await fetch(`${shop}articles/two-cents`)).status]).toEqual(['http://localhost:9410/', 402])
  expect(await (await fetch('http://127.0.0.1:9411/')).text()).toContain('mupib wallet')
  expect(ofShop().length).toBeGreaterThan(0)
  child.kill('SIGINT')
  expect(await once(child, 'exit')).toEqual([0, null])
  expect([ofShop(), readdirSync(TMPDIR).filter(name => name.startsWith('mupib'))]).toEqual([[], []])
})
