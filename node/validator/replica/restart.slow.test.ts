// Validators that stop and restart: with their store, without it, with another one's, or with a damaged one.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { bytesOfHex } from '../../../proto/bytes.ts'
import { genesisToJson } from '../../../proto/genesis.ts'
import { limits } from '../../../proto/limits.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import { answerKey } from '../../platform/storage/keys.ts'
import { openLevelDatabase } from '../../platform/storage/level-database.ts'
import { TestNetwork } from '../../testing/network.ts'
import { RawClient } from '../../testing/peers.ts'
import { Hand } from '../../testing/records.ts'
import { until } from '../../testing/waiting.ts'
import { startValidator } from '../validator.ts'
import { allowRejoin, readRejoin } from './write-ahead-log.ts'

const nets: TestNetwork[] = []

afterEach(async () => {
  for (const net of nets.splice(0)) await net.close()
})

async function create(validators = 4): Promise<TestNetwork> {
  const net = await TestNetwork.create({ validators })
  nets.push(net)
  return net
}

const configOf = (net: TestNetwork, index: number): string => path.join(net.folder, `v${index}`, 'config.json')

/** Starts one validator alone, hands it a record of the bank, and stops it with that record undecided. */
async function stopHolding(net: TestNetwork, index: number, signed: SignedRecord): Promise<void> {
  await net.start(index)
  const raw = await RawClient.open(net, 'bank', net.validator(index))
  await until(() => raw.session.isUp)
  await raw.hand(signed, false)
  await raw.close()
  await net.stopValidator(index)
}

describe('a validator that was stopped', () => {
  it('catches up with what was decided meanwhile, in many blocks', async () => {
    const net = await create()
    await net.start(0, 1, 2, 3)
    const bank = await net.client('bank')
    const issuer = new Hand(net, 'bank')
    await bank.submit(issuer.publication(2, 'ann').signed)
    await net.stopValidator(3)
    let height = 0
    for (let count = 0; count < 20; count++) height = (await bank.submit(issuer.publication(1, 'ann').signed)).height
    await net.start(3)
    const status = await net.status(3, at => Number(at.height) >= height)
    const same = await net.status(0, at => Number(at.height) >= Number(status.height))
    if (same.height === status.height) expect(same.stateRoot).toBe(status.stateRoot)
    await net.stopValidator(2)
    // a quorum needs this validator's vote now
    await bank.submit(issuer.publication(1, 'ann').signed)
    expect((await net.status(3, at => at.state === 'voting')).reason).toBeUndefined()
  })

  it('no longer waits for a record that it held and that was decided meanwhile', async () => {
    const net = await create()
    const issuer = new Hand(net, 'bank')
    const { signed } = issuer.publication(1, 'ann')
    await stopHolding(net, 3, signed)
    await net.start(0, 1, 2)
    const bank = await net.client('bank', 3)
    await bank.submit(signed)
    // so many that it fetches them as a run
    let height = 0
    for (let count = 0; count < 10; count++) height = (await bank.submit(issuer.publication(1, 'ann').signed)).height
    const clock = vi.spyOn(Date, 'now')
    onTestFinished(() => clock.mockRestore())
    await net.start(3)
    await net.status(3, at => Number(at.height) >= height)
    // a validator that waits for a record would call itself stalled by then
    const stateInAMinute = (): unknown => {
      clock.mockReturnValue(Date.now() + 60_000)
      const { state } = net.validator(3).status()
      clock.mockReset()
      return state
    }
    await until(() => stateInAMinute() === 'voting')
  })

  it('goes on with records that it held, after all were stopped at once', async () => {
    const net = await create()
    const { signed } = new Hand(net, 'bank').publication(1, 'ann')
    await stopHolding(net, 0, signed)
    await net.start(0, 1, 2, 3)
    await net.reach(1)
    expect(await net.get(3, `/records/${signed.digest}`)).toMatchObject({ kind: 'publication' })
  })

  it('starts with more records of a client on disk than its quota allows', async () => {
    const net = await create()
    await net.start(0)
    const raw = await RawClient.open(net, 'auditor', net.validator(0))
    await until(() => raw.session.isUp)
    // unpublished tokens, whose signatures are checked before the record becomes work
    const { tokens } = new Hand(net, 'bank').publication(8, 'ann')
    const auditor = new Hand(net, 'auditor')
    for (let count = 0; count < 2; count++) await raw.hand(auditor.block('ann', [tokens]), false)
    await raw.close()
    await net.stopValidator(0)
    const { poolRecordsPerClient } = limits
    onTestFinished(() => void Object.assign(limits, { poolRecordsPerClient }))
    Object.assign(limits, { poolRecordsPerClient: 1 })
    await net.start(0)
    expect(await net.status(0, () => true)).toMatchObject({ height: 0 })
  })
})

