// Runs every dishonest client and vendor of channels as real processes, with one validator and a bank. Each plays
// against its own honest counterpart, and both read their balances from the bank with their own keys. The expected
// results are the table in docs/internals/decisions.md#who-cheats-in-a-channel.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, test } from 'vitest'
import { misconducts } from '../../../node/extensions/channels/bank/reputation-store.ts'
import { openVendorHome } from '../../../node/extensions/till.ts'
import { identityOf } from '../../../node/party/party-home.ts'
import { serviceNamed } from '../../../node/party/services.ts'
import { ownService, signedCall } from '../../../node/platform/http/client.ts'
import { CertificateChecks, type Identity } from '../../../node/platform/http/identity.ts'
import { eventually } from '../../../node/testing/waiting.ts'
import { openWalletHome } from '../../../node/wallet/home.ts'
import { toHex } from '../../../proto/bytes.ts'
import { manifestSchema } from '../../experiments/file/manifest.ts'
import { type SeenLine, seenFileOf } from '../../experiments/load/channels/client-process.ts'
import type { ChannelGroup } from '../../experiments/load/channels/parties.ts'
import { addChannelParties } from '../../experiments/runner/channel-load.ts'
import { bankOperator } from '../../network/accounts.ts'
import { actorNamed, type NetworkFiles } from '../../network/folders.ts'
import { jsonLines } from '../../network/logs.ts'
import { upNetwork } from '../../network/network.ts'
import { startProcess } from '../../network/start-process.ts'
import { failureLimitMs } from '../../testing/networks.ts'
import type { ClientBehaviour, VendorBehaviour } from './index.ts'

/** The expected result of a behaviour, in channels of eight payments where cheating begins at the fourth. */
interface Outcome {
  /** Channels, one after the other; default 1. */
  readonly each?: number
  /** True if neither party ends the channel, so that the test must wait for its expiry. */
  readonly waits?: boolean
  /** Who closed each channel. Omitted where a race or the machine's speed decides that. */
  readonly by?: readonly ('joint' | 'vendor' | 'client')[]
  /** The error codes with which the bank or the other party refused the dishonest one. */
  readonly refused?: readonly string[]
  /** The misconduct that evidence proves against the client. */
  readonly proved?: keyof typeof misconducts
}

const dishonestClient: Readonly<Record<Exclude<ClientBehaviour, 'honest'>, Outcome>> = {
  vanishes: { waits: true, by: ['vendor'] },
  'closes-old': { by: ['vendor'], proved: 'contested_close' },
  'bad-lock': { refused: ['bad_lock'], proved: 'bad_lock' },
  'two-payments': { refused: ['conflict'], proved: 'conflicting_payments' },
  'replays-channel': { each: 2, by: ['joint', 'joint'], refused: ['wrong_channel', 'bad_signature'] },
  'stretches-turns': { by: ['vendor'], refused: ['wrong_channel'], proved: 'contested_close' },
}
const dishonestVendor: Readonly<Record<Exclude<VendorBehaviour, 'honest'>, Outcome>> = {
  vanishes: { waits: true, by: ['client'] },
  'claims-too-much': { waits: true, by: ['client'], refused: ['bad_proof'] },
  'steals-word': { each: 2, by: ['joint', 'joint'], refused: ['bad_signature', 'bad_proof'] },
  'claims-late': { by: ['joint'] },
}

const unit = 5n
const payments = 8
/**
 * A party gives up on a vanished counterpart 10 s before the channel expires, so those channels are short. The others
 * can be long.
 */
const lastsFor = ({ waits }: Outcome): string => (waits ? '24s' : '90s')
/** Long enough for a vendor to notice an old close and contest it, on a machine that runs all these processes. */
const window = '5s'

interface Pair extends ChannelGroup {
  readonly name: string
  readonly outcome: Outcome
}

