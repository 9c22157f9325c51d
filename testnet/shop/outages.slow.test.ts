import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Browser, chromium, chromiumNote } from '../../cli/testing/browser.ts'
import { createVendor } from '../../cli/till/create.ts'
import { pageFiles, pageSettings } from '../../cli/wallet/page-files.ts'
import { openTill } from '../../node/extensions/paywall/seller/open-till.ts'
import { paywall } from '../../node/extensions/paywall/seller/paywall.ts'
import { proxyTo } from '../../node/extensions/paywall/seller/proxy.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { killActor, pauseActor, restartActor, resumeActor } from '../network/control.ts'
import { actorNamed } from '../network/folders.ts'
import { upNetwork } from '../network/network.ts'
import { shopNetwork } from './shop.ts'
import { loggingAs, Reader } from './testing/reader.ts'
import { serverOf, walletHost } from './wallet-host.ts'

/** `v1` is the only validator. */
const blames = {
  bank: 'Your bank does not answer',
  auditor: 'The auditor, which approves your payments, does not answer',
  v1: 'The ledger, which records all payments, does not answer',
  paywall: 'The site does not answer your wallet',
  site: /its server has not delivered|server could not deliver|This site is (down|slow)/,
}

// What each person sees while a party is away. `blame` is that party's sentence, and the article is in `page` below.
const [blame, article, applied, balance] = [undefined, 'The article', 'Waiting for your transfer', /account\s+\d/]
const table = {
  bank: { joining: blame, paying: blame, reading: article, looking: blame },
  auditor: { joining: applied, paying: blame, reading: article, looking: blame },
  v1: { joining: applied, paying: blame, reading: article },
  paywall: { joining: applied, paying: blame, reading: blame, looking: balance },
  site: { joining: applied, paying: blame, reading: /This site is (down|slow).*stays paid/s, looking: balance },
}
// The payer's top-up arrives once the ledger is back, so a second outage of the ledger would find no top-up to delay.
const waysOf = party => (party === 'v1' ? ['hanging'] : ['hanging', 'dead'])
const outages = Object.keys(table).flatMap(party => waysOf(party).map(how => [how, party]))

