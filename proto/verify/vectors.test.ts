// The test vectors that ship with docs/specification/proofs.md. `npx vitest run proto/verify -u` writes them anew.
import * as fs from 'node:fs'
import { expect, it } from 'vitest'
import { toJson } from '../formatting.ts'
import { genesisToJson } from '../genesis.ts'
import { verify } from './library.ts'
import { invalidVectors } from './testing/invalid-vectors.ts'
import { validVectors, workedValues } from './testing/valid-vectors.ts'
import { geneses } from './testing/vector-parts.ts'

const file = 'docs/reference/proof-vectors.json'
const shipped = JSON.parse(fs.readFileSync(file, 'utf8'))

const run = ({ proof, genesis, knownCharters }) =>
  verify(
    typeof proof === 'string' ? proof : JSON.stringify(proof),
    JSON.stringify(shipped.geneses[genesis]),
    knownCharters && { charters: JSON.stringify({ charters: knownCharters }) },
  )

it('ships what the generator makes', async () => {
  const made = {
    geneses: Object.fromEntries(Object.entries(geneses).map(([name, one]) => [name, JSON.parse(genesisToJson(one))])),
    worked: workedValues(),
    valid: validVectors,
    invalid: invalidVectors.map(({ words: _, ...vector }) => vector),
  }
  await expect(`${JSON.stringify(JSON.parse(toJson(made)), undefined, 2)}\n`).toMatchFileSnapshot(`../../${file}`)
})

it.for(shipped.valid)('accepts $name', async vector => {
  const { holds: _, network: __, statement, ...facts } = await run(vector)
  const { holderSigned, ...proves } = vector.proves
  expect(facts).toEqual(proves)
  expect(statement.includes('the holder did not sign')).toBe(holderSigned === false)
})

it.for(shipped.invalid)('refuses by check $check: $name', async vector => {
  const { words } = invalidVectors.find(({ name }) => name === vector.name)!
  const code = vector.check === 1 ? 'bad_input' : 'bad_proof'
  await expect(run(vector)).rejects.toMatchObject({ code, message: expect.stringContaining(words) })
})

it('has an invalid vector for each check on the page, and for no other', () => {
  const page = fs.readFileSync('docs/specification/proofs.md', 'utf8')
  const [, section] = page.split(/^## (?:The checks|What a valid).*$/m)
  const onPage = [...section.matchAll(/^(\d+)\. /gm)].map(([, number]) => Number(number))
  expect([...new Set(shipped.invalid.map(({ check }) => check))]).toEqual(onPage)
})