describe('a validator whose store was lost', () => {
  it('says that it needs `--anyway` while exactly q run, and that holds for one start', async () => {
    const net = await create()
    const withStore = async use => {
      const database = await openLevelDatabase(net.storeOf(2), { genesisHash: bytesOfHex(net.network) })
      return Promise.resolve(use(database)).finally(() => database.close())
    }
    await net.start(0, 1, 2)
    const [bank, issuer] = [await net.client('bank'), new Hand(net, 'bank')]
    await bank.submit(issuer.publication(1, 'ann').signed)
    await net.stopValidator(2)
    fs.rmSync(net.storeOf(2), { recursive: true })
    await withStore(database => database.write(allowRejoin(database)))
    await net.start(2)
    await until(() => /^it waits for v3, which .* --anyway$/.test(net.validator(2).status().reason))
    await net.stopValidator(2)
    await withStore(database => database.write(allowRejoin(database, true)))
    await net.start(2)
    await net.status(2, at => at.state === 'voting')
    await bank.submit(issuer.publication(1, 'ann').signed)
    await net.stopValidator(2)
    expect(await withStore(readRejoin)).toEqual({ rejoin: false, anyway: false })
  })

  it('follows without voting, also after a restart, until it may rejoin; then it votes beyond a later finalization', async () => {
    const net = await create()
    // A quorum needs its votes. Among four it might connect too late to cast any, and then it would lose none.
    await net.start(0, 1, 3)
    const bank = await net.client('bank')
    const issuer = new Hand(net, 'bank')
    await bank.submit(issuer.publication(1, 'ann').signed)
    await net.start(2)
    for (let count = 0; count < 4; count++) await bank.submit(issuer.publication(1, 'ann').signed)
    await net.stopValidator(3)
    fs.rmSync(net.storeOf(3), { recursive: true })
    await net.start(3)
    const suspended = await net.status(3, at => at.state === 'suspended')
    expect(suspended.reason).toContain('rejoin')
    const { height } = await bank.submit(issuer.publication(1, 'ann').signed)
    await net.status(3, at => Number(at.height) >= height)
    await net.stopValidator(3)
    await net.start(3)
    await net.status(3, at => at.state === 'suspended')
    await net.stopValidator(3)
    const database = await openLevelDatabase(net.storeOf(3), { genesisHash: bytesOfHex(net.network) })
    await database.write(allowRejoin(database))
    await database.close()
    await net.start(3)
    await until(() => !/^it waits for/.test(net.validator(3).status().reason))
    await bank.submit(issuer.publication(1, 'ann').signed)
    await bank.submit(issuer.publication(1, 'ann').signed)
    await net.status(3, at => at.state === 'voting')
    await net.stopValidator(3)
    const after = await openLevelDatabase(net.storeOf(3), { genesisHash: bytesOfHex(net.network) })
    expect(readRejoin(after).rejoin).toBe(false)
    await after.close()
    await net.start(3)
    await net.status(3, at => at.state === 'voting')
    await net.stopValidator(0)
    await bank.submit(issuer.publication(1, 'ann').signed)
    for (const validator of net.running()) expect(validator.status().equivocations).toBe(0)
  })
})

describe('a store', () => {
  it('of another genesis, or open already, is refused, and the refusal leaves nothing open', async () => {
    const net = await create(1)
    await net.start(0)
    await expect(startValidator(configOf(net, 0))).rejects.toMatchObject({ code: 'store_locked' })
    await net.stopValidator(0)
    const other = { ...net.genesis, time: net.genesis.time + 1 }
    fs.writeFileSync(path.join(net.folder, 'other.json'), genesisToJson(other))
    const file = net.writeConfig('v0', '../other.json')
    await expect(startValidator(file)).rejects.toMatchObject({ code: 'store_foreign' })
    net.writeConfig('v0')
    await net.start(0)
    await net.stopValidator(0)
  })

  it('is not left open by a validator that cannot start', async () => {
    const net = await create(1)
    fs.writeFileSync(net.peersFile, '{"v0": 1}')
    await expect(startValidator(configOf(net, 0))).rejects.toMatchObject({ code: 'bad_config' })
    const stranger = net.writeConfig('stranger', '../genesis.json', '../v0/store')
    await expect(startValidator(stranger)).rejects.toMatchObject({ code: 'bad_config' })
    fs.writeFileSync(net.peersFile, '{}')
    await net.start(0)
  })

  it('that is damaged under a running validator ends it, and is not answered from', async () => {
    const net = await create(1)
    await net.start(0)
    const bank = await net.client('bank')
    const { signed } = new Hand(net, 'bank').publication(1, 'ann')
    await bank.submit(signed)
    await net.stopValidator(0)
    // change one answer in the store; nothing reads it at startup
    const database = await openLevelDatabase(net.storeOf(0), { genesisHash: bytesOfHex(net.network) })
    await database.write([{ type: 'put', key: answerKey(signed.digest), value: new Uint8Array(3) }])
    await database.close()
    await net.start(0)
    const running = net.validator(0)
    const ended = running.ended.then(
      () => 'stopped',
      (error: { code: string }) => error.code,
    )
    const response = await fetch(`${running.http}/records/${signed.digest}`)
    expect(response.status).toBe(500)
    expect(await ended).toBe('store_corrupt')
  })
})
