// Tests vendors that join a running network.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readJson } from '../../node/platform/runtime/files.ts'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { killUnder } from './control.ts'
import { actorNamed, editConfig, openNetwork } from './folders.ts'
import { type RunningNetwork, startServices, upNetwork } from './network.ts'
import { processesUnder } from './process-table.ts'
import { addVendors } from './vendors.ts'

const home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-vendors-test-'))
const ignore = (): void => {}
let network: RunningNetwork

beforeAll(async () => {
  network = await upNetwork(path.join(home, 'net'), { validators: 1, vendors: ['kiosk'] }, ignore)
}, failureLimitMs)

afterAll(async () => {
  await network.stop()
  const left = processesUnder(home)
  await killUnder(home)
  fs.rmSync(home, { recursive: true, force: true })
  // those that joined end with the network as well
  expect(left).toEqual([])
}, failureLimitMs)

test('a folder that somebody else made among the vendors is left alone', async () => {
  const key = path.join(network.files.dir, 'vendors', 'mine', 'key.json')
  fs.mkdirSync(path.dirname(key))
  fs.writeFileSync(key, 'mine')
  await expect(addVendors(network.files, ['mine'], [], ignore)).rejects.toMatchObject({ code: 'name_taken' })
  expect(fs.readFileSync(key, 'utf8')).toBe('mine')
})

test('an address that is added while services start is kept', async () => {
  const starting = startServices(network.files, [], ignore)
  editConfig(network.files.servicesFile, () => ({ other: 'http://127.0.0.1:1' }))
  await starting
  expect(readJson(network.files.servicesFile, 'bad_config')).toHaveProperty('other')
})

test(
  'one whose start was interrupted before anybody learnt its address is started again',
  async () => {
    const { servicesFile } = network.files
    const before = fs.readFileSync(servicesFile)
    const grown = await addVendors(network.files, ['music'], [], ignore)
    fs.writeFileSync(servicesFile, before)
    await addVendors(grown, ['music'], [], ignore)
    const { http } = readRunFile(actorNamed(grown, 'music').runFile)!
    expect(readJson(servicesFile, 'bad_config')).toMatchObject({ music: http })
  },
  failureLimitMs,
)

test(
  'two commands that add vendors at once lose none',
  async () => {
    const names = ['books', 'films']
    await Promise.all(names.map(name => addVendors(network.files, [name], [], ignore)))
    expect(openNetwork(network.files.dir).vendors.map(({ name }) => name)).toEqual(expect.arrayContaining(names))
    expect(Object.keys(readJson(network.files.servicesFile, 'bad_config')!)).toEqual(expect.arrayContaining(names))
  },
  failureLimitMs,
)
