import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, expect, it } from 'vitest'
import { asReport, camtOf, senderIban, type TestEntry, zipOf } from '../../../../cli/bank/wires/testing/statements.ts'
import { run } from '../../../../cli/testing/in-process.ts'

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'camt-'))
afterAll(() => fs.rmSync(folder, { recursive: true }))
const file = path.join(folder, 'statement.xml')

async function dryRun(text: string | Buffer | undefined, ...flags: string[]) {
  if (text !== undefined) fs.writeFileSync(file, text)
  const { output, errors } = await run('bank', 'import', file, '--dry-run', '--dir', folder, ...flags)
  return { output, error: errors && JSON.parse(errors).error }
}
const day = { id: 'one', date: '2027-01-04', opening: -50 }
const camt = (entries: TestEntry[], version?: '02' | '04' | '08') => camtOf([{ ...day, entries }], version)
const entriesOf = async (text: string | Buffer) => JSON.parse((await dryRun(text)).output).statements[0].entries

it.for(['02', '04', '08'] as const)('reads the booked entries of version %s, and their sums', async version => {
  const entries = [
    { amount: 1999, name: 'Müller & <Söhne>', text: ['first', 'second'], reference: 'RF18539007547034' },
    { amount: 700, status: 'PDNG' },
    { amount: -30, isReversal: true },
    { amount: 5, isReturn: true },
  ]
  const { output, error } = await dryRun(camt(entries, version))
  expect(error).toBe('')
  const first = { name: 'Müller & <Söhne>', iban: senderIban, text: 'first second', reference: 'RF18539007547034' }
  expect(JSON.parse(output)).toMatchObject({
    credits: '2004',
    debits: '30',
    statements: [
      {
        opening: '-50',
        closing: '1924',
        notBooked: 1,
        entries: [
          { position: '1', amount: '1999', isReturn: false, ...first },
          { position: '3', amount: '-30', isReturn: true },
          { position: '4', amount: '5', isReturn: true },
        ],
      },
    ],
  })
  expect((await dryRun(undefined, '--no-json')).output).toMatch(/1 +2027-01-04 +19\.99 EUR +Müller & <Söhne>/)
})

it.for([
  ['details that add up', [{ amount: 10 }, { amount: 20 }], ['10', '20'], false],
  ['a debit among the details', [{ amount: 35 }, { amount: -5 }], ['35', '-5'], false],
  ['details that do not add up', [{ amount: 10 }, { amount: 30 }], ['30'], true],
  ['a detail without its amount', [{ amount: 30 }, {}], ['30'], true],
  ['only one of its details', [{ amount: 10, text: 'mine' }], ['30'], true],
  ['no details', [], ['30'], true],
] as const)('takes a batch with %s either as a whole or in parts', async ([, details, amounts, isSum]) => {
  const entries = await entriesOf(camt([{ amount: 30, batch: { id: 'b', count: 2 }, details }]))
  expect(entries).toMatchObject(amounts.map(amount => ({ amount, isSum, text: '' })))
})

it("takes the entry's amount where its only detail has another", async () => {
  expect(await entriesOf(camt([{ amount: 30, details: [{ amount: 64, text: 'mine' }] }]))).toMatchObject([
    { amount: '30', text: 'mine' },
  ])
})

it('reads amounts in any decimal form, prefixes of namespaces, UTF-16, and a return that only RRTN marks', async () => {
  const text = camt([{ amount: 100 }, { amount: 47_440 }, { amount: 50 }])
    .replace('>1.00<', '>01.00000<')
    .replace('>474.40<', '>474.4<')
    .replaceAll('>0.50<', '>.5<')
    .replace('ESCT', 'RRTN')
    .replace(/<(\/?)(?=[A-Z])/g, '<$1c:')
    .replace('xmlns=', 'xmlns:c=')
  expect(await entriesOf(Buffer.from(`\ufeff${text}`, 'utf16le'))).toMatchObject([
    { amount: '100', isReturn: true },
    { amount: '47440', isReturn: false },
    { amount: '50' },
  ])
})

it('reads a declared code page, and says what to do with an undeclared one or a folder', async () => {
  const text = camt([{ amount: 1, name: 'Müßig' }])
  expect(await entriesOf(Buffer.from(text.replace('UTF-8', 'ISO-8859-1'), 'latin1'))).toMatchObject([{ name: 'Müßig' }])
  expect((await dryRun(Buffer.from(text, 'latin1'))).error.hint).toMatch(/encoding="ISO-8859-15".*get the file again/)
  expect((await run('bank', 'import', folder, '--dry-run')).errors).toContain('is a folder')
})

