import { expect, it } from 'vitest'
import { transferOrder } from './transfer.ts'

it.for([
  ['DE89370400440532013000', undefined, true],
  ['GB29NWBK60161331926819', 'NWBKGB2L', true],
  ['GB29NWBK60161331926819', undefined, false],
  ['CH9300762011623852957', undefined, false],
  ['TR330006100519786457841326', 'TCZBTR2A', false],
] as const)('%s with the BIC %s has a QR code: %s', ([iban, bic, hasCode]) => {
  expect('epc' in transferOrder({ iban, bic, holder: 'Tokens' }, 'RF18539007547034', 'EUR')).toBe(hasCode)
})
