// What a dishonest auditor signs to burden validators: blocks of tokens that no bank ever published.

import { layOutTokens } from '../../node/ledger/form.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { randomSeed, type SigningKey, signatureBytes, signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import { limits } from '../../proto/limits.ts'
import { paymentDigest } from '../../proto/payment/payment.ts'
import { type SignedRecord, signRecord, type TokenBlock } from '../../proto/records.ts'
import { signPayload } from '../../proto/token.ts'
import type { NetworkFiles } from '../network/folders.ts'
import type { SeededRandom } from '../shared/random.ts'
import { certificateOf, genesisSigner } from './genesis-client.ts'

/** The name of the genesis auditor that floods the ledger. */
export const floodClient = 'flooder'

const dayMs = 86_400_000
const terms = { w0: 1, model: 'neutral', rounding: 'floor' } as const

export type FloodBlock = SignedRecord<TokenBlock>
type Content = Pick<TokenBlock, 'user' | 'groups' | 'transactions'>

const newHolder = (): SigningKey => signingKeyFromSeed(randomSeed())

export class FloodRecords {
  readonly #signer: ReturnType<typeof genesisSigner>
  readonly #bank: string
  #made = 0

  constructor(files: NetworkFiles) {
    this.#signer = genesisSigner(files, floodClient)
    this.#bank = certificateOf(this.#signer.genesis, 'bank')
  }

  /** Payments of one token each. Validators have to check both signatures of each. */
  #content(holder: SigningKey, payments: number): Content {
    const time = Date.now()
    const times = { issuedAt: time, payBy: time + dayMs, expiry: time + 2 * dayMs }
    const group = { bank: this.#bank, publication: 1e9 + this.#made++, value: 1n, ...times, holder: holder.publicKey }
    const signature = new Uint8Array(signatureBytes).fill(7)
    const signed = Array.from({ length: payments }, (_, index) => {
      const payment = { auditor: floodClient, time, information: zeroDigest, tokens: [{ group, index, signature }] }
      return { signature: signPayload(paymentDigest(this.#signer.heading.network, payment), holder), ...payment }
    })
    return { user: holder.publicKey, ...layOutTokens(signed) }
  }

  #sign(content: Content, number: number, previous = zeroDigest): FloodBlock {
    const { heading, key } = this.#signer
    const place = { number, previous, terms: number === 1 ? terms : undefined }
    return signRecord<TokenBlock>({ kind: 'tokenBlock', ...heading, ...place, pending: true, ...content }, key)
  }

  /** Returns a token block that needs the most signature checks possible. */
  expensive(): FloodBlock {
    return this.#sign(this.#content(newHolder(), limits.blockTokens), 1)
  }

  /** Returns a token block whose predecessor never comes, so that it stays pending. */
  orphan(): FloodBlock {
    return this.#sign(this.#content(newHolder(), 1), 2)
  }

  /**
   * Returns blocks of two users, in no order. Most follow the one before; the others repeat or skip a number, or name any other block as their
   * predecessor. So some are decided, some refused, and some wait for ever.
   */
  tangle(random: SeededRandom): FloodBlock[] {
    const blocks: FloodBlock[] = []
    for (const holder of [newHolder(), newHolder()]) {
      let last: FloodBlock | undefined
      for (let count = 0; count < 5; count++) {
        const number = last ? last.record.number + random.pick([1, 1, 1, 1, 0, 2]) : 1
        const previous = last && random.fraction() < 0.4 ? random.pick(blocks) : last
        last = this.#sign(this.#content(holder, 1), number, number === 1 ? zeroDigest : previous?.digest)
        blocks.splice(random.between(0, blocks.length), 0, last)
      }
    }
    return blocks
  }
}
