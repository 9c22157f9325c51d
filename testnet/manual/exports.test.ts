// An editor shows the doc comment of each export of the package, so each must have one, with an example.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, test } from 'vitest'
import { root } from '../../cli/built.js'

const read = file => fs.readFileSync(path.join(root, file), 'utf8')
const declaration = /(\/\*\*(?:(?!\*\/).)*\*\/\n)?^export (?:async )?(?:interface|type|function|class|const) (\w+)/gms
const reexport = /^export (?:type )?(\*|\{[^}]*\}) from '(.*)'/gm

/** Returns the doc comment of each name that a file exports. */
function commentsOf(file) {
  const text = read(file)
  const comments = new Map([...text.matchAll(declaration)].map(([, comment = '', name]) => [name, comment]))
  for (const [, names, from] of text.matchAll(reexport)) {
    const theirs = commentsOf(path.join(path.dirname(file), from))
    if (names === '*') for (const [name, comment] of theirs) comments.set(name, comment)
    else
      for (const [, name, alias] of names.matchAll(/(?:type )?(\w+)(?: as (\w+))?/g))
        comments.set(alias ?? name, theirs.get(name) ?? '')
  }
  return comments
}

const entries = Object.values(JSON.parse(read('package.json')).exports)
  .filter(({ types }) => types !== undefined)
  .map(({ types }) => types.replace('./dist/types/', '').replace('.d.ts', '.ts'))

test.for(entries)('every export of %s has a doc comment with an example', entry => {
  const comments = [...commentsOf(entry)]
  expect(comments.length).toBeGreaterThan(2)
  expect(comments.filter(([, comment]) => !/\w.*@example\s+\* \S/s.test(comment)).map(([name]) => name)).toEqual([])
})
