// Checks evidence against the client of a channel and lowers its reputation, whoever brings the evidence, once for
// each kind and channel.
//
// Limit: A bank ignores a client's misconduct in a channel if it hears of it after the client's key was replaced or
// revoked. Conversely, whoever finds an expired key that was never replaced can sign misconduct with it, and the user's
// next key inherits that reputation.
import { bytesEqual, toHex } from '../../../../proto/bytes.ts'
import { decodeMisconduct, verifyMisconduct } from '../../../../proto/channel/misconduct.ts'
import { type ChannelTerms, channelDigest } from '../../../../proto/channel/terms.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { decodeRecordAnswer } from '../../../../proto/wire/client-messages.ts'
import type { AccountId } from '../../../bank/accounts/accounts.ts'
import { isFormerKey } from '../../../bank/accounts/opening.ts'
import { noAccountError } from '../../../bank/errors.ts'
import type { LedgerClient } from '../../../party/ledger-client/types.ts'
import type { EscrowContext } from './context.ts'
import type { Misconduct, Reputation } from './reputation-store.ts'

/** Evidence against the client of a channel. */
interface ReputationEvidence {
  readonly kind: Misconduct
  readonly terms: ChannelTerms
  /** The ledger's answer to a contested close, or two signed payments (proto/channel/misconduct.ts). */
  readonly material: Uint8Array
}

/** Handles evidence against the clients of channels. */
export class Reputations {
  readonly #context: EscrowContext
  readonly #client: LedgerClient
  /** Channels whose vendor reported a good lock as bad. */
  readonly #falselyReported = new Set<Digest>()

  constructor(context: EscrowContext, client: LedgerClient) {
    this.#context = context
    this.#client = client
  }

  /** Throws `no_account`. */
  async of(key: AccountId): Promise<Reputation> {
    if (!this.#context.accounts.account(key)) throw noAccountError(key)
    return this.#context.reputations.of(key)
  }

  /**
   * Lowers the client's reputation, once for each kind and channel, and returns the new one. `reporter` is the public
   * key of whoever brings the evidence. Throws `no_account`, `wrong_network`, `bad_proof`, `malformed`, `wrong_role`,
   * `not_found`, `unreachable`.
   */
  async report(evidence: ReputationEvidence, reporter: Uint8Array): Promise<Reputation> {
    const { kind, terms } = evidence
    const key = toHex(terms.client)
    const channel = channelDigest(terms)
    const { accounts, reputations, home } = this.#context
    const account = accounts.account(key)
    if (!account) throw noAccountError(key)
    if (account.role !== 'user') throw new MupibError('wrong_role', `${account.name} is no client`, { field: 'terms' })
    if (isFormerKey(this.#context, key))
      throw new MupibError('bad_proof', `this key of ${account.name} was revoked or replaced`)
    if (terms.network !== home.network) throw new MupibError('wrong_network', 'a channel of another network')
    if (reputations.has(key, { kind, channel })) return reputations.of(key)
    if (!(await this.#proves(evidence, channel, reporter)))
      throw new MupibError('bad_proof', `this does not prove ${kind.replaceAll('_', ' ')}`)
    await this.#context.books.run(async () => {
      // Store nothing once the reputation is 0, or a client could fill the store with reports on channels that it
      // invents.
      if (reputations.has(key, { kind, channel }) || (await reputations.of(key)).reputation === 0) return
      await this.#context.write([reputations.put(key, { kind, channel, time: Date.now() })])
      this.#context.log({ kind: 'misconduct', account: key, what: kind, channel })
    })
    return reputations.of(key)
  }

  async #proves(
    { kind, terms, material }: ReputationEvidence,
    channel: Digest,
    reporter: Uint8Array,
  ): Promise<boolean> {
    if (kind === 'contested_close') {
      const { verdict } = await this.#client.confirm(decodeRecordAnswer(material))
      return verdict.channel?.channel === channel && verdict.channel.contestedAt !== undefined
    }
    const misconduct = decodeMisconduct(material)
    if (misconduct.kind !== kind) return false
    if (kind === 'bad_lock') this.#checkLockReport(channel, terms, reporter)
    const isProved = verifyMisconduct(terms, misconduct)
    if (!isProved && kind === 'bad_lock') this.#falselyReported.add(channel)
    return isProved
  }

  /**
   * Limits who may report a bad lock, because checking a BLS lock blocks the bank for as long as a thousand signatures.
   * Only the vendor sees the locks, so only the vendor may report, only for a channel that has opened, and not again
   * after a false report.
   */
  #checkLockReport(channel: Digest, terms: ChannelTerms, reporter: Uint8Array): void {
    if (!bytesEqual(terms.vendor, reporter))
      throw new MupibError('wrong_role', 'only its vendor reports a bad lock of a channel', { field: 'terms' })
    if (!this.#context.channels.file(channel)?.status)
      throw new MupibError('not_found', `no channel ${channel} was opened through this bank`)
    if (this.#falselyReported.has(channel))
      throw new MupibError('bad_proof', 'a bad lock of this channel was reported before, and was good')
  }
}
