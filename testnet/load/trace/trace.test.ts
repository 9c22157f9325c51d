// The trace format: what is read, what is refused and how the refusal helps, and that the shipped trace is the generator's.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { dayModel, generateTrace } from './model.ts'
import { generatePaperTrace, type PaperTrace } from './paper.ts'
import { readTable } from './table.ts'
import { behaviours, formatTrace, parseTrace, readTrace } from './trace.ts'

const header = 'time,user,vendor,item,price,behaviour'

function refusalOf(text: string): MupibError {
  try {
    parseTrace(text)
  } catch (error) {
    if (error instanceof MupibError) return error
    throw error
  }
  throw new Error('accepted')
}

describe('parseTrace', () => {
  test('reads purchases; without a behaviour they are honest, without a zone times are UTC', () => {
    const text = 'user,time,vendor,item,price\nanna,2026-03-02 08:15,news,"an article, long",2\n'
    expect(parseTrace(text)).toEqual([
      {
        time: Date.UTC(2026, 2, 2, 8, 15),
        user: 'anna',
        vendor: 'news',
        item: 'an article, long',
        price: 2n,
        behaviour: 'honest',
      },
    ])
  })

  test.each([
    ['time,user,vendor,item\n', 1, /no column "price"/],
    ['Sales\n\nTime;User;Vendor;Item;Cost\n', 3, /no column "price"/],
    [`${header},Price\n`, 1, /"price" stands twice/],
    [`${header}\n03/02/2026 08:00,anna,news,article,2,\n`, 2, /whether the day or the month comes first/],
    [`${header}\n2026-03-02 13:00 PM,anna,news,article,2,\n`, 2, /no time/],
    [`${header}\n2026-03-02 08:00 EST,anna,news,article,2,\n`, 2, /no time/],
    [`${header}\r\n2026-03-02 08:00,a,b,"two\r\nlines",2,\r\n\r\n2026-03-02 08:00,a,b,"c\r\nd",0,`, 5, /no price/],
    [`Sales\n${header}\n2026-03-02 08:00,a,b,12" record,2,\n`, 3, /a quote in the middle/],
    // a decimal comma must not turn 3,50 into 3
    ['time,user,vendor,item,price,\n2026-03-02 08:00,a,b,c,3,50\n', 2, /6 fields where the header names 5/],
    ['time,user,vendor,item,price,note\n2026-03-02 08:00,a,b,c,3,50,\n', 2, /7 fields where the header names 6/],
    [`${header}\n2026-03-02 08:00,a,b,c,3`, 2, /5 fields where the header names 6/],
    [`${header}\n`, 1, /no purchase/],
    [
      `${header}\n2026-03-02T08:00:00Z,anna,news,article,2,honest\nyesterday,anna,news,article,2,honest\n`,
      3,
      /no time/,
    ],
    [`${header}\n2026-13-02T08:00:00Z,anna,news,article,2,honest\n`, 2, /no time/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,article,0,honest\n`, 2, /no price/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,article,1.5,honest\n`, 2, /no price/],
    [`${header}\n2026-03-02T08:00:00Z,Anna B,news,article,2,honest\n`, 2, /no name of a user/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,article,2,nice\n`, 2, /no behaviour/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,article,2,honest:1\n`, 2, /no behaviour/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,article,2,double-spend:0\n`, 2, /no behaviour/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,article,2,double-spend:1:2\n`, 2, /no behaviour/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,,2,honest\n`, 2, /no name or too long/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,article,2,honest,more\n`, 2, /7 fields where the header names 6/],
    [`${header}\n2026-03-02T08:00:00Z,anna,news,"article,2,honest\n`, 2, /never closed/],
    [`${header}\n2026-02-30T08:00:00Z,anna,news,article,2,honest\n`, 2, /no time/],
    [`${header}\n2026-03-02T08:00:00Z,anna,bank,article,2,honest\n`, 2, /no vendor can be called "bank"/],
  ])('refuses %j with line %i and a hint', (text, line, message) => {
    const refusal = refusalOf(text)
    expect(refusal.code).toBe('bad_input')
    expect(refusal.fields.line).toBe(line)
    expect(refusal.message).toMatch(message)
    expect(refusal.hint).toBeTruthy()
  })

  test('a double spend may say of how many tokens, and is written as it was read', () => {
    const lines = ['anna,news,article,4,double-spend:3', 'anna,news,article,4,double-spend']
    const text = `${header}\n${lines.map(line => `2026-03-02T08:00:00Z,${line}\n`).join('')}`
    const purchases = parseTrace(text)
    expect(purchases.map(({ doubleSpends }) => doubleSpends)).toEqual([3, undefined])
    expect(formatTrace(purchases)).toBe(text)
  })

  test('reads what spreadsheets and other systems write', () => {
    const [plain] = parseTrace(`${header}\n2026-03-02T08:00:00.123Z,anna,news,"tea; milk",2,\n`)
    const written = [
      `${header}\r\n2026-03-02T08:00:00.123Z,anna,news,tea; milk,2,\n,,,,,\r\n`,
      `${header}\n2026-03-02T08:00:00.123456Z,anna,news,tea; milk,2,\n`,
      ...[';', '\t', '|'].map(mark =>
        `\n${header}\n2026-03-02T08:00:00.123Z,anna,news,"tea; milk",2,\n,,,,,`.replaceAll(',', mark),
      ),
      `sep=,\r"Sales; March\r\r Time ,USER,"Vendor ",Item,Price,Behavior\r2026-03-02T08:00:00.123Z,anna,news,tea; milk,2,Honest`,
      `${header},\n2026-03-02T08:00:00.123Z,anna,news,tea; milk,2,,\n`,
      `${header}\n2026-03-02T08:00:00.123Z,anna,news,tea; milk,2,,\n`,
      `,${header}\n0,2026-03-02T08:00:00.123Z,anna,news,tea; milk,2,\n`,
      ...[
        '2026-03-02 03:00:00.123 -0500',
        '2026-03-02 09:00:00.123+01',
        '2026/3/2 8:00:00.123 UTC',
        '"02.03.2026 08:00:00,123"',
        '2026-03-02 1:30:00.123 pm +05:30',
      ].map(time => `${header}\n${time},anna,news,tea; milk,2,\n`),
    ]
    for (const text of written) expect(parseTrace(text)).toEqual([plain])
  })

  test('ignores other columns and sorts by time, and says each once', () => {
    const rows = ['08:00,a,b,first', '08:01,a,b,second', '08:01,a,b,third', '08:02,a,b,fourth']
    for (const order of [
      [3, 2, 1, 0],
      [1, 3, 0, 2],
    ]) {
      const lines = order.map(at => `${at},2026-03-02 ${rows[at]},2,red\n`).join('')
      const notes: string[] = []
      const purchases = parseTrace(`ID,time,user,vendor,item,price,colour\n${lines}`, {
        note: text => notes.push(text),
      })
      expect(purchases.map(({ item }) => item)).toEqual(['first', 'second', 'third', 'fourth'])
      expect(notes).toEqual(['ignoring the columns "ID", "colour"', expect.stringContaining('were sorted')])
    }
  })

  test('refuses a price that one payment cannot cover', () => {
    const text = `${header}\n2026-03-02 08:00,a,b,c,2048,\n2026-03-02 08:00,a,b,c,2050,\n`
    expect(() => parseTrace(text, { tokenValue: 2n })).toThrow('line 3: a price of 2050 is above the limit of 2048')
    expect(() => parseTrace(text, { tokenValue: 5n })).toThrow('line 2: a price of 2048 cannot be paid')
  })

  const pricesOf = (mark: string, prices: string[], options = {}) =>
    parseTrace(
      [
        'time,user,vendor,item,price'.replaceAll(',', mark),
        ...prices.map(price => ['2026-03-02 08:00', 'a', 'b', 'c', price].join(mark)),
      ].join('\n'),
      options,
    ).map(({ price }) => price)
  const major = { prices: 'major' }

  test('reads major units only if told so, because spreadsheets save 20.00 as 20', () => {
    expect(pricesOf(',', ['19.99', '20', '0.5'], major)).toEqual([1999n, 2000n, 50n])
    expect(pricesOf(';', ['19,99', '20', '19.99'], major)).toEqual([1999n, 2000n, 1999n])
    expect(pricesOf(',', ['20'], { ...major, currency: { code: 'JPY', decimals: 0 } })).toEqual([20n])
    const hinted = expect.objectContaining({ hint: expect.stringContaining('--prices major') })
    expect(() => pricesOf(',', ['20', '19.99'])).toThrow(hinted)
    expect(() => pricesOf(';', ['20', '19,99'])).toThrow(hinted)
  })

  test.each([
    [',', '"1,000"'],
    [',', '"19,99"'],
    [';', '1.000'],
    [';', '1,000'],
    [';', '1.234,50'],
    [',', '19.999'],
    [',', '0.00'],
    [',', '-1.00'],
  ])('beside %j, takes %s for no price in major units', (mark, price) => {
    expect(() => pricesOf(mark, [price], major)).toThrow(/line 2: .* is no price/)
  })

  test('with denominations, limits the prices only of users who cheat', () => {
    const options = { tokenValue: 1n, denominations: true }
    const [large, cheat] = ['2026-03-02 08:00,a,b,c,1999,', '2026-03-02 08:00,a,b,c,1,forged']
    expect(parseTrace(`${header}\n${large}\n${cheat.replace(',a,', ',z,')}`, options)).toHaveLength(2)
    expect(() => parseTrace(`${header}\n${large}\n${cheat}`, options)).toThrow('line 2: a price of 1999 is above')
    expect(() => parseTrace(`${header}\n${cheat}\n${large}`, options)).toThrow('line 3: a price of 1999 is above')
  })

  test('refuses a row of too many separators before it holds their cells', () => {
    expect(refusalOf(`${header}\n${','.repeat(140_000)}`).message).toBe('line 2: a row of more than 65536 bytes')
  })

  test('refuses more rows than its limit, of which empty ones do not count', () => {
    const layout = { required: ['a'], optional: [], synonyms: new Map(), rowsMax: 2, rowsName: 'rows' }
    const read = text => readTable(Buffer.from(text), layout, () => {})
    expect(read('a\n"x\ny"\n,,\nx\n')).toEqual([])
    expect(() => read('a\n"x\ny"\n,,\nx\nx')).toThrow('line 6: more than 2 rows')
  })

  test('reads UTF-16 with its mark, and refuses what is no UTF-8', () => {
    const folder = mkdtempSync(join(tmpdir(), 'mupib-trace-'))
    const file = join(folder, 'trace.csv')
    const text = `${header}\n2026-03-02T08:00:00Z,anna,news,café,2,honest\n`
    try {
      writeFileSync(file, `\ufeff${text}`, 'utf16le')
      expect(readTrace(file)).toEqual(parseTrace(text))
      writeFileSync(file, text, 'latin1')
      expect(() => readTrace(file)).toThrow(/trace\.csv cannot be read as text in UTF-8/)
    } finally {
      rmSync(folder, { recursive: true })
    }
  })

  test('names the file', () => {
    expect(() => readTrace('/nowhere/trace.csv')).toThrow(/\/nowhere\/trace\.csv/)
  })
})

