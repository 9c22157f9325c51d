// An admitted auditor that puts payments into its own blocks although they name another one, to be the first to use
// their tokens. It sees them as soon as a wallet has signed them.
import { zeroDigest } from '../../../proto/crypto/hash.ts'
import { type GenesisClient, openGenesisClient, signBlock } from '../../load/genesis-client.ts'
import { unlessBug } from '../../load/shopper.ts'
import type { WalletShopper } from '../../load/wallet-shopper.ts'
import type { NetworkFiles } from '../../network/folders.ts'
import { SeededRandom } from '../../shared/random.ts'
import { pause } from '../../shared/waiting.ts'
import type { Manifest } from '../file/manifest.ts'

/** Name of an auditor in genesis that no process runs. */
export const thiefClient = 'thief'

const lookEveryMs = 20

type TheftRates = Pick<Manifest['load'], 'thefts' | 'blockSize'>

export class Thief {
  readonly #client: GenesisClient
  readonly #rates: TheftRates
  readonly #random: SeededRandom
  readonly #ending = new AbortController()
  #robbing: Promise<unknown> = Promise.resolve()

  private constructor(client: GenesisClient, rates: TheftRates, seed: number) {
    this.#client = client
    this.#rates = rates
    this.#random = new SeededRandom(seed)
  }

  static async open(files: NetworkFiles, rates: TheftRates, seed: number): Promise<Thief> {
    return new Thief(await openGenesisClient(files, thiefClient), rates, seed)
  }

  /** Starts stealing these users' payments. `stop` and `close` rethrow any failure. */
  rob(shoppers: readonly WalletShopper[]): void {
    this.#robbing = Promise.all(shoppers.map(shopper => this.#watch(shopper)))
    this.#robbing.catch(() => {})
  }

  async #watch(shopper: WalletShopper): Promise<void> {
    const { signal } = this.#ending
    const { ledger } = this.#client
    let last = { number: 0, digest: zeroDigest }
    let seen = 0
    while (!signal.aborted) {
      for (const entry of shopper.wallet.state.openEntries) {
        if (signal.aborted || entry.kind !== 'payment' || entry.number <= seen) continue
        seen = entry.number
        if (this.#random.fraction() >= this.#rates.thefts) continue
        const record = signBlock(this.#client, entry.payment, last, { w0: this.#rates.blockSize, pending: false })
        const answer = await ledger.submit(record).catch(unlessBug)
        if ('verdict' in answer && answer.verdict.refusal === undefined)
          last = { number: last.number + 1, digest: record.digest }
      }
      await pause(lookEveryMs, signal)
    }
  }

  /** Steals no more, and waits for the verdicts on what it has submitted. */
  async stop(): Promise<void> {
    this.#ending.abort()
    await this.#robbing
  }

  async close(): Promise<void> {
    this.#ending.abort()
    await this.#client.ledger.close()
    await this.#robbing
  }
}
