import { expect, it } from 'vitest'
import { type StatementOfJson, statementsToCsv, statementToCsv } from './json.ts'

it("keeps a statement's references text and its debits numbers", () => {
  const row = {
    entry: 4,
    time: '2027-02-01T08:00:00.000Z',
    kind: 'debit',
    reference: '-2+3',
    amount: '-70',
    balance: '5',
  }
  const statement = { account: { role: 'user', name: 'ann' }, rows: [row] } as unknown as StatementOfJson
  const line = "4,2027-02-01T08:00:00.000Z,debit,'-2+3,-70,5"
  expect(statementToCsv(statement)).toBe(`entry,time,kind,reference,amount,balance\r\n${line}\r\n`)
  expect(statementsToCsv([statement]).split('\r\n')[1]).toBe(`user,ann,${line}`)
})
