// The pages that a browser gets with status 402, and if the site fails.
//
// The first has a short script that keeps the URL's fragment, and takes the page out of the browser's history. Its link also
// works without scripts.
import { createHash } from 'node:crypto'

interface Shown {
  readonly vendor: string
  readonly method: string
  readonly url: string
  /** The options with which `mupib fetch` pays. */
  readonly flags: string
  /** The price for people. */
  readonly priceText: string
  /** The wallet's page for this purchase, if the route has passes. */
  readonly payLink?: string | undefined
}

const escaped = (text: string): string => text.replace(/[&<>"']/g, char => `&#${char.charCodeAt(0)};`)

/** Quotes a word for a shell, because people paste the page's command and a link may come from anybody. */
const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`

/**
 * The link works without this script. With it, the wallet takes this page's place in the history, so that Back leaves the
 * article, and learns the fragment, which no server sees. A reader whose browser could not keep the pass gets no link.
 * Only a click tells the wallet that cookies are kept, because a copied link may be opened in another browser.
 */
const script = `const link = document.getElementById('pay')
link.href += encodeURIComponent(location.hash)
link.onclick = event => {
  if (event.ctrlKey || event.metaKey || event.shiftKey) return
  event.preventDefault()
  location.replace(link.href + '&cookies=kept')
}
let keepsCookies = false
try {
  document.cookie = 'mupib-test=1; SameSite=Lax'
  keepsCookies = document.cookie.includes('mupib-test=1')
  document.cookie = 'mupib-test=; SameSite=Lax; Max-Age=0'
} catch {}
document.getElementById('offer').hidden = !keepsCookies
document.getElementById('no-cookies').hidden = keepsCookies`

const scriptHash = createHash('sha256').update(script).digest('base64')
export const pagePolicy: string = `default-src 'none'; style-src 'unsafe-inline'; script-src 'sha256-${scriptHash}'`

export function paymentPage({ vendor, method, url, flags, priceText, payLink }: Shown): string {
  const command = `mupib fetch ${method === 'GET' ? '' : `-X ${method} `}${quoted(url)} ${flags}`
  const forPrograms = `With a mupib wallet in a terminal, run:
<pre>${escaped(command)}</pre>
<p>Programs find the terms in the header PAYMENT-REQUIRED, as x402 version 2 defines it.`
  const waysToPay = payLink
    ? `<div id="offer"><p><a id="pay" href="${escaped(payLink)}">Pay ${escaped(priceText)}</a>
<p>This opens your wallet, or helps you to get one. If you have paid for this page and it is still yours, the click is free.</div>
<p id="no-cookies" role="alert" hidden><strong>Your browser blocks this site's cookies.</strong> A paid page opens only with a cookie. Allow
them for this site, and <a href="">try again</a>. If you have paid already, you will not pay twice.
<p><a href="/">Back to the site</a>
<details><summary>For programmers</summary><p>${forPrograms}</details>
<script>${script}</script>`
    : `<p>A browser cannot pay this by itself. ${forPrograms}`
  return pageWith(
    'Payment required',
    `<dl>
<dt>Price<dd><strong>${escaped(priceText)}</strong>
<dt>For<dd>${escaped(payLink ? url.replace(/^https?:\/\//, '') : `${method} ${url}`)}
<dt>Seller<dd>${escaped(vendor)}
</dl>
${waysToPay}`,
  )
}

/** Returns the page that stands in for one that the site has not delivered. */
export const failurePage = (title: string, reason: string): string =>
  pageWith(
    title,
    `<p>If you have paid for this page, it stays paid. Trying again costs nothing.
<p><a href="">Try again</a>
<p><a href="/">Back to the site</a>
<details><summary>Details</summary><p>${escaped(reason)}</details>`,
  )

/** The wallet pays without asking only if the referrer shows that the reader comes from this site. */
const pageWith = (title: string, content: string): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<meta name="referrer" content="origin">
<title>${title}</title>
<style>
  body { font: 1rem/1.5 system-ui, sans-serif; max-width: 40rem; margin: 12vh auto; padding: 0 1.25rem }
  dl { display: grid; grid-template-columns: auto 1fr; gap: .25rem 1.5rem }
  dt { opacity: .7 }
  dd { margin: 0 }
  dd, pre { overflow-wrap: anywhere }
  pre { white-space: pre-wrap; background: #8882; padding: 1rem; border-radius: .4rem }
  #pay { display: inline-block; padding: .7rem 2rem; border-radius: .5rem; background: #00727a; color: #fff; font-weight: 600; text-decoration: none }
</style>
<main>
<h1>${title}</h1>
${content}
</main>
</html>
`
