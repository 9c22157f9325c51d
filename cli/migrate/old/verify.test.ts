import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'
import { afterAll, describe, expect, it } from 'vitest'
import { plain } from '../../../proto/formatting.ts'
import { mupib } from '../../testing/programs.ts'
import { jsonOf, linesOf, unpackFixture } from '../testing/fixture.ts'
import { claims } from './claims.ts'
import { verifyOldFile } from './verify.ts'

const dir = unpackFixture()
afterAll(() => rmSync(dir, { recursive: true }))

const genesis = join(dir, 'stopped/genesis.json')
const names = ['duplicate', 'publication', 'revocation', 'trust', 'evidence']

function verify(content: unknown, genesisFile = genesis) {
  writeFileSync(join(dir, 'given.json'), JSON.stringify(content))
  return plain(verifyOldFile(join(dir, 'given.json'), genesisFile).result)
}

const code = (code: string) => expect.objectContaining({ code })

describe('files of 4c72fac', () => {
  it.each(names)('%s.json proves what that release said', name => {
    expect(verify(jsonOf(dir, `files/${name}.json`))).toEqual(jsonOf(dir, `files/${name}.verified.json`))
  })

  it('are checked by the command, against their own genesis file only', async () => {
    const file = join(dir, 'files/duplicate.json')
    const [own, other] = await Promise.all([
      mupib('verify', file, '--genesis', genesis, '--no-json'),
      mupib('verify', file, '--genesis', join(dir, 'hosts/bank/genesis.json')),
    ])
    expect(own.output).toMatch(/^proved +token bank-5-0 is a duplicate/)
    expect([own.exitCode, other.exitCode, JSON.parse(other.errors).error.code]).toEqual([0, 1, 'bad_proof'])
  })

  it('prove nothing once a digit is changed in any of their bytes', () => {
    const changed = (hex: string) => `${hex.slice(0, -1)}${hex.endsWith('0') ? 1 : 0}`
    for (const name of ['duplicate', 'trust']) {
      const text = JSON.stringify(jsonOf(dir, `files/${name}.json`))
      const parts = [...text.matchAll(/[0-9a-f]{64,}/g)]
      expect(parts.length).toBeGreaterThan(6)
      for (const { 0: hex, index } of parts) {
        // the last bytes of a record are its signature, for which the ledger's verdict vouches
        const [head, tail] = text.slice(0, index).endsWith('"firstRecord":"')
          ? [hex.slice(0, -128), hex.slice(-128)]
          : [hex, '']
        const forged = text.slice(0, index) + changed(head) + tail + text.slice(index + hex.length)
        expect(() => verify(JSON.parse(forged)), text.slice(index - 20, index)).toThrow(code('bad_proof'))
      }
    }
  })

  it('are refused with other terms, a missing step, or a wrong form', () => {
    const trust = jsonOf(dir, 'files/trust.json')
    for (const terms of [{ w0: 11 }, { model: 'optimistic' }, { rounding: 'carry' }])
      expect(() => verify({ ...trust, terms: { ...trust.terms, ...terms } })).toThrow(/other terms/)
    expect(() => verify({ ...trust, steps: trust.steps.slice(1) })).toThrow(/one is missing/)
    for (const name of names)
      expect(() => verify({ ...jsonOf(dir, `files/${name}.json`), network: 1 })).toThrow(code('bad_input'))
    expect(() => verify({ format: 'other' })).toThrow(code('bad_input'))
  })

  it("hold or fail as evidence exactly where they did in that release's own tests", () => {
    const judged = linesOf(dir, 'files/judged.jsonl')
    const genesisFile = join(dir, 'judged-genesis.json')
    for (const { genesis, evidence, guilt, refusal } of judged) {
      writeFileSync(genesisFile, genesis)
      const check = () => verify(JSON.parse(evidence), genesisFile)
      if (guilt) expect(check()).toEqual({ holds: true, network: JSON.parse(genesis).network, ...guilt })
      else expect(check, refusal).toThrow(code('bad_proof'))
    }
    const kindsWhere = (field: string) =>
      new Set(judged.filter(row => row[field]).map(row => JSON.parse(row.evidence).kind))
    const kinds = claims.map(({ kind }) => kind)
    expect(kindsWhere('guilt')).toEqual(new Set(kinds))
    expect(kindsWhere('refusal')).toEqual(new Set([...kinds, 'number_reuse']))
  })
})

it('only migrate, verify and user restore load the readers of old formats, and only when they run', async () => {
  const { metafile } = await build({
    entryPoints: ['cli/main.ts'],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    write: false,
    metafile: true,
  })
  const isInside = (file: string) => /^cli\/migrate\/(?!commands\.ts|old-network\.ts)/.test(file)
  const entrances = Object.entries(metafile.inputs)
    .filter(([file]) => !isInside(file))
    .flatMap(([file, { imports }]) =>
      imports.filter(({ path }) => isInside(path)).map(({ kind, path }) => `${file} ${kind} ${path}`),
    )
  expect(entrances.sort()).toEqual([
    'cli/migrate/commands.ts dynamic-import cli/migrate/migrate.ts',
    'cli/verify/commands.ts dynamic-import cli/migrate/old/verify.ts',
    'cli/wallet/operations.ts dynamic-import cli/migrate/old/backup.ts',
  ])
})
