import * as fs from 'node:fs'
import semver from 'semver'
import { expect, it } from 'vitest'

const read = (file: string) => JSON.parse(fs.readFileSync(file, 'utf8'))

it('admits no Node that is too old for one of its libraries', () => {
  const oldest = semver.minVersion(read('package.json').engines.node)
  const needs = Object.entries(read('package-lock.json').packages)
    .filter(([, { dev, optional, devOptional, engines }]) => !dev && !optional && !devOptional && engines?.node)
    .map(([name, { engines }]) => [name, engines.node])
  expect(needs.length).toBeGreaterThan(10)
  expect(needs.filter(([, range]) => !semver.satisfies(oldest, range))).toEqual([])
})