/** A till and a client of their own for every behaviour, so that a balance tells of one behaviour alone. */
function pairs(): Pair[] {
  const pair = (side: 'client' | 'vendor', behaviour: string, outcome: Outcome): Pair => {
    const channels = { count: 1, each: outcome.each ?? 1, rate: 40, payments, unit: Number(unit), window }
    const load = { channels: { ...channels, lasts: lastsFor(outcome), [side]: behaviour } }
    const { channels: parsed } = manifestSchema.parse({ name: 'x', title: 'x', load }).load
    const name = `${side}-${behaviour}`
    return { name, outcome, load: parsed!, till: `till-${name}`, clients: [`buyer-${name}`] }
  }
  return [
    ...Object.entries(dishonestClient).map(([behaviour, outcome]) => pair('client', behaviour, outcome)),
    ...Object.entries(dishonestVendor).map(([behaviour, outcome]) => pair('vendor', behaviour, outcome)),
  ]
}

interface Statement {
  readonly account: { readonly balance: string }
  readonly rows: readonly { readonly kind: string; readonly amount: string }[]
}

interface Status {
  readonly state: string
  readonly by?: string
}

/** In minor units. */
type Balances = Readonly<Record<'client' | 'vendor', bigint>>

/** The parties of a pair, and what each asks with its own key. */
class Parties {
  readonly pair: Pair
  readonly #files: NetworkFiles
  readonly #client: Identity
  readonly #vendor: Identity

  constructor(files: NetworkFiles, pair: Pair) {
    this.pair = pair
    this.#files = files
    this.#client = identityOf(openWalletHome(this.#folder(pair.clients[0]!)))
    this.#vendor = identityOf(openVendorHome(this.#folder(pair.till)))
  }

  #folder(name: string): string {
    return actorNamed(this.#files, name).folder
  }

  #ask<T>(identity: Identity, page: string): Promise<T> {
    const bank = serviceNamed(this.#files.servicesFile, 'bank', 'bank')
    return signedCall<T>({ identity, checks: new CertificateChecks(identity.roots) }, bank, 'GET', page)
  }

