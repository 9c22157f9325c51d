// Channels at the auditor. It holds none of their money, but knows every channel on the ledger, and submits openings
// and claims for the parties, so that no bank can suppress one.

import type { FastifyInstance } from 'fastify'
import { bytesOfHex, fromHex } from '../../../proto/bytes.ts'
import { channelDigest, decodeTerms, verifyChannel } from '../../../proto/channel/terms.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { AuditorContext } from '../../auditor/context.ts'
import type { AuditorPart } from '../../auditor/extension.ts'
import type { LedgerClient } from '../../party/ledger-client/types.ts'
import { handle } from '../../platform/http/handler.ts'
import { Mutex } from '../../platform/runtime/mutex.ts'
import type { WriteOp } from '../../platform/storage/database.ts'
import { channelToJson } from './escrow/json.ts'
import { addChannelTrackerRoutes, callerKey } from './escrow/routes.ts'
import { checkTerms, type EscrowChannel, type SignedOpening, signedChannel } from './escrow/rules.ts'
import { ChannelStore } from './escrow/store.ts'
import {
  type ChannelChange,
  type ChannelContext,
  type ChannelOwner,
  type ChannelShown,
  ChannelTracker,
  openingError,
} from './escrow/tracker.ts'
import { channelCost } from './limits.ts'
import { carryOpening } from './requests.ts'

export class Channels implements AuditorPart, ChannelOwner {
  readonly book: ChannelTracker
  readonly #context: AuditorContext
  readonly #channel: ChannelContext

  constructor(context: AuditorContext, client: LedgerClient) {
    const { home, log, store, shares } = context
    const channels = new ChannelStore(store.database)
    this.#context = context
    this.#channel = {
      home,
      log,
      channels,
      books: new Mutex(),
      shares,
      stopOn: error => context.stopOn(error),
    }
    this.book = new ChannelTracker(this.#channel, client, this)
  }

  resume(): Promise<void> {
    return this.book.resume()
  }

  addRoutes(server: FastifyInstance): void {
    handle(
      server,
      carryOpening,
      async request => {
        const { body } = request
        const [client, vendor, bank] = [bytesOfHex(body.client), bytesOfHex(body.vendor), bytesOfHex(body.bank)]
        const opening = { terms: decodeTerms(fromHex(body.terms)), signatures: { client, vendor, bank } }
        return channelToJson(await this.open(opening, callerKey(request)))
      },
      { cost: () => channelCost.offer },
    )
    const network = this.#context.home.epochs
    addChannelTrackerRoutes(server, this.book, { network, access: ['user', 'vendor', 'self'] })
  }

  status(): Record<string, unknown> {
    return { channels: this.book.status() }
  }

  /**
   * Opens a channel that client, vendor and bank have signed; resolves once the ledger has opened it. Nothing is
   * stored before. Throws `wrong_network`, `channel_terms`, `bad_signature`, `unknown_signer`, `too_late`, and the
   * ledger's refusal.
   */
  async open(opening: SignedOpening, caller: string): Promise<ChannelShown> {
    const channel = channelDigest(opening.terms)
    if (!this.#channel.channels.file(channel)) {
      checkTerms(this.#context.home.network, opening.terms, opening.signatures)
      this.#checkBank(channel, opening)
      const refused = await this.book.open(opening, caller)
      if (refused) throw openingError(channel, refused, opening.terms)
    }
    return this.book.show(channel)
  }

  #checkBank(channel: Digest, { terms, signatures }: SignedOpening): void {
    const { members } = this.#context.home
    const bank = members.bankOf(terms.bank) && members.certificate(terms.bank)
    if (!bank) throw new MupibError('unknown_signer', 'the terms name no bank of this network', { field: 'terms' })
    if (!verifyChannel(channel, 'bank', bank.publicKey, signatures.bank))
      throw new MupibError('bad_signature', 'the bank did not sign these terms', { field: 'bank' })
    if (Date.now() > terms.openBy)
      throw new MupibError('too_late', 'the channel had to be open by now', { field: 'terms' })
  }

  adopt(channel: Digest, { terms, signatures }: SignedOpening): EscrowChannel {
    return signedChannel(channel, terms, signatures, undefined)
  }

  write(_changes: readonly ChannelChange[], operations: readonly WriteOp[]): Promise<void> {
    return this.#context.write([{ operations }])
  }

  stop(): Promise<void> {
    return this.book.stop()
  }

  close(): Promise<void> {
    return this.#channel.books.close()
  }
}
