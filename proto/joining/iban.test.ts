import { expect, it } from 'vitest'
import { isInEea, isInSepa, sepaName } from './iban.ts'

it.for([
  ['DE FR NO IS LI', true, true],
  ['AL ME MK MD RS CH GB MC SM AD VA GI', true, false],
  ['BR TR XK', false, false],
] as const)('%s: in SEPA is %s, and in the EEA %s', ([countries, inSepa, inEea]) => {
  for (const country of countries.split(' '))
    expect([isInSepa(country), isInEea(country)], country).toEqual([inSepa, inEea])
})

it('spells letters that are no Latin one with an accent', () => {
  expect(['Đorđe Đokić', 'Þór Ægisson', 'Cœur d’Or'].map(sepaName)).toEqual([
    'Dorde Dokic',
    'Thor AEgisson',
    "Coeur d'Or",
  ])
})
