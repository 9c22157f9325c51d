// Real payments, statements and certified verdicts of a small network, from which tests create evidence.

import { bytesOfHex, concatBytes } from '../../../proto/bytes.ts'
import { encodeVote, signVote, type VoteKind } from '../../../proto/chain.ts'
import { type Digest, zeroDigest } from '../../../proto/crypto/hash.ts'
import type { SigningKey } from '../../../proto/crypto/keys.ts'
import type { AccusationOf } from '../../../proto/evidence/kinds.ts'
import { type HolderPayment, type PresentedPayment, paymentDigest } from '../../../proto/payment/payment.ts'
import { createProof, type VerdictProof } from '../../../proto/proof.ts'
import { signRecord } from '../../../proto/records.ts'
import {
  type AnswerName,
  type Authorization,
  type Presentation,
  type SignedStatement,
  signStatement,
} from '../../../proto/statements.ts'
import { digestOfName, keyOf, testGenesis } from '../../../proto/testing/fixtures.ts'
import { groupDigest, type LooseToken, signPayload, signToken, TokenHasher } from '../../../proto/token.ts'
import { decodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { layOutTokens } from '../../ledger/form.ts'
import type { Identity } from '../../platform/http/identity.ts'
import { TestLedger, type TestNetwork } from '../client.ts'
import { decideBlock, identify } from './bank.ts'
import { type PaymentParts, payWith, returnWith, userKey } from './homes.ts'

const hourMs = 3_600_000

// the genesis file of tests is always the same, and creating certificates is slow
let parties: Promise<Identity[]> | undefined

function identifyAll(net: TestNetwork): Promise<Identity[]> {
  parties ??= Promise.all([
    identify(net, 'user', 'alice'),
    identify(net, 'vendor', 'kiosk'),
    identify(net, 'vendor', 'cinema'),
    identify(net, 'auditor', 'auditor', keyOf('auditor')),
    identify(net, 'auditor', 'other-auditor'),
  ])
  return parties
}

const hasher = new TokenHasher()

interface IssueParts {
  readonly published?: boolean
  readonly publication?: number
  readonly lifeMs?: number
  readonly issuedAt?: number
}

/** Issues tokens, signed and by default also published by the bank. */
export function issueTo(ledger: TestLedger, holder: Uint8Array, count: number, parts: IssueParts = {}): LooseToken[] {
  const { network, genesis } = ledger
  const bank = genesis.members.find(({ role }) => role === 'bank')!.certificate.fingerprint
  const head = ledger.head('publication', bank, undefined)
  const { published = true, publication = head.number + 1, lifeMs = hourMs, issuedAt = Date.now() } = parts
  const times = { value: 1n, issuedAt, payBy: issuedAt + lifeMs - 1, expiry: issuedAt + lifeMs }
  const group = { bank, publication, ...times, holder }
  const digest = groupDigest(bytesOfHex(network), group)
  const tokens = Array.from({ length: count }, (_, index) => {
    return { group, index, signature: signToken(digest, index, keyOf('bank')) }
  })
  if (!published) return tokens
  hasher.group(digest)
  const hashes = concatBytes(...tokens.map(({ index, signature }) => hasher.hash(index, signature)))
  const heading = { network, signer: bank, number: publication, previous: head.digest }
  ledger.take(signRecord({ kind: 'publication', ...heading, ...times, hashes }, keyOf('bank')).bytes)
  return tokens
}

/** Returns a proof about a transaction of a decided block, or about one of its tokens. */
export type Prove = (transaction: number, token?: number) => VerdictProof

export class Scene {
  readonly ledger: TestLedger
  readonly alice: Identity
  readonly kiosk: Identity
  readonly cinema: Identity
  readonly auditor: Identity
  /** An auditor that is certified, but that genesis does not admit. */
  readonly otherAuditor: Identity

  private constructor(ledger: TestLedger, [alice, kiosk, cinema, auditor, otherAuditor]: readonly Identity[]) {
    this.ledger = ledger
    this.alice = alice!
    this.kiosk = kiosk!
    this.cinema = cinema!
    this.auditor = auditor!
    this.otherAuditor = otherAuditor!
  }

  /** @param rules by default genesis names none; from 5 on each token block comes in a batch */
  static async set(rules?: number): Promise<Scene> {
    const genesis = await testGenesis(4, [], {}, {}, rules)
    const ledger = new TestLedger(genesis)
    const net = { genesis, ledger } as TestNetwork
    return new Scene(ledger, await identifyAll(net))
  }

  get network(): Digest {
    return this.ledger.network
  }

  /** The digest of the token block or other record that was answered last. */
  get lastRecord(): Digest {
    return [...this.ledger.answers.keys()].at(-1)!
  }

  get bank(): Digest {
    return this.ledger.genesis.members.find(({ role }) => role === 'bank')!.certificate.fingerprint
  }

  /** Issues tokens to alice. */
  issue(count: number, parts?: IssueParts): LooseToken[] {
    return issueTo(this.ledger, this.alice.key.publicKey, count, parts)
  }

  pay(tokens: readonly LooseToken[], parts: PaymentParts = {}): PresentedPayment {
    return payWith(this.network, this.alice.key, tokens, { vendor: 'kiosk', ...parts })
  }

  /** Makes the auditor put payments into a block, and the ledger decide it. */
  decide(payments: readonly HolderPayment[], pending = false, signer?: Digest): Prove {
    const { network, ledger } = this
    const answer = decodeRecordAnswer(decideBlock(ledger, this.alice.key, payments, pending, signer))
    return (transaction, token) =>
      createProof(answer, network, { transaction, ...(token === undefined ? {} : { token }) })
  }

  /** Returns tokens to the bank; returns what alice signed for this. */
  giveBack(tokens: readonly LooseToken[]): HolderPayment {
    const { network, bank, ledger, alice } = this
    const payment = returnWith(network, alice.key, tokens)
    const { groups, transactions } = layOutTokens([payment])
    const head = ledger.head('return', bank, undefined)
    const heading = { network, signer: bank, number: head.number + 1, previous: head.digest }
    const body = { kind: 'return', ...heading, user: alice.key.publicKey, groups, payment: transactions[0]! } as const
    ledger.take(signRecord(body, keyOf('bank')).bytes)
    return payment
  }

  digest(payment: HolderPayment): Digest {
    return paymentDigest(this.network, payment)
  }

  present(by: Identity, payment: HolderPayment, parts: Partial<Presentation> = {}): SignedStatement<Presentation> {
    const { signature: holderSignature } = payment
    const statement = {
      kind: 'presentation',
      ...this.#heading(by, payment),
      auditor: 'auditor',
      holderSignature,
    } as const
    return signStatement({ ...statement, ...parts }, by.key)
  }

  rule(by: Identity, payment: HolderPayment, answer: AnswerName, time = Date.now()): SignedStatement<Authorization> {
    const statement = {
      kind: 'authorization',
      ...this.#heading(by, payment),
      time,
      answer,
      reason: '',
      block: 0,
    } as const
    return signStatement(statement, by.key)
  }

  /** Returns an accusation with two presentations of one payment by the same vendor. */
  sold(): AccusationOf<'double_selling'> {
    const payment = this.pay(this.issue(1))
    const { kiosk } = this
    return {
      kind: 'double_selling',
      presentations: [this.present(kiosk, payment), this.present(kiosk, payment, { time: 1 })],
    }
  }

  /** Returns a validator's encoded vote. */
  vote(kind: VoteKind, content: string, view = 5, signer = 2): Uint8Array {
    const named = { digest: digestOfName(content), outcome: digestOfName('outcome') }
    const { digest, outcome } = kind === 'nullify' ? { digest: zeroDigest, outcome: zeroDigest } : named
    return encodeVote(signVote(this.network, { kind, view, digest, outcome }, signer, keyOf(`validator-${signer}`)))
  }

  #heading({ certificate }: Identity, payment: HolderPayment) {
    const signer = certificate.facts.fingerprint
    return { network: this.network, signer, payload: this.digest(payment), time: Date.now() }
  }
}

/** Returns the payment, signed by somebody other than its holder. */
export function forged<T extends HolderPayment>(payment: T, network: Digest, by: SigningKey = userKey('mallory')): T {
  return { ...payment, signature: signPayload(paymentDigest(network, payment), by) }
}

/** A validator's page of a token that a record has consumed. */
export const tokenPage = (record: string) => ({
  state: 'consumed',
  value: '1',
  issuedAt: 'once',
  payBy: 'soon',
  expiry: 'later',
  hash: zeroDigest,
  consumed: {
    record,
    kind: 'tokenBlock',
    by: 'auditor',
    user: zeroDigest,
    number: 1,
    height: 2,
    transaction: 0,
    payload: zeroDigest,
  },
})