  /** What the client saw so far. */
  seen(): SeenLine[] {
    return jsonLines<SeenLine>(seenFileOf(this.#folder(this.pair.clients[0]!)))
  }

  isOver(): boolean {
    return this.seen().some(({ type }) => type === 'over')
  }

  /** What was refused to either, by its code. */
  refusals(): string[] {
    const till = jsonLines<{ event?: string; code?: string }>(actorNamed(this.#files, this.pair.till).logFile)
    const denied = this.seen().flatMap(line => (line.type === 'denied' ? [line.code] : []))
    return [...denied, ...till.flatMap(({ event, code }) => (event === 'claim_failed' && code ? [code] : []))]
  }

  async balances(): Promise<Balances> {
    const [client, vendor] = await Promise.all(
      [this.#client, this.#vendor].map(party => this.#ask<Statement['account']>(party, '/account')),
    )
    return { client: BigInt(client!.balance), vendor: BigInt(vendor!.balance) }
  }

  /** What the client's own statement says was put aside. */
  async escrowed(): Promise<bigint> {
    const { rows } = await this.#ask<Statement>(this.#client, '/statement')
    return -rows.reduce((sum, { kind, amount }) => (kind === 'escrow' ? sum + BigInt(amount) : sum), 0n)
  }

  /** What the bank thinks of both, each asked of by the other. */
  async reputations(): Promise<{ client: number; vendor: number }> {
    const of = async (asking: Identity, { certificate }: Identity): Promise<number> => {
      const page = `/reputation/${toHex(certificate.facts.publicKey)}`
      return (await this.#ask<{ reputation: number }>(asking, page)).reputation
    }
    return { client: await of(this.#vendor, this.#client), vendor: await of(this.#client, this.#vendor) }
  }

  async statuses(): Promise<Status[]> {
    const channels = this.seen().flatMap(line => (line.type === 'channel' ? [line.channel] : []))
    const shown = await Promise.all(
      channels.map(channel => this.#ask<{ status: Status }>(this.#client, `/channels/${channel}`)),
    )
    return shown.map(({ status }) => status)
  }

  /** Units that the till delivered, as it says, and that arrived, as the client says. */
  async units(): Promise<{ delivered: bigint; arrived: bigint }> {
    const till = ownService(this.#vendor, serviceNamed(this.#files.servicesFile, this.pair.till, 'vendor').base)
    const { channels } = await till<{ channels: { here: { served: number } }[] }>('GET', '/channels')
    const arrived = new Map<string, number>()
    for (const line of this.seen())
      if (line.type === 'units') arrived.set(line.channel, Math.max(arrived.get(line.channel) ?? 0, line.arrived))
    const sum = (counts: Iterable<number>): bigint => [...counts].reduce((all, count) => all + BigInt(count), 0n)
    return { delivered: sum(channels.map(({ here }) => here.served)), arrived: sum(arrived.values()) }
  }
}

/** Polls until `look` returns the expected value. */
const comesTo = <T>(look: () => T | Promise<T>, expected: T): Promise<void> =>
  eventually(async () => expect(await look()).toEqual(expected), failureLimitMs, 100)

async function expectFair(parties: Parties, before: Balances): Promise<void> {
  const { name, outcome, load } = parties.pair
  const { each = 1, by, refused = [], proved } = outcome
  const after = await parties.balances()
  const [paid, gained] = [before.client - after.client, after.vendor - before.vendor]
  expect(paid, `${name}: what the client paid is what the vendor got`).toBe(gained)
  expect(await parties.escrowed(), `${name}: the whole escrow was put aside`).toBe(BigInt(each * payments) * unit)
  const { delivered, arrived } = await parties.units()
  expect(arrived, `${name}: something was sold before anybody cheated`).toBeGreaterThanOrEqual(3n)
  if (load.client === 'honest')
    expect(paid - arrived * unit, `${name}: the honest client's loss`).toBeLessThanOrEqual(unit)
  else expect(delivered * unit - gained, `${name}: the honest vendor's loss`).toBeLessThanOrEqual(unit)
  const statuses = await parties.statuses()
  expect(statuses, name).toEqual(statuses.map(() => expect.objectContaining({ state: 'settled' })))
  if (by)
    expect(
      statuses.map(status => status.by),
      `${name}, refused: ${parties.refusals()}`,
    ).toEqual(by)
  expect(parties.refusals(), name).toEqual(expect.arrayContaining([...refused]))
  const client = 100 - (proved ? misconducts[proved].severity : 0)
  // The evidence that lowers a reputation reaches the bank after the money has moved.
  await comesTo(() => parties.reputations(), { client, vendor: 100 })
}

test(
  'every dishonest behaviour ends with the honest party losing at most one unit, by the balances of the bank',
  async () => {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-balances-'))
    const { signal } = new AbortController()
    let stop = async (): Promise<void> => {}
    try {
      let network = await upNetwork(path.join(folder, 'network'), { validators: 1, vendors: [] }, () => {}, signal)
      stop = network.stop
      const bank = bankOperator(network.files)
      const escrow = async (): Promise<bigint> =>
        BigInt((await bank<{ own: { escrow: string } }>('GET', '/books')).own.escrow)
      expect(await escrow()).toBe(0n)
      const all: Parties[] = []
      const before: Balances[] = []
      const waits = ({ outcome }: Pair): boolean => outcome.waits === true
      // Start the pairs that must wait for an expiry first, so that the others run meanwhile.
      const every = pairs()
      for (const wave of [every.filter(waits), every.filter(pair => !waits(pair))]) {
        network = await addChannelParties(network, wave, () => {}, signal)
        stop = network.stop
        const parties = wave.map(pair => new Parties(network.files, pair))
        before.push(...(await Promise.all(parties.map(each => each.balances()))))
        all.push(...parties)
        const clients = wave.map(pair => actorNamed(network.files, pair.clients[0]!))
        await Promise.all(clients.map(client => startProcess(client, failureLimitMs, signal)))
      }
      await comesTo(() => all.filter(parties => !parties.isOver()).map(({ pair }) => pair.name), [])
      await comesTo(escrow, 0n)
      for (const [at, parties] of all.entries()) await expectFair(parties, before[at]!)
    } finally {
      await stop()
      fs.rmSync(folder, { recursive: true, force: true })
    }
  },
  4 * failureLimitMs,
)
