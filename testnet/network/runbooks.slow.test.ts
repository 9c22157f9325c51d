// The charters of docs/operating/membership.md, command by command, on the folders that `testnet generate` makes.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { run } from '../../cli/testing/in-process.ts'
import { type StartedNode, startNode } from '../../cli/testing/programs.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { editConfig } from './folders.ts'
import { releasePorts, reservePorts } from './port-blocks.ts'
import { openScratch } from './scratch.ts'

let scratch: Awaited<ReturnType<typeof openScratch>>
let ports: number[]
const nodes = new Map<string, StartedNode>()

const at = (file: string): string => path.join(scratch.folder, file)

/** Runs a command in which `@` begins a path in the scratch folder. Returns its result or its error. */
async function mupib(command: string) {
  const words = command.split(' ').map(word => (word.startsWith('@') ? at(word.slice(1)) : word))
  const { output, errors } = await run(...words, '--json', '--quiet')
  return JSON.parse(errors || output)
}
const refused = (code: string, words = '') => ({
  error: expect.objectContaining({ code, message: expect.stringContaining(words) }),
})
const statusOf = (node: string) => mupib(`node status --config @net/${node}/config.json`)
const reaches = (node: string, fields: object) =>
  eventually(async () => expect(await statusOf(node)).toMatchObject(fields), 30_000)

async function stop(node: string): Promise<void> {
  nodes.get(node)?.process.kill()
  await nodes.get(node)?.ended
}

async function start(node: string, settings: object = {}): Promise<void> {
  await stop(node)
  editConfig(at(`net/${node}/config.json`), () => ({ http: { host: '127.0.0.1', port: 0 }, ...settings }))
  nodes.set(node, await startNode(at(`net/${node}/config.json`)))
}

const draft = (file: string, options: string, node = 'v1') =>
  mupib(`charter draft ${options} --out @${file} --dir @net/${node}`)
const sign = (file: string, governor: string) =>
  mupib(`charter sign @${file} --dir @net/governors/${governor} --passphrase-file @passphrase`)
const ready = (file: string, node: string) => mupib(`node ready @${file} --config @net/${node}/config.json`)
const submit = (file: string, member = 'bank') =>
  mupib(`charter submit @${file} --dir @net/${member} --passphrase-file @passphrase`)

async function approve(file: string): Promise<void> {
  for (const governor of ['governor-1', 'governor-3']) expect(await sign(file, governor)).toHaveProperty('changes')
}

function tellAddress(node: string, address: string): void {
  for (const folder of ['v1', 'v2', 'bank', 'auditor', 'authority'].filter(name =>
    fs.existsSync(at(`net/${name}/peers.json`)),
  ))
    editConfig(at(`net/${folder}/peers.json`), () => ({ [node]: [address] }))
}

const listenOn = (port: number | undefined) => ({ listen: [`/ip4/127.0.0.1/tcp/${port}`] })

beforeAll(async () => {
  scratch = await openScratch('runbooks')
  ports = await reservePorts(scratch.folder, 2)
  fs.writeFileSync(at('passphrase'), 'the passphrase of a test\n')
  await mupib(`testnet generate --hosts 127.0.0.1:${ports[0]} --fee 1% --passphrase-file @passphrase --out @net`)
  await start('v1', listenOn(ports[0]))
  await reaches('v1', { state: 'voting', epoch: 0 })
})

afterAll(async () => {
  for (const node of nodes.keys()) await stop(node)
  releasePorts(scratch.folder)
  await scratch.remove()
})

it('drafts no charter that the ledger would refuse', async () => {
  await mupib('key create shop --role bank --host 127.0.0.1 --out @shop')
  for (const [options, code, words] of [
    ['--promote v9', 'not_found', 'v9 is no non-voting node'],
    ['--remove v1', 'bad_charter', 'no validator'],
    ['--remove governor-1 governor-2', 'bad_charter', 'threshold'],
    ['--rules 2', 'bad_charter', 'never goes back'],
    ['--add @shop/member.json', 'wrong_role', 'the bank shop'],
  ] as const)
    expect(await draft('no.json', options)).toEqual(refused(code, words))
  expect(fs.existsSync(at('no.json'))).toBe(false)
})

