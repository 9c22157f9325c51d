// A second, small network in a release's archive, with what releases from 0.3.0 on can store: members who have joined,
// statements, decisions, payouts and tabs. A tab lasts an hour, so the test sets the clocks back to when this was stored.
import * as fs from 'node:fs'
import { bankIban, camtOf, senderIban, type TestEntry } from '../../cli/bank/wires/testing/statements.ts'
import type { Answer, CommandLine } from './command-line.ts'
import { withUpstream, write } from './history-parts.ts'
import type { Stock } from './stored-network.ts'

/** The folder of this network in an archive. It has a `.mupib` and a stock of its own. */
export const businessFolder = 'business'

/** A tab belongs to an origin, so the test needs this port again. It is below those that Linux gives out by itself. */
const sellerPort = 9_402

/** Runs the paywall of shop. Add the upstream and the port. */
export const quotePaywall = 'vendor paywall --dir shop --price /quote=0.004EUR'
export const buyQuote = (origin: string): string => `fetch ${origin}/quote --dir ann --max-price 1 --tab 100`

const decide = (mupib: CommandLine, decision: string): Promise<unknown> =>
  mupib.run(`bank ${decision} --decisions kept/decisions.json`)

async function bookDay(mupib: CommandLine, date: string, opening: number, entries: TestEntry[]): Promise<void> {
  write(mupib, `kept/statement-${date}.xml`, camtOf([{ id: date, date, opening, entries }]))
  await mupib.run(`bank import kept/statement-${date}.xml`)
}

/** Admits ann with 23 EUR, and shop. Of two more credits, one of 4 EUR is to go back, and one of 5 EUR waits. */
async function admit(mupib: CommandLine, bank: string): Promise<void> {
  const ann = await mupib.run<{ name: string; reference: string }>(`user join ${bank} --dir ann`)
  const shop = await mupib.run<{ reference: string }>(`vendor join ${bank} --dir shop --name shop`)
  await mupib.run(`user join ${bank} --dir unpaid`)
  const strays = [300, 400, 500].map(amount => ({ amount, text: 'no reference' }))
  await bookDay(mupib, '2027-01-01', 0, [{ amount: 2_000, text: ann.reference }, ...strays, { amount: -50 }])
  await mupib.run('bank applications --out applications.json')
  await mupib.run(`authority certify applications.json --out kept/certificates.json --vendor ${shop.reference} --yes`)
  await mupib.run('bank admit kept/certificates.json')
  await mupib.run(`user join ${bank} --dir ann`)
  await mupib.run(`vendor join ${bank} --dir shop`)
  const waiting = await mupib.run<{ id: string; amount: string }[]>('bank unmatched')
  const idOf = (amount: string): string => waiting.find(wire => wire.amount === amount)!.id
  await decide(mupib, `assign ${idOf('300')} ${ann.name}`)
  await decide(mupib, `send-back ${idOf('400')}`)
}

/** Pays the send-back, which the next statement confirms. */
async function payFirstBatch(mupib: CommandLine): Promise<void> {
  const { payouts } = await mupib.run<{ payouts: { id: string }[] }>(
    'bank payout --batch first --out kept/payout-first.xml --yes',
  )
  await bookDay(mupib, '2027-01-02', 3_150, [{ amount: -400, endToEndId: payouts[0]!.id }])
}

/** Has ann buy 3 quotes on a tab that closes at 2 cents, and 2 on one that stays open. Writes the seller's origin. */
function useTabs(mupib: CommandLine): Promise<void> {
  return withUpstream('{"quote":1}', upstream =>
    mupib.whileServing(`${quotePaywall} --upstream ${upstream} --port ${sellerPort}`, async origin => {
      for (let call = 0; call < 3; call++) await mupib.run(buyQuote(origin))
      const [{ channel }] = await mupib.run<[{ channel: string }]>('channel show --dir ann')
      await mupib.run(`channel close ${channel} --dir ann`)
      for (let call = 0; call < 2; call++) await mupib.run(buyQuote(origin))
      write(mupib, 'seller.json', { origin })
    }),
  )
}

const stockCommands = [
  'bank accounts',
  'bank books',
  'bank unmatched',
  'bank payouts',
  'bank payouts first',
  'bank statement shop',
  'channel show --dir ann',
  'channel show --vendor shop --dir shop',
  'user history --dir ann',
  'vendor sales --dir shop',
]

/** Makes the network in `.mupib` of the working folder and stops it. Returns the release's last answers about it. */
export async function playBusinessHistory(mupib: CommandLine): Promise<Pick<Stock, 'answers' | 'madeAt'>> {
  const answers: Answer[] = []
  fs.mkdirSync(`${mupib.folder}/kept`, { recursive: true })
  try {
    const { bank } = await mupib.run<{ bank: { http: string } }>(
      `testnet up --detach --validators 1 --vendors 0 --iban ${bankIban}`,
    )
    await admit(mupib, bank.http)
    await payFirstBatch(mupib)
    await useTabs(mupib)
    await mupib.run(`bank iban shop ${senderIban} --holder Shop`)
    await mupib.run('bank payout --batch second --out kept/payout-second.xml --previous kept/payout-first.xml --yes')
    for (const command of stockCommands) answers.push({ command, output: await mupib.run(command) })
  } finally {
    await mupib.run('testnet down')
  }
  fs.rmSync(`${mupib.folder}/applications.json`)
  return { answers, madeAt: new Date().toISOString() }
}
