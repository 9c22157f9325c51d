// An editor shows the doc comment of each export of the package, so each must have one, with an example.
import { expect, test } from 'vitest'
import { declarationsOf, libraryPage, packageEntries } from './library-page.ts'

test.for(packageEntries())('every export of %s has a doc comment with an example', ([, file]) => {
  const declarations = [...declarationsOf(file)]
  expect(declarations.length).toBeGreaterThan(2)
  const bare = declarations.filter(([, { comment }]) => !/\w.*\n@example\n\S/s.test(comment))
  expect(bare.map(([name]) => name)).toEqual([])
})

test('the page of the library explains every option', () => {
  const options = libraryPage()
    .split('\n### ')
    .filter(section => /^\w*(Options|Limits|Route)\n/.test(section))
    .flatMap(section => section.match(/^\| `.*/gm) ?? [])
  expect(options).toContain('| `seed?` | `number` | Everything that is drawn at random follows from it. Default 1. |')
  expect(options.filter(row => row.endsWith('|  |'))).toEqual([])
})