describe('generateTrace', () => {
  test('the same seed gives the same trace, another seed another', () => {
    const purchases = generateTrace(dayModel)
    expect(formatTrace(generateTrace(dayModel))).toBe(formatTrace(purchases))
    expect(formatTrace(generateTrace({ ...dayModel, seed: 2 }))).not.toBe(formatTrace(purchases))
  })

  test('is read back as it was made, and is the trace that ships', () => {
    const purchases = generateTrace(dayModel)
    expect(parseTrace(formatTrace(purchases))).toEqual(purchases)
    expect(readFileSync(new URL('../traces/day.csv', import.meta.url), 'utf8')).toBe(formatTrace(purchases))
  })

  test('the shipped trace holds some 2,000 purchases by 20 users at 5 vendors, with every behaviour', () => {
    const purchases = generateTrace(dayModel)
    expect(purchases.length).toBeGreaterThan(1_800)
    expect(purchases.length).toBeLessThan(2_200)
    expect(new Set(purchases.map(purchase => purchase.user)).size).toBe(20)
    expect(new Set(purchases.map(purchase => purchase.vendor)).size).toBe(5)
    expect(new Set(purchases.map(purchase => purchase.behaviour))).toEqual(new Set(behaviours))
  })
})

describe('generatePaperTrace', () => {
  const model: PaperTrace = {
    seed: 3,
    users: 4,
    slots: 2_000,
    costs: [2, 6],
    frequency: 0.25,
    doubleSpendRate: 0.1,
    per: 'token',
    tokenValue: 10n,
  }

  test('users buy at the given rate, at every vendor alike, and cheat at the given rate', () => {
    const purchases = generatePaperTrace(model)
    expect(purchases.length / (model.users * model.slots)).toBeCloseTo(model.frequency, 1)
    const atFirst = purchases.filter(({ vendor }) => vendor === 'vendor-01')
    expect(atFirst.length / purchases.length).toBeCloseTo(0.5, 1)
    expect(atFirst.every(({ price }) => price === 20n)).toBe(true)
    const tokens = purchases.reduce((sum, { price }) => sum + Number(price / model.tokenValue), 0)
    const again = purchases.reduce((sum, { doubleSpends = 0 }) => sum + doubleSpends, 0)
    expect(again / tokens).toBeCloseTo(model.doubleSpendRate, 1)
    expect(parseTrace(formatTrace(purchases))).toEqual(purchases)
  })

  test('with q of transactions, one token of a purchase is spent again at most', () => {
    const purchases = generatePaperTrace({ ...model, per: 'transaction' })
    expect(new Set(purchases.map(({ doubleSpends }) => doubleSpends))).toEqual(new Set([undefined, 1]))
  })
})
