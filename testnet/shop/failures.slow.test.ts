// What the wallet's page says and does after a failure. All parties run in this process, so a test can skip time.
import { once } from 'node:events'
import { createServer } from 'node:http'
import { connect, createServer as createRelay } from 'node:net'
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { joiningWorld } from '../../cli/join/testing/world.ts'
import { Browser, chromium, chromiumNote } from '../../cli/testing/browser.ts'
import { pageFiles, pageSettings } from '../../cli/wallet/page-files.ts'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { skipTime } from '../../node/extensions/paywall/buyer/testing/market.ts'
import { publicTill } from '../../node/extensions/paywall/seller/open-till.ts'
import { paywall } from '../../node/extensions/paywall/seller/paywall.ts'
import { identityOf } from '../../node/party/party-home.ts'
import { addTimeRoute } from '../../node/platform/http/time-route.ts'
import { openAccount } from '../../node/testing/parties/bank.ts'
import { BankWorld } from '../../node/testing/parties/bank-world.ts'
import { until } from '../../node/testing/waiting.ts'
import { Reader, withSkipTime } from './testing/reader.ts'
import { serverOf } from './wallet-host.ts'

const { serve } = BankWorld.prototype
const allowing = 'Pay this site without asking'

describe.skipIf(!chromium)(`the wallet's page${chromiumNote}`, { timeout: 120_000 }, () => {
  let browser
  beforeAll(async () => {
    browser = await Browser.open()
  }, 60_000)
  afterAll(() => browser.close())

  async function newTab() {
    const reader = new Reader(await browser.openTab(360))
    onTestFinished(() => reader.tab.closeTab())
    await reader.has(withSkipTime)
    return reader
  }

  /** Puts a relay in front of a service. While it hangs, requests wait in it, as they do at a stopped process. */
  async function relayTo(world, name) {
    const { port } = new URL(world.urlOf(name))
    const sockets = []
    let held = Promise.withResolvers()
    held.resolve()
    const relay = createRelay(client => {
      const service = connect(Number(port), '127.0.0.1')
      for (const socket of [client, service]) sockets.push(socket.on('error', () => {}))
      client.on('data', bytes => held.promise.then(() => service.write(bytes)))
      service.pipe(client)
    })
    await once(relay.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => {
      relay.close()
      for (const socket of sockets) socket.destroy()
    })
    world.address(name, `http://127.0.0.1:${relay.address().port}`)
    return {
      hang() {
        held = Promise.withResolvers()
      },
      resume: () => held.resolve(),
    }
  }

  /** Starts a network and a site. A reader has applied for an account. */
  async function applied(given) {
    // The page reads the clocks of bank and auditor, at a route that only their commands add.
    const serving = vi.spyOn(BankWorld.prototype, 'serve').mockImplementation(function (name, server) {
      if (name === 'bank') addTimeRoute(server, identityOf(this.bank.home))
      if (name === 'auditor') addTimeRoute(server, identityOf(openAuditorHome(`${this.net.dir}/auditor`)))
      return serve.call(this, name, server)
    })
    onTestFinished(() => serving.mockRestore())
    const joining = await joiningWorld()
    const { world } = joining
    await world.auditor(10, 100_000)
    const auditor = await relayTo(world, 'auditor')
    await openAccount(world.bank, world.net, 'vendor', 'news', 100)
    const till = await publicTill(await world.till('news'), { onWarning() {} })
    const host = serverOf(await pageFiles(pageSettings(world.net.dir)))
    onTestFinished(() => host.close())
    const wallet = `${await host.listen({ host: '127.0.0.1', port: 0 })}/`
    const [cheap, dear] = [2, 50].map(price => ({ price, passSeconds: 3_600 }))
    const wall = paywall(till, { 'GET /:id/*': cheap, 'GET /dear/*': dear }, { wallet })
    const site = { status: 200, isDown: false, onPaid() {}, sales: [] }
    till.on('sale', sale => site.sales.push(sale))
    const server = createServer((request, response) => {
      if (site.isDown) return request.socket.destroy()
      wall(request, response, async () => {
        await site.onPaid()
        response.writeHead(site.status, { 'content-type': 'text/html' }).end('The article')
      })
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close().closeAllConnections())
    const reader = given ?? (await newTab())
    await reader.tab.goto(wallet)
    await reader.clicks('Open an account')
    const [reference] = /RF[\w ]+/.exec(await reader.sees('Reference'))
    const origin = `http://localhost:${server.address().port}`
    const linkTo = path => `${wallet}#pay=${encodeURIComponent(origin + path)}`
    const opens = (path, who = reader) => who.tab.goto(`${linkTo(path)}&cookies=kept`)
    const home = () => reader.tab.goto(wallet).then(() => reader.seesWallet())
    return { ...joining, auditor, till, wallet, site, reader, reference, origin, linkTo, opens, home }
  }

  /** Like `applied`, and the account is open with this many cents. */
  async function admitted(amount = 500, reader = undefined) {
    const shop = await applied(reader)
    await shop.transfer({ amount, text: shop.reference })
    await shop.round()
    await shop.home()
    return shop
  }

  async function skip(reader, ms) {
    skipTime(ms)
    await reader.tab.read(`skipTime(${ms})`)
  }

  const focused = reader => reader.tab.read('[document.activeElement.tagName, document.activeElement.innerText]')

  it('offers a page again as soon as its site is back, and keeps the tick (U21)', async () => {
    const { reader, site, opens, home } = await admitted()
    site.status = 500
    await opens('/first')
    await reader.clicks(allowing)
    await reader.confirms()
    await reader.sees('could not deliver this page')
    site.status = 200
    await reader.tab.call('Network.setBlockedURLs', { urls: ['*/inquiries'] })
    await reader.clicks('Try again')
    await reader.sees('The auditor, which approves your payments, does not answer')
    await reader.tab.call('Network.setBlockedURLs', { urls: [] })
    await reader.clicks('Try again')
    expect(await reader.sees('Open for')).toContain('Your last attempt has failed')
    expect(site.sales).toEqual([])
    expect(await reader.fits('second-attempt')).toBe(true)
    await reader.confirms()
    await reader.sees('The article')
    await skip(reader, 61_000)
    expect(await home()).toMatch(/In this browser\s+0.98 EUR.*news: up to 0.02 EUR/s)
    expect(site.sales).toHaveLength(1)
  })

  it('signs no second payment while the site may still take the first (U21)', async () => {
    const { reader, opens, home } = await admitted()
    await reader.has(`{ const send = fetch; fetch = (url, init) =>
      new Headers(init.headers).has('payment-signature') && !window.isBack ? Promise.reject(new TypeError()) : send(url, init) }`)
    await opens('/first')
    await reader.confirms()
    await reader.sees('The site does not answer')
    await reader.sees('Try again')
    await reader.tab.read('window.isBack = true')
    await reader.clicks('Try again')
    await reader.sees('The article')
    expect((await home()).match(/\/first/g)).toHaveLength(1)
  })

  it('blames the auditor that has hung for 100 seconds, although it is back', async () => {
    const { reader, site, auditor, opens } = await admitted()
    site.onPaid = auditor.hang
    await opens('/first')
    await reader.confirms()
    await reader.sees('The auditor, which approves your payments, does not answer')
    browser.requests.length = 0
    await skip(reader, 45_000)
    await until(() => browser.requests.some(url => url.endsWith('/inquiries')))
    await skip(reader, 55_000)
    auditor.resume()
    const text = await reader.sees('Try again')
    expect(text).toContain('The auditor')
    expect(text).not.toContain('The site')
    expect(await reader.fits('auditor-was-late')).toBe(true)
  })

  it('blames the ledger that keeps a large payment waiting', async () => {
    const { reader, site, world, opens } = await admitted()
    site.onPaid = () => {
      for (const validator of world.net.validators) validator.script = () => true
    }
    await opens('/dear/one')
    await reader.confirms()
    await until(() => world.net.validators[0].script)
    await reader.sees('You can wait')
    browser.requests.length = 0
    await skip(reader, 45_000)
    await until(() => browser.requests.some(url => url.endsWith('?wait=1')))
    await reader.tab.read('skipTime(120_000)')
    const text = await reader.sees('Try again')
    expect(text).toContain('The ledger, which records all payments, does not answer')
    expect(text).not.toContain('The site does not answer')
  })

  it('keeps a tick and its removal if the site is down at the click', async () => {
    const { reader, site, opens } = await admitted()
    await opens('/first')
    for (const isTicked of [true, false]) {
      await reader.clicks(allowing)
      site.isDown = true
      await reader.confirms()
      await reader.sees('The site does not answer')
      site.isDown = false
      await reader.clicks('Try again')
      await reader.isAsked()
      expect(await reader.tab.read('document.querySelector("input").checked')).toBe(isTicked)
    }
  })

  it('does not let a question in another tab bring back an allowance that was removed', async () => {
    const { reader, opens, home } = await admitted()
    await opens('/first')
    await reader.clicks(allowing)
    await reader.confirms()
    await reader.sees('The article')
    const other = await newTab()
    await opens('/second', other)
    await other.tab.until('document.querySelector("input")?.checked')
    await home()
    await reader.clicks('Remove')
    await reader.sees('has to ask again')
    await other.confirms()
    await other.sees('The article')
    expect(await home()).toContain('None. You can allow')
  })

  it('shows refunds at the page, in the spending of a day and among the purchases, also while the bank is away', async () => {
    const { reader, site, till, opens, home } = await admitted()
    for (const path of ['/kept', '/part', '/whole']) {
      await opens(path)
      if (path === '/whole') await reader.clicks(allowing)
      await reader.confirms()
      await reader.sees('The article')
    }
    const [, part, whole] = site.sales
    for (const { payment } of [part, whole, whole]) await till.refund(payment, { amount: 1 })
    await opens('/whole')
    const question = await reader.isAsked()
    expect(question).toContain('The seller has refunded this page')
    expect(question).not.toContain('You have paid')
    expect(await reader.fits('refunded-page')).toBe(true)
    expect(await home()).toContain('with or without asking: 0.03 EUR. Another 0.03 EUR was refunded')
    const listed = /\/whole.*0.02 EUR\s+refunded.*\/part.*0.02 EUR\s+0.01 EUR refunded.*\/kept.*0.02 EUR\s+If this/s
    expect(await home()).toMatch(listed)
    expect(await reader.fits('refunded')).toBe(true)
    await reader.tab.call('Network.setBlockedURLs', { urls: ['*/account', '*/refunds*'] })
    expect(await home()).toMatch(listed)
  })

  it('says first that the account is closed and where its money went, and asks for no transfer or payment', async () => {
    const { reader, operate, opens, home } = await admitted()
    const [, name] = /Write it down now: (\S+)/.exec(await reader.seesWallet())
    await operate('bank', 'debit', name, '500', '--reference', 'by hand')
    await operate('bank', 'close', name, '--reason', 'case 17')
    await reader.clicks('Add money')
    expect(await reader.sees('Your account is closed')).not.toContain('IBAN')
    await opens('/first')
    expect(await reader.sees('Your account is closed')).not.toContain('Pay ')
    expect(await reader.fits('closed-paying')).toBe(true)
    const closed = /Your wallet\s+Your account is closed.*Paid out.*-5.00 EUR\s+Paid in by transfer.*\s5.00 EUR/s
    expect(await home()).toMatch(closed)
    expect(await reader.seesWallet()).not.toMatch(/Add money|runs out|case 17/)
    expect(await reader.fits('closed')).toBe(true)
    await reader.tab.call('Network.setBlockedURLs', { urls: ['*/account'] })
    expect(await home()).toMatch(closed)
    await reader.tab.call('Network.setBlockedURLs', { urls: [] })
    await operate('bank', 'open', name, '--reason', 'a mistake')
    await operate('bank', 'freeze', name, '--reason', 'case 18')
    await opens('/first')
    await reader.sees('Your bank has frozen your account')
    expect(await home()).toContain('Add money')
  })

  it("pays on no way in while the browser's settings block the site's cookies, or all data", async () => {
    const [allow, block] = [1, 2]
    const cookies = { '127.0.0.1,*': { setting: allow } }
    const profile = {
      default_content_setting_values: { cookies: block },
      content_settings: { exceptions: { cookies } },
    }
    const reader = new Reader(await Browser.open(360, { profile }))
    onTestFinished(() => reader.tab.close())
    const { site, origin, wallet, linkTo } = await admitted(500, reader)
    const isBlocked = async () => {
      expect(await reader.isAsked()).not.toContain('Pay 0.02')
      await reader.clicks('Continue')
      expect(await reader.sees('blocks the cookies of localhost')).not.toContain('Pay 0.02')
    }
    await reader.tab.goto(linkTo('/first'))
    await isBlocked()
    expect(await reader.fits('cookies-blocked')).toBe(true)
    // Without scripts, the site's page cannot check, and shows its link.
    await reader.tab.call('Emulation.setScriptExecutionDisabled', { value: true })
    await reader.tab.goto(`${origin}/first`)
    await reader.sees('Pay 0.02')
    await reader.tab.call('Emulation.setScriptExecutionDisabled', { value: false })
    await reader.clicks('Pay 0.02')
    await isBlocked()
    expect(site.sales).toEqual([])

    // The same paywall and the same wallet, each under the other host name.
    const allowed = `${origin.replace('localhost', '127.0.0.1')}/first#end`
    const link = `${wallet}#pay=${encodeURIComponent(allowed)}`
    await reader.tab.goto(link)
    await reader.sees('Continue')
    expect(await reader.fits('cookies-unchecked')).toBe(true)
    await reader.clicks('Continue')
    await reader.sees('Pay 0.02')
    expect(await reader.tab.read('location.href')).toBe(link)
    await reader.confirms()
    await reader.sees('The article')
    expect([await reader.tab.read('location.href'), site.sales.length]).toEqual([allowed, 1])

    for (const address of [wallet, link]) {
      await reader.tab.goto(address.replace('127.0.0.1', 'localhost'))
      expect(await reader.sees('does not let your wallet keep data')).not.toContain('Open an account')
    }
    expect(await reader.fits('data-blocked')).toBe(true)
  })

  it('tells money that is set aside from money that is missing', async () => {
    const { reader, site, opens } = await admitted(2)
    site.status = 500
    await opens('/first')
    await reader.confirms()
    await reader.sees('could not deliver this page')
    site.status = 200
    await opens('/dear/one')
    await reader.confirms()
    await reader.sees('Your account has too little money')
    await opens('/second')
    await reader.confirms()
    const text = await reader.sees('Try again')
    expect(text).toMatch(/is set aside.*within \d+ seconds/)
    expect(text).not.toContain('add money')
    expect(await reader.fits('set-aside')).toBe(true)
    await reader.clicks('Try again')
    await reader.isAsked()
    await skip(reader, 61_000)
    await reader.confirms()
    await reader.sees('The article')
  })

  it('no longer shows where to pay once the transfer has arrived', async () => {
    const { reader, transfer, reference, round, home, wallet } = await applied()
    const hasArrived = async text => {
      await transfer({ amount: 500, text })
      await reader.clicks('Check now')
      const shown = await reader.sees('Your transfer has arrived')
      expect(shown).not.toMatch(/IBAN|banking app/)
      expect(await reader.tab.read('document.querySelectorAll(".qr").length')).toBe(0)
      return shown
    }
    expect(await hasArrived(reference)).not.toContain(reference)
    expect(await reader.fits('arrived')).toBe(true)
    await round()
    await home()
    await reader.tab.call('Storage.clearDataForOrigin', { origin: new URL(wallet).origin, storageTypes: 'all' })
    await reader.tab.goto(wallet)
    await reader.clicks('I have lost my wallet')
    await reader.clicks('The name of your account')
    await reader.tab.call('Input.insertText', { text: reference })
    await reader.presses('Enter')
    const [second] = /RF[\w ]+/.exec(await reader.sees('Waiting for your transfer'))
    expect(await hasArrived(second)).toContain(`Tell the operator this reference: ${second}`)
    expect(await reader.fits('arrived-for-replacement')).toBe(true)
  })

  it('names site, page and price of a purchase that has failed, under a heading with the focus', async () => {
    const { reader, site, opens } = await admitted()
    const isNamed = async facts => {
      expect(await reader.sees('Try again')).toMatch(facts)
      expect(await focused(reader)).toEqual(['H1', 'The page has not opened'])
    }
    site.isDown = true
    await opens('/first')
    await isNamed(/Site\s+localhost:\d+\s+Page\s+\/first\s+The site does not answer/)
    site.isDown = false
    await reader.tab.call('Network.setBlockedURLs', { urls: ['*/time*'] })
    await opens('/first')
    await isNamed(/Page\s+\/first\s+Price\s+0.02 EUR\s+The auditor/)
    await reader.tab.call('Network.setBlockedURLs', { urls: [] })
    site.status = 404
    await reader.clicks('Try again')
    await reader.confirms()
    await isNamed(/Page\s+\/first\s+Price\s+0.02 EUR\s+This page does not exist/)
    expect(await reader.fits('named-problem')).toBe(true)
  })

  it('moves the focus to a problem if the control that had it is gone', async () => {
    const { wallet } = await applied()
    const reader = await newTab()
    await reader.tab.call('Storage.clearDataForOrigin', { origin: new URL(wallet).origin, storageTypes: 'all' })
    await reader.has('fetch = () => new Promise((_, reject) => { window.fail = reject })')
    await reader.tab.goto(wallet)
    await reader.clicks('Open an account')
    await reader.tab.until('window.fail && document.activeElement === document.body')
    await reader.tab.read('fail(new TypeError())')
    await reader.sees('Your bank does not answer')
    expect(await focused(reader)).toEqual(['P', expect.stringContaining('Your bank does not answer')])
    expect(await reader.fits('joining-failed')).toBe(true)
  })
})
