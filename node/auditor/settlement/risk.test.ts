import { describe, expect, it } from 'vitest'
import { blockRisk, unitsText } from './risk.ts'

const terms = { tokenValue: 1n, withholdingBp: 2_000 }
const payments = (count: number, invalid = 0) =>
  Array.from({ length: count }, (_, at) => ({ tokens: 5, invalid: at < invalid ? 1 : 0 }))
const text = (settled: ReturnType<typeof payments>, parts = terms) => {
  const { risk, grossLoss } = blockRisk(settled, parts)
  return [unitsText(risk), unitsText(grossLoss)]
}

describe('the risk of a block', () => {
  it('is the withholding if all is valid, and the invalid tokens less the withholding else', () => {
    expect(text(payments(20))).toEqual(['-20', '0'])
    expect(text(payments(19, 6))).toEqual(['-13', '4.8'])
    expect(text(payments(1, 1))).toEqual(['0', '0.8'])
    expect(text([])).toEqual(['0', '0'])
  })

  it('is exact for any withholding and value', () => {
    expect(text(payments(3, 1), { tokenValue: 7n, withholdingBp: 0 })).toEqual(['7', '7'])
    expect(text(payments(3, 1), { tokenValue: 7n, withholdingBp: 10_000 })).toEqual(['-98', '0'])
    expect(text(payments(1), { tokenValue: 1n, withholdingBp: 3 })).toEqual(['-0.0015', '0'])
    const large = { tokenValue: 2n ** 62n, withholdingBp: 1 }
    expect(text(payments(1), large)).toEqual(['-2305843009213693.952', '0'])
  })
})
