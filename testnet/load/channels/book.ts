// Collects what clients observe of their channels and, at the end, how till and bank account for them.
import type { StatementOfJson } from '../../../cli/bank/json.ts'
import { readCertificateFile } from '../../../cli/shared/actor-home.ts'
import { toMupibError } from '../../../cli/shared/errors.ts'
import { toHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/hash.ts'
import type { EventOf } from '../../experiments/checkers/inquiry.ts'
import type { Seen } from '../../experiments/history.ts'
import type { Actor } from '../../network/folders.ts'
import { type Market, statementAt, tillOperator } from '../market.ts'
import type { ChannelSeen } from './channel-shopper.ts'

interface BankChannel {
  readonly status?: Omit<EventOf<'channelStatus'>, 'type' | 'at'>
}

interface TillChannel {
  readonly channel: Digest
  readonly here: { readonly served: number }
}

const nothing = { made: 0, arrived: 0, delivered: 0 }

export class ChannelBook {
  readonly #see: (seen: Seen, at?: number) => void
  readonly #services = new Map<Digest, typeof nothing>()
  /** The client of each channel. */
  readonly #clients = new Map<Digest, string>()
  readonly #refusals = new Set<string>()

  constructor(see: (seen: Seen, at?: number) => void) {
    this.#see = see
  }

  /** Records an observation of a client. */
  note(client: string, seen: ChannelSeen, at?: number): void {
    if (seen.type === 'over') return
    if (seen.type === 'units') {
      const { made, arrived, delivered } = this.#services.get(seen.channel) ?? nothing
      const more = { made: Math.max(made, seen.made), arrived: Math.max(arrived, seen.arrived) }
      this.#services.set(seen.channel, { ...more, delivered })
      return
    }
    if (seen.type === 'channel') this.#clients.set(seen.channel, client)
    this.#see(seen, at)
  }

  /** Records that a claim of the till was refused. The till repeats claims, but only the first refusal counts. */
  refused(till: string, channel: Digest, code: string, at?: number): void {
    const name = `${channel} ${code}`
    if (this.#refusals.has(name)) return
    this.#refusals.add(name)
    this.#see({ type: 'denied', channel, party: till, by: 'bank', code }, at)
  }

  /** Reports how all channels ended. Throws if bank or till do not answer. */
  async close(market: Market, till: Actor, clients: readonly Actor[], isTillRevoked = false): Promise<void> {
    // a till does not take a revoked key for its operator's
    if (!isTillRevoked) await this.#served(market, till)
    await this.#statuses(market)
    await this.#books(market, till, clients)
    // last, because without the books every unit would look unpaid
    for (const [channel, service] of this.#services) this.#see({ type: 'service', channel, ...service })
  }

  async #served(market: Market, till: Actor): Promise<void> {
    const asTill = tillOperator(market.files, till)
    const { channels } = await asTill<{ channels: TillChannel[] }>('GET', '/channels')
    for (const { channel, here } of channels)
      this.#services.set(channel, { ...(this.#services.get(channel) ?? nothing), delivered: here.served })
  }

  async #statuses({ bank }: Market): Promise<void> {
    for (const channel of this.#clients.keys()) {
      try {
        const { status } = await bank<BankChannel>('GET', `/channels/${channel}`)
        if (!status) continue
        const { state, by, index, paid, returned, contestedAt } = status
        this.#see({ type: 'channelStatus', channel, state, by, index, paid, returned, contestedAt })
      } catch (error) {
        // the bank refused to open it
        if (toMupibError(error).code !== 'not_found') throw error
      }
    }
  }

  /** Reports balances, escrow and reputations from the bank's statements. */
  async #books({ bank }: Market, till: Actor, clients: readonly Actor[]): Promise<void> {
    const statements = new Map<string, StatementOfJson>()
    for (const { name, certificateFile } of [till, ...clients]) {
      const key = toHex(readCertificateFile(certificateFile).facts.publicKey)
      const statement = await statementAt(bank, key)
      const { reputation } = await bank<{ reputation: number }>('GET', `/reputation/${key}`)
      statements.set(name, statement)
      const deposited = sumOf(statement, 'deposit')
      this.#see({ type: 'account', party: name, deposited, balance: statement.account.balance, reputation })
    }
    for (const [channel, client] of this.#clients) {
      const escrowed = -BigInt(sumOf(statements.get(client)!, 'escrow', channel))
      if (escrowed === 0n) continue
      const returned = sumOf(statements.get(client)!, 'settle', channel)
      const paid = sumOf(statements.get(till.name)!, 'settle', channel)
      const hasLeft = [client, till.name].some(name =>
        statements.get(name)!.rows.some(({ kind, reference }) => kind === 'settle' && reference === channel),
      )
      const held = hasLeft ? '0' : `${escrowed}`
      this.#see({ type: 'escrow', channel, escrowed: `${escrowed}`, paid, returned, held })
    }
  }
}

const sumOf = ({ rows }: StatementOfJson, kind: string, reference?: string): string =>
  rows
    .filter(row => row.kind === kind && (reference === undefined || row.reference === reference))
    .reduce((sum, { amount }) => sum + BigInt(amount), 0n)
    .toString()