it('says what is wrong with a charter, and leaves the ledger in its epoch', async () => {
  await draft('future.json', '--rules 99')
  expect(await ready('future.json', 'v1')).toEqual(refused('upgrade_needed'))
  expect(await mupib('charter sign @future.json --dir @net/authority --passphrase-file @passphrase')).toEqual(
    refused('wrong_role'),
  )
  await sign('future.json', 'governor-1')
  expect(await submit('future.json')).toEqual(refused('bad_charter', '1 of the 2'))
  fs.writeFileSync(at('edited.json'), fs.readFileSync(at('future.json'), 'utf8').replace('"rules": 99', '"rules": 98'))
  expect(await sign('edited.json', 'governor-2')).toEqual(refused('bad_charter', 'governor-1 does not hold'))

  await mupib('key create auditor --role validator --host 127.0.0.1 --out @clash')
  await draft('clash.json', '--add @clash/member.json')
  await approve('clash.json')
  await eventually(async () => expect(await ready('clash.json', 'v1')).toMatchObject({ complete: true }), 30_000)
  expect(await submit('clash.json')).toEqual(refused('bad_charter', 'name of a member'))
  expect(await mupib('charter show --dir @net/v1')).toMatchObject({ epoch: 0 })
})

it('replaces a validator', async () => {
  const { address } = await mupib(`key create v2 --role validator --host 127.0.0.1:${ports[1]} --out @net/v2`)
  tellAddress('v2', address)
  expect(await draft('standby.json', '--add @net/v2/member.json')).toMatchObject({
    changes: ['v2 becomes a non-voting node'],
  })
  fs.copyFileSync(at('standby.json'), at('copy.json'))
  await approve('standby.json')
  await ready('copy.json', 'v1')
  const accepted = await submit('standby.json @copy.json', 'authority')
  expect(accepted).toMatchObject({ epoch: 1, standbys: [{ name: 'v2' }] })
  for (const member of ['authority', 'auditor'])
    expect(await submit('standby.json @copy.json', member)).toEqual(accepted)

  await draft('replace.json', '--promote v2 --remove v1')
  for (const file of ['genesis.json', 'peers.json', 'config.json'])
    fs.copyFileSync(at(`net/v1/${file}`), at(`net/v2/${file}`))
  expect(await ready('replace.json', 'v2')).toEqual(refused('unreachable'))
  await start('v2', { name: 'v2', ...listenOn(ports[1]) })
  await reaches('v2', { state: 'standby', caughtUp: true })
  await approve('replace.json')
  expect(await ready('replace.json', 'v1')).toEqual(refused('wrong_role'))
  await ready('replace.json', 'v2')
  expect(await submit('replace.json')).toMatchObject({ epoch: 2, validators: [{ name: 'v2' }] })
  await reaches('v1', { state: 'retired' })
  await stop('v1')
  await reaches('v2', { state: 'voting', epoch: 2 })
})

it('gives a validator a new key', async () => {
  const { address, publicKey } = await mupib(
    `key create v2 --role validator --host 127.0.0.1:${ports[1]} --out @net/v2/next`,
  )
  await draft('rekey.json', '--rekey @net/v2/next/member.json', 'v2')
  editConfig(at('net/v2/config.json'), () => ({ nextKey: 'next/key.json' }))
  expect(await ready('rekey.json', 'v2')).toEqual(refused('too_early', 'runs without the key'))
  await start('v2')
  await approve('rekey.json')
  await eventually(async () => expect(await ready('rekey.json', 'v2')).toMatchObject({ complete: true }), 30_000)
  expect(await submit('rekey.json')).toMatchObject({ epoch: 3, validators: [{ name: 'v2', publicKey }] })
  tellAddress('v2', address)
  fs.renameSync(at('net/v2/next/key.json'), at('net/v2/key.json'))
  await start('v2', { nextKey: undefined, name: 'v2' })
  await reaches('v2', { state: 'voting', epoch: 3, publicKeys: [publicKey] })
})

it('changes the governors, after which one that has left cannot sign', async () => {
  await mupib('key create governor-4 --role governor --no-encrypt --out @governor-4')
  await draft('governors.json', '--add @governor-4/member.json --remove governor-1', 'v2')
  await approve('governors.json')
  await eventually(async () => expect(await ready('governors.json', 'v2')).toMatchObject({ complete: true }), 30_000)
  expect(await submit('governors.json')).toMatchObject({ epoch: 4 })
  await draft('next.json', '--threshold 3', 'v2')
  expect(await sign('next.json', 'governor-1')).toEqual(refused('wrong_role'))
  const signed = await mupib('charter sign @next.json --genesis @net/v2/genesis.json --key @governor-4/key.json')
  expect(signed.signatures[0]).toMatchObject({ signed: ['governor-4'] })
})

it('lets the authority reach the new validator, and its proof verifies with genesis and with the charters', async () => {
  const { proof } = await mupib('authority end auditor --dir @net/authority --passphrase-file @passphrase')
  await mupib('charter show --out @charters.json --dir @net/v2')
  for (const charters of ['', ' --charters @charters.json'])
    expect(await mupib(`verify ${proof} --genesis @net/v1/genesis.json${charters}`)).toMatchObject({ holds: true })
})
