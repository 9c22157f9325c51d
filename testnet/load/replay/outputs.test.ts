import * as fs from 'node:fs'
import { describe, expect, it } from 'vitest'
import { folderWith } from '../../../cli/testing/folder.ts'
import { run as runHere } from '../../../cli/testing/in-process.ts'
import { formatTrace, readTrace } from '../trace/trace.ts'
import { checkOutputs, proofFileIn } from './outputs.ts'

const key = `{"algorithm":"ed25519","seed":"${'5a'.repeat(32)}"}`
const genesis = JSON.stringify({ format: 1, authority: {}, roots: ['-----BEGIN CERTIFICATE-----\n'] }, undefined, 2)
const refused = expect.objectContaining({ code: 'usage', message: expect.stringContaining('no output may replace') })

describe('testnet run', () => {
  const trace = 'time,user,vendor,item,price\n2027-02-01T08:00:00Z,ann,stall,tea,2\n'

  it.each([
    ['its trace', '--outcomes', 'day.csv'],
    ['its trace under another name', '--outcomes', 'same.csv'],
    ['a key', '--outcomes', 'spare.txt'],
    ['the genesis file of another network', '--proofs', 'other'],
  ])('refuses to replace %s before it starts anything', async (_, flag, name) => {
    const at = folderWith({ 'day.csv': trace, 'spare.txt': key, 'other/genesis.json': genesis })
    fs.symlinkSync('day.csv', at('same.csv'))
    const { errors } = await runHere('testnet', 'run', at('day.csv'), flag, at(name), '--dir', at('net'))
    expect(JSON.parse(errors).error).toEqual(refused)
  })

  it('may write its proofs over earlier ones, and beside the genesis file of its own network', () => {
    const earlier = { [proofFileIn('proofs', '11')]: '{}', 'proofs/genesis.json': `${genesis}\n` }
    const at = folderWith({ ...earlier, 'net/network.json': '{}', 'net/genesis.json': genesis })
    const checking = (proofs: string, outcomes: string) => () =>
      checkOutputs(at('day.csv'), at('net'), { proofs: at(proofs), outcomes: at(outcomes) })
    for (const folder of ['proofs', 'net', 'new']) expect(checking(folder, `${folder}/outcomes.csv`)).not.toThrow()
    expect(checking('new', 'new/genesis.json')).toThrow('--proofs writes')
  })
})

it('a trace whose items look like formulas is written as text, and reads back the same', () => {
  const items = ['=SUM(A1)', '-20% off', '+1', '@noon', "'=quoted", "'plain", ' =spaced ', 'a;=b']
  const purchases = items.map(item => ({
    time: 0,
    user: 'ann',
    vendor: 'stall',
    item,
    price: 2n,
    behaviour: 'honest' as const,
  }))
  const written = formatTrace(purchases)
  expect(written).not.toMatch(/,"? *[=+@-]/)
  expect(readTrace(folderWith({ 'day.csv': written })('day.csv'))).toEqual(purchases)
})
