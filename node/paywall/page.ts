// The page that a browser gets with status 402.

interface Shown {
  readonly vendor: string
  readonly method: string
  readonly url: string
  readonly price: bigint
  /** The price for people. */
  readonly priceText: string
}

const escaped = (text: string): string => text.replace(/[&<>"']/g, char => `&#${char.charCodeAt(0)};`)

/** Quotes a word for a shell, because people paste the page's command and a link may come from anybody. */
const quoted = (word: string): string => `'${word.replaceAll("'", "'\\''")}'`

export function paymentPage({ vendor, method, url, price, priceText }: Shown): string {
  const command = `mupib fetch ${method === 'GET' ? '' : `-X ${method} `}${quoted(url)} --max-price ${price}`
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
</style>
<main>
<h1>Payment required</h1>
<dl>
<dt>Price<dd><strong>${escaped(priceText)}</strong>
<dt>For<dd>${escaped(`${method} ${url}`)}
<dt>Seller<dd>${escaped(vendor)}
</dl>
<p>A browser cannot pay this by itself. With a mupib wallet, run:
<pre>${escaped(command)}</pre>
<p>Programs find the terms in the header PAYMENT-REQUIRED, as x402 version 2 defines it.
</main>
</html>
`
}
