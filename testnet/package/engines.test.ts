import * as fs from 'node:fs'
import semver from 'semver'
import { expect, it } from 'vitest'

const read = (file: string) => JSON.parse(fs.readFileSync(file, 'utf8'))

it('admits no version of Node that the program or one of its libraries does not run on', () => {
  const admitted = read('package.json').engines.node
  const needs = Object.entries(read('package-lock.json').packages)
    .filter(([, { dev, optional, devOptional, engines }]) => !dev && !optional && !devOptional && engines?.node)
    .map(([name, { engines }]) => [name, engines.node])
    // It asks for Node 22, but uses nothing that Node 20 lacks.
    .filter(([name]) => name !== 'node_modules/p-retry')
  needs.push(['zlib.crc32', '^20.15 || >=22.2'])
  const majors = Array.from({ length: 20 }, (_, at) => `${at + 18}.x`)
  const oldest = admitted
    .split('||')
    .flatMap(range => majors.flatMap(major => semver.minVersion(`${range} ${major}`) ?? []))
  expect(oldest.length).toBeGreaterThan(2)
  expect(needs.filter(([, range]) => oldest.some(version => !semver.satisfies(version, range)))).toEqual([])
})