describe.skipIf(!chromium)(`the wallet's page${chromiumNote}`, { timeout: 180_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'mupib-outages-'))
  const ends = [() => rmSync(folder, { recursive: true, force: true })]
  const servers = { paywall: [], site: [] }
  const sales = []
  /** The paths of past outages. The payer has agreed to pay for them, so such a sale may follow when the party is back. */
  const over = new Set()
  const unanswered = []
  let files, browser, joiner, payer, reader, looker, hanging
  let attempts = 0

  const page = (_, response) => response.writeHead(200, { 'content-type': 'text/html' }).end('The article')

  async function serve(party, listener) {
    const server = createServer((request, response) =>
      hanging === party ? unanswered.push({ request, response }) : listener(request, response),
    )
    await once(server.listen(0, '127.0.0.1'), 'listening')
    ends.push(() => server.close().closeAllConnections())
    servers[party].push({ server, port: server.address().port })
    return `http://localhost:${server.address().port}`
  }

  /** Returns the function that ends the outage. */
  async function takeAway(party, how) {
    if (!servers[party]) {
      const actor = actorNamed(files, party)
      await (how === 'dead' ? killActor : pauseActor)(actor)
      return () => (how === 'dead' ? restartActor : resumeActor)(actor)
    }
    hanging = party
    const closed = how === 'dead' ? servers[party] : []
    for (const { server } of closed) server.close().closeAllConnections()
    return async () => {
      hanging = undefined
      for (const { server } of servers[party]) server.closeAllConnections()
      for (const { server, port } of closed) await once(server.listen(port, '127.0.0.1'), 'listening')
    }
  }

  /** Waits until a person's page says this, and checks how long that has taken since the load or the last click. */
  async function isTold({ name }, expected, msMax = 10_000) {
    const [, ms, text] = await eventually(() => {
      const logged = browser.complaints.filter(line => line.includes(`"said ${name} `))
      const said = logged.map(line => /^said \w+ (\d+) (.*)/s.exec(JSON.parse(line)[0].value))
      return said.find(([, , text]) => text.match(expected)) ?? expect.fail(`${name}, ${expected}: ${said.at(-1)?.[2]}`)
    }, 60_000)
    expect(Number(ms), `${name}: ${text}`).toBeLessThan(msMax)
    return text
  }

  beforeAll(async () => {
    const options = { ...shopNetwork, validators: 1, iban: 'DE89370400440532013000' }
    const network = await upNetwork(join(folder, 'net'), options, () => {})
    ends.push(() => network.stop())
    files = network.files
    const vendor = await createVendor({ dir: files.dir, json: true, progress() {} }, 'news')
    const till = await openTill(vendor.folder, { onWarning() {} })
    ends.push(() => till.close())
    till.on('sale', ({ item }) => {
      const path = item.split(' ')[1]
      if (!over.has(path)) sales.push(path)
    })
    const upstream = new URL(await serve('site', page))
    browser = await Browser.open()
    ends.push(() => browser.close())
    // Each has a wallet of its own, so that all can wait at the same time.
    const person = async (name, host, timeoutSeconds = 30) => {
      ends.push(() => host.close())
      const wallet = `${await host.listen({ host: '127.0.0.1', port: 0 })}/`
      // A price of a whole top-up makes every payment need the bank.
      const [dear, cheap] = [100, 1].map(price => ({ price, passSeconds: 3_600 }))
      const wall = paywall(till, { 'GET /:id/*': dear, 'GET /cheap/*': cheap }, { wallet, timeoutSeconds })
      const site = await serve(
        'paywall',
        proxyTo(upstream, wall, () => {}),
      )
      const who = new Reader(await browser.openTab(360))
      await who.has(loggingAs(name))
      const opens = id => who.tab.goto(`${wallet}#pay=${encodeURIComponent(`${site}/${id}`)}&cookies=kept`)
      return Object.assign(who, { name, wallet, opens })
    }
    joiner = await person('joiner', serverOf(await pageFiles(pageSettings(files.dir))))
    const withMoney = async (name, timeoutSeconds) => {
      const who = await person(name, await walletHost(files), timeoutSeconds)
      await who.tab.goto(who.wallet)
      await who.clicks('Get a wallet')
      await who.seesWallet()
      return who
    }
    payer = await withMoney('payer', 10)
    reader = await withMoney('reader')
    looker = await withMoney('looker')
    for (const id of ['bought', 'cheap/first']) {
      await reader.opens(id)
      await reader.clicks(id === 'bought' ? 'Pay 1' : 'Pay 0')
      await reader.sees(article)
    }
    sales.length = 0
  }, 300_000)

  afterAll(async () => {
    for (const end of ends.reverse()) await end()
  })

  /** Follows the reader and the payer beyond their first message about a site that hangs. */
  async function outlastSite() {
    const isReload = ({ request }) => request.headers.cookie?.includes('mupib-waiting')
    const reloaded = () => unanswered.findLast(isReload) ?? expect.fail('the page does not reload')
    const reload = await eventually(reloaded, 10_000)
    page(reload.request, reload.response)
    await reader.sees(article)
    expect(await payer.sees('Try again')).toMatch(blames.site)
  }

  // On a machine that stalls for seconds, the page rightly names a healthy party too. A real fault fails every attempt.
  it.for(outages)(
    'tells within ten seconds of a %s %s, and blames nobody else',
    { retry: 2 },
    async ([how, party], { onTestFinished }) => {
      const id = `case-${++attempts}`
      await browser.call('Storage.clearDataForOrigin', { origin: new URL(joiner.wallet).origin, storageTypes: 'all' })
      await joiner.opens(id)
      await payer.opens(id)
      await payer.isAsked()
      const bringBack = await takeAway(party, how)
      onTestFinished(() => {
        over.add(`/${id}`)
        return bringBack()
      })
      browser.complaints.length = unanswered.length = 0
      const activities = {
        joining: [joiner, () => joiner.clicks('Open an account')],
        paying: [payer, () => payer.clicks('Pay 1')],
        reading: [reader, () => reader.opens('bought')],
        looking: [looker, () => looker.tab.goto(looker.wallet)],
      }
      const check = async ([activity, expected]) => {
        const [who, act] = activities[activity]
        await act()
        const text = await (expected === blame ? isTold(who, blames[party]) : isTold(who, expected, Infinity))
        if (activity === 'looking') expect(text).toContain('In this browser')
        else if (expected === blame) expect(text).toContain('Back to localhost')
        if (expected !== blame) return
        expect(text).toMatch(/No money is lost|charges nothing/)
        for (const [other, sentence] of Object.entries(blames)) if (other !== party) expect(text).not.toMatch(sentence)
        expect(await who.fits(`${how}-${party}-${activity}`)).toBe(true)
      }
      await Promise.all(Object.entries(table[party]).map(check))
      if (how === 'hanging' && party === 'site') await outlastSite()
      if (how === 'dead' && party === 'site') expect(await reader.fits('site-down')).toBe(true)
      expect(sales).toEqual([])
      for (const who of [payer, reader]) await who.tab.call('Page.navigate', { url: 'about:blank' })
    },
  )

  it('shows an application with its reference, and the wallet, before the bank has answered', async ({
    onTestFinished,
  }) => {
    await joiner.tab.goto(joiner.wallet)
    const [reference] = /RF[\w ]+/.exec(await joiner.sees('Reference'))
    onTestFinished(await takeAway('bank', 'hanging'))
    browser.complaints.length = 0
    for (const who of [joiner, reader]) await who.tab.goto(who.wallet)
    expect(await isTold(reader, 'asking your bank')).toMatch(/Purchases.*localhost:\d+\/bought/s)
    expect(await isTold(joiner, blames.bank)).toContain(reference)
    expect(await joiner.fits('applied-without-bank')).toBe(true)
  })

  it('pays with the money in the browser while the bank is dead', async ({ onTestFinished }) => {
    onTestFinished(await takeAway('bank', 'dead'))
    await reader.opens('cheap/second')
    await reader.confirms()
    await reader.sees(article)
    expect(sales.splice(0)).toEqual(['/cheap/second'])
  })

  it('blames an auditor that hangs once the payment is signed, and then goes on to the page', async () => {
    await looker.has(`{ const send = fetch; fetch = async (url, init) => {
      if (new Headers(init.headers).has('payment-signature') && !window.goOn) await new Promise(resolve => { window.goOn = resolve })
      return send(url, init)
    } }`)
    await looker.opens('late')
    await looker.clicks('Pay 1')
    await looker.tab.until('window.goOn')
    const bringBack = await takeAway('auditor', 'hanging')
    browser.complaints.length = 0
    await looker.tab.read('document.body.click(), goOn()')
    await isTold(looker, blames.auditor).finally(bringBack)
    await looker.sees(article)
    expect(sales).toEqual(['/late'])
  })
})
