// The page that a browser gets with status 402.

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

export function paymentPage({ vendor, method, url, flags, priceText, payLink }: Shown): string {
  const command = `mupib fetch ${method === 'GET' ? '' : `-X ${method} `}${quoted(url)} ${flags}`
  // The wallet pays without asking only if it sees that the reader comes from this site.
  const link = payLink && `<a href="${escaped(payLink)}" referrerpolicy="origin">Pay ${escaped(priceText)}</a>`
  const waysToPay = link
    ? `${link}\n<p>Or with a mupib wallet in a terminal`
    : 'A browser cannot pay this by itself. With a mupib wallet'
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>Payment required</title>
<style>
  body { font: 1rem/1.5 system-ui, sans-serif; max-width: 40rem; margin: 12vh auto; padding: 0 1.25rem }
  dl { display: grid; grid-template-columns: auto 1fr; gap: .25rem 1.5rem }
  dt { opacity: .7 }
  dd { margin: 0 }
  dd, pre { overflow-wrap: anywhere }
  pre { white-space: pre-wrap; background: #8882; padding: 1rem; border-radius: .4rem }
  a { display: inline-block; padding: .7rem 2rem; border-radius: .5rem; background: #00727a; color: #fff; font-weight: 600; text-decoration: none }
</style>
<main>
<h1>Payment required</h1>
<dl>
<dt>Price<dd><strong>${escaped(priceText)}</strong>
<dt>For<dd>${escaped(`${method} ${url}`)}
<dt>Seller<dd>${escaped(vendor)}
</dl>
<p>${waysToPay}, run:
<pre>${escaped(command)}</pre>
<p>Programs find the terms in the header PAYMENT-REQUIRED, as x402 version 2 defines it.
</main>
</html>
`
}