const good = camt([{ amount: 100, text: 'words' }])
it.for([
  ['version 03', good.replace('001.08', '001.03')],
  ['version 14', good.replace('001.08', '001.14')],
  ['a wrong declaration of UTF-16', good.replace('UTF-8', 'utf-16')],
  ['an archive in an archive', zipOf({ 'a.zip': zipOf({ 'empty.txt': '', 'a.xml': good }) })],
  ['the Austrian namespace', good.replace(/urn:[^"]*/, 'ISO:camt.053.001.02:APC:STUZZA:payments:003')],
  ['a report', asReport(good).replace('CLBD', 'ITBD')],
  ['a page between two others', good.replace(/OPBD|CLBD/g, 'ITBD')],
  [
    "a page that also has the day's balances",
    good.replace(/<Bal>.*<\/Bal>/, both => both.replaceAll('0.50', '9.00') + both.replace(/OPBD|CLBD/g, 'ITBD')),
  ],
  ['an archive with other files', zipOf({ 'days/': '', 'days/a.pdf': '%PDF', 'days/a.xml': good, 'b.xml': '<html/>' })],
] as const)('reads %s', async ([, text]) => {
  const { output, error } = await dryRun(text)
  expect([error, JSON.parse(output).statements]).toMatchObject(['', [{ opening: '-50', closing: '50' }]])
})

it('refuses an archive that would unpack to more than a file may have', async () => {
  expect((await dryRun(zipOf({ 'a.xml': good, 'b.xml': good }, 2 ** 27 + 1))).error).toMatchObject({
    code: 'too_large',
  })
})

it('refuses an archive by the number of its files, before it lists them, and counts those of inner archives', async () => {
  const declaring = (archive: Buffer, count: number) => {
    archive.writeUInt32LE(count * 0x10001, archive.length - 14)
    return archive
  }
  const many = declaring(zipOf({ 'a.xml': good }), 20_001)
  const nested = zipOf({ 'a.xml': good, 'b.zip': declaring(zipOf({ 'a.xml': good }), 19_999) })
  for (const [archive, message] of [
    [many, '20001 files where at most 20000'],
    [nested, '19999 files where at most 19998'],
  ] as const)
    expect((await dryRun(archive)).error).toMatchObject({
      code: 'too_large',
      message: expect.stringContaining(message),
    })
})

it('says that no gap helps if the real bank gives no opening balance', async () => {
  expect((await dryRun(good.replace(/<Bal>.*?<\/Bal>/, ''))).error).toMatchObject({
    message: expect.stringContaining('no opening balance'),
    hint: expect.stringMatching(/never have this one.*ask it for camt.053/),
  })
})

it.for([
  ['wrong sums', camtOf([{ ...day, entries: [], closing: 1 }]), 'do not add up'],
  ['an entry in another currency', good.replace('"EUR">1.00', '"CHF">1.00'), 'entry 1 is in CHF'],
  ['a part of a cent', good.replace('>1.00<', '>1.001<'), 'no amount in EUR'],
  ['a negative amount', good.replace('>1.00<', '>-1.00<'), 'no amount in EUR'],
  ['no closing balance', good.replace('CLBD', 'CLAV'), 'no closing balance'],
  ['the first version', good.replace('001.08', '001.01'), 'is camt.053.001.01'],
  ['an unknown encoding', good.replace('UTF-8', 'klingon'), 'as text in KLINGON'],
  [
    'archives within one another',
    [1, 2, 3, 4].reduce(inner => zipOf({ 'a.zip': inner }), good),
    'packed in an unusual way',
  ],
  ['a report without balances', asReport(good).replace(/<Bal>.*<\/Bal>/, ''), 'no opening balance'],
  ['MT940', ':20:X\n:25:37040044/0532013000\n', 'is MT940'],
  ['CSV', Buffer.from('Datum;Betrag;Währung\n', 'latin1'), 'is CSV'],
  ['a damaged archive', zipOf({ 'a.xml': good }).fill(7, 60, 64), 'damaged'],
  ['an archive with more than it declares', zipOf({ 'a.xml': good }, 10), 'damaged'],
  ['a faulty file in an archive', zipOf({ 'a.xml': good.replace('>1.00<', '>2.00<') }), 'statement.xml/a.xml'],
  ['an archive', 'PK\x03\x04', 'is a ZIP archive'],
  ['other XML', '<html/>', 'no ISO 20022 document'],
  ['no statement', camtOf([]), 'holds no statement'],
  ['a file that was cut off', good.slice(0, -30), 'not well-formed'],
  ['an empty file', '', 'not well-formed'],
  ['entities', good.replace('<Document', '<!DOCTYPE d [<!ENTITY e "x">]><Document').replace('words', '&e;'), 'DOCTYPE'],
  ['endless nesting', good.replace('words', '<a>'.repeat(100)), 'too many elements'],
  ['an endless text', good.replace('words', 'x'.repeat(2 ** 21)), 'too much text'],
] as const)('refuses %s, and names the cause', async ([, text, cause]) => {
  expect((await dryRun(text)).error).toMatchObject({ code: 'bad_input', message: expect.stringContaining(cause) })
})

it("leads from the real bank's status report to cancel-payout", async () => {
  expect((await dryRun(good.replace('camt.053.001.08', 'pain.002.001.10'))).error).toMatchObject({
    message: expect.stringContaining('status report'),
    hint: expect.stringContaining('cancel-payout'),
  })
})

it('refuses an oversized file without reading it', async () => {
  fs.truncateSync(file, 2 ** 28 + 1)
  expect((await dryRun(undefined)).error).toMatchObject({ code: 'too_large' })
})
