// The demo's news site. It knows nothing of payments: the paywall stands in front of it.
import type { RequestListener } from 'node:http'
import { palette } from '../../cli/terminal/palette.ts'

interface Article {
  readonly title: string
  /** In minor units. */
  readonly price: number
  /** Of its picture, in degrees. */
  readonly hue: number
  readonly paragraphs: readonly [lead: string, ...rest: string[]]
}

export const articles: ReadonlyMap<string, Article> = new Map([
  [
    'two-cents',
    {
      title: 'Where your two cents went',
      price: 2,
      hue: 185,
      paragraphs: [
        'You clicked once. A bank, an auditor and a ledger did the rest.',
        'Your wallet took a euro in tokens from its account, and signed two cents of them over to this site. An auditor approved that on credit, so you did not have to wait for the validators.',
        'Reload this page, or come back later today: it stays paid. Clear this site’s cookies, and your wallet lets you in again for free.',
      ],
    },
  ],
  [
    'no-questions',
    {
      title: 'Paying without being asked',
      price: 2,
      hue: 25,
      paragraphs: [
        'Nobody wants to decide about two cents ten times a day.',
        'Your wallet can let one site charge small prices without asking, up to a budget for each day. Other sites still have to ask, and so does this one for anything dearer.',
      ],
    },
  ],
  [
    'spent-twice',
    {
      title: 'The token that was spent twice',
      price: 15,
      hue: 265,
      paragraphs: [
        'A token is only bytes, and bytes can be copied. Here is why that does not pay.',
        'The auditor collects each reader’s tokens into blocks, and the validators vote on every token in them. One that was spent before is invalid, and the ledger shows who signed it.',
        'A reader with invalid tokens gets smaller blocks from then on, and so less credit. Honest readers keep their speed.',
      ],
    },
  ],
  [
    'daily-limit',
    {
      title: 'Fifty cents a day',
      price: 20,
      hue: 120,
      paragraphs: [
        'A site that need not ask could empty your account. A daily limit stops it.',
        'To try the limit, allow this site when you pay for this article or the next one. The other articles then open without a question, until one would take your day’s spending here above 50 cents.',
      ],
    },
  ],
  [
    'site-down',
    {
      title: 'When somebody does not answer',
      price: 20,
      hue: 330,
      paragraphs: [
        'A purchase needs a site, an auditor and sometimes a bank. Any of them can be down.',
        'Your wallet then tells you who it is waiting for. It has stored your payment before sending it, so you can close the tab and come back later without paying twice.',
      ],
    },
  ],
])

const style = `${palette}
body { max-width: 40rem; margin: 0 auto; padding: 0 1.25rem 3rem; background: var(--paper); color: var(--ink); font: 1.1rem/1.6 Georgia, serif; }
header { display: flex; justify-content: space-between; align-items: baseline; padding: 1.2rem 0 0.6rem; border-bottom: 3px double var(--muted); }
header a:first-child { color: var(--ink); font-size: 1.6rem; font-weight: 700; }
a { color: var(--first); text-decoration: none; }
h1, h2 { margin: 1.5rem 0 0; line-height: 1.2; }
h2 + p { margin-top: 0.3rem; }
small { color: var(--muted); white-space: nowrap; }
img { width: 100%; aspect-ratio: 5 / 2; border-radius: 6px; }`

const pageOf = (title: string, wallet: string, main: string): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<link rel="icon" href="data:,">
<style>${style}</style>
<header><a href="/">The Daily Cent</a> <a href="${wallet}">Your wallet</a></header>
<main>${main}</main>
</html>
`

const teaserOf = ([id, { title, price, paragraphs }]: [string, Article]): string =>
  `<h2><a href="/articles/${id}">${title}</a></h2><p>${paragraphs[0]} <small>${price} cents</small></p>`

const textOf = (id: string, { title, paragraphs: [lead, ...rest] }: Article): string =>
  `<article><h1>${title}</h1><p><em>${lead}</em></p><img src="/articles/${id}/picture.svg" alt="A row of coins"><p>${rest.join('</p><p>')}</p></article>`

function pictureOf({ hue }: Article): string {
  const coin = (at: number): string =>
    `<circle cx="${90 + 80 * at}" cy="100" r="56" fill="hsl(${hue} 55% ${40 + 9 * at}%)" stroke="#fff" stroke-width="4"/>`
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 500 200"><rect width="500" height="200" fill="hsl(${hue} 45% 22%)"/>${[0, 1, 2, 3, 4].map(coin).join('')}</svg>`
}

/** Returns the name of the article that a request is for, and the file below it. */
export const articlePathOf = (url = ''): (string | undefined)[] =>
  /^\/articles\/([\w-]+)(\/picture\.svg)?(?:\?|$)/.exec(url)?.slice(1) ?? []

/** `wallet`: the address of the wallet's page. */
export const newsSite =
  (wallet: string): RequestListener =>
  ({ url }, response) => {
    const send = (status: number, type: string, text: string): void =>
      void response.writeHead(status, { 'content-type': `${type}; charset=utf-8` }).end(text)
    const [id = '', picture] = articlePathOf(url)
    const article = articles.get(id)
    if (url === '/') send(200, 'text/html', pageOf('The Daily Cent', wallet, [...articles].map(teaserOf).join('')))
    else if (!article) send(404, 'text/html', pageOf('Not found', wallet, '<h1>There is no such page</h1>'))
    else if (picture) send(200, 'image/svg+xml', pictureOf(article))
    else send(200, 'text/html', pageOf(article.title, wallet, textOf(id, article)))
  }
