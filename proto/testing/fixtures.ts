// Values for tests: keys, arbitrary records, votes and verdicts, a certified answer, and checks that every decoder
// must pass.
import * as fc from 'fast-check'
import { expect } from 'vitest'
import { bytesEqual, toHex } from '../bytes.ts'
import {
  type Ballot,
  type Block,
  createBlock,
  encodeHeader,
  outcomeOf,
  type QuorumCertificate,
  quorumOf,
  signVote,
} from '../chain.ts'
import { type Digest, sha256Hex, zeroDigest } from '../crypto/hash.ts'
import { type SigningKey, signingKeyFromSeed } from '../crypto/keys.ts'
import { merklePath, merkleRoot } from '../crypto/merkle.ts'
import { MupibError } from '../errors.ts'
import { encodeFinality } from '../finality.ts'
import { createGenesis, type Genesis, type GenesisContent, type GenesisLimits, type GenesisTiming } from '../genesis.ts'
import { historyLeaf } from '../history.ts'
import { createRootCertificate, issueCertificate } from '../issuing.ts'
import { type LedgerRecord, type RecordKind, recordKinds, unnumbered } from '../records.ts'
import type { Payment, TokenGroup } from '../token.ts'
import {
  encodeRecordVerdict,
  encodeTransactionVerdict,
  type RecordVerdict,
  reasons,
  recordLeafHash,
  refusals,
  type TokenVerdict,
  type TransactionVerdict,
  transactionLeafHash,
} from '../verdict.ts'
import type { RecordAnswer } from '../wire/client-messages.ts'
import { amount, arbitraryBytes, arbitraryDigest, safe } from './arbitrary.ts'
import { arbitraryCharterRecord } from './arbitrary-charter.ts'
import { arbitraryClaim, arbitraryStatus, arbitraryTerms } from './channel.ts'

/** Returns a key that is the same in every run. */
export const keyOf = (name: string): SigningKey => signingKeyFromSeed(Buffer.from(sha256Hex(Buffer.from(name)), 'hex'))
export const digestOfName = (name: string): Digest => sha256Hex(Buffer.from(name))

const day = 86_400_000
export const start = Date.UTC(2026, 0, 1)

/**
 * A genesis of n validators (keys `validator-0`…), a bank, an auditor and perhaps more of them; the same bytes in
 * every run.
 */
export async function genesisContent(validators = 4, moreAuditors: readonly string[] = []): Promise<GenesisContent> {
  const name = [validators, ...moreAuditors].join()
  if (!contents.has(name)) contents.set(name, await createContent(validators, moreAuditors))
  return structuredClone(contents.get(name)!)
}

/** Hundreds of tests ask for the same, and each certificate takes milliseconds. */
const contents = new Map<string, GenesisContent>()

async function createContent(validators: number, moreAuditors: readonly string[]): Promise<GenesisContent> {
  const validity = { notBefore: start, notAfter: start + 3650 * day }
  const authority = keyOf('authority')
  const root = await createRootCertificate({ name: 'authority', key: authority, ...validity, serialNumber: '41' })
  const member = async (name: string, role: 'bank' | 'auditor', tokenValue: bigint, serialNumber: string) => {
    const { publicKey } = keyOf(name)
    const issued = { issuer: root, issuerKey: authority, name, role, publicKey, ...validity, serialNumber }
    const { facts, der } = await issueCertificate(issued)
    return { name, role, certificate: facts, certificateDer: der, tokenValue }
  }
  return {
    name: 'test-net',
    time: start,
    timing: { timeoutMs: 500, idleMs: 10_000, driftMs: 2_000, settlementMs: 1, paymentMs: 600_000 },
    limits: { proposalRecords: 512, clientRecords: 64, clientBytesPerDay: 64_000_000_000 },
    authority: { publicKey: authority.publicKey, fingerprint: root.facts.fingerprint },
    roots: [root.der],
    validators: Array.from({ length: validators }, (_, i) => ({
      name: `validator-${i}`,
      publicKey: keyOf(`validator-${i}`).publicKey,
    })),
    members: await Promise.all([
      member('bank', 'bank', 1n, '42'),
      ...['auditor', ...moreAuditors].map((name, at) => member(name, 'auditor', 0n, String(43 + at))),
    ]),
  }
}

export async function testGenesis(
  validators = 4,
  moreAuditors: readonly string[] = [],
  timing: Partial<GenesisTiming> = {},
  limits: Partial<GenesisLimits> = {},
  rules?: number,
): Promise<Genesis> {
  const content = await genesisContent(validators, moreAuditors)
  return createGenesis({
    ...content,
    timing: { ...content.timing, ...timing },
    limits: { ...content.limits, ...limits },
    ...(rules !== undefined && { governance: { rules, governors: [], threshold: 0 } }),
  })
}

// --- arbitrary values ---

const u16 = fc.nat(0xffff)
const u32 = fc.nat(0xffff_ffff)
const words = fc.string({ unit: 'grapheme', maxLength: 20 }).filter(text => !/\p{Cc}/u.test(text))
const name = fc.stringMatching(/^[a-z0-9]([a-z0-9.-]{0,20}[a-z0-9])?$/)

const heading = {
  network: arbitraryDigest,
  signer: arbitraryDigest,
  number: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
  previous: arbitraryDigest,
}
const group: fc.Arbitrary<TokenGroup> = fc.record({
  bank: arbitraryDigest,
  publication: safe,
  value: amount,
  issuedAt: safe,
  payBy: safe,
  expiry: safe,
  holder: arbitraryBytes(32),
})
const payment = (groups: number): fc.Arbitrary<Payment> =>
  fc.record({
    time: safe,
    information: arbitraryDigest,
    signature: arbitraryBytes(64),
    tokens: fc.array(fc.record({ group: fc.nat(groups - 1), index: u32, signature: arbitraryBytes(64) }), {
      minLength: 1,
      maxLength: 4,
    }),
  })
const groups = fc.array(group, { minLength: 1, maxLength: 3 })
const terms = fc.record({
  w0: u32,
  model: fc.constantFrom('neutral' as const, 'optimistic' as const, 'pessimistic' as const),
  rounding: fc.constantFrom('floor' as const, 'carry' as const),
})

const aloneHeading = {
  ...heading,
  number: fc.constant(unnumbered.number),
  previous: fc.constant(unnumbered.previous),
  nonce: u32,
}

export const arbitraryRecords: Readonly<Record<Exclude<RecordKind, 'tokenBatch'>, fc.Arbitrary<LedgerRecord>>> = {
  charter: arbitraryCharterRecord,
  membership: fc.record({
    kind: fc.constant('membership' as const),
    ...heading,
    action: fc.constantFrom('admit' as const, 'end' as const),
    name,
    role: fc.constantFrom('bank' as const, 'auditor' as const),
    certificate: fc.record({
      fingerprint: arbitraryDigest,
      publicKey: arbitraryBytes(32),
      notBefore: safe,
      notAfter: safe,
    }),
    tokenValue: amount,
  }),
  revocation: fc.record({
    kind: fc.constant('revocation' as const),
    ...heading,
    certificate: arbitraryDigest,
    reason: words,
  }),
  publication: fc.record({
    kind: fc.constant('publication' as const),
    ...heading,
    value: amount,
    issuedAt: safe,
    payBy: safe,
    expiry: safe,
    hashes: fc.integer({ min: 1, max: 4 }).chain(count => arbitraryBytes(count * 32)),
  }),
  return: groups.chain(list =>
    fc.record({
      kind: fc.constant('return' as const),
      ...heading,
      user: arbitraryBytes(32),
      groups: fc.constant(list),
      payment: payment(list.length),
    }),
  ),
  tokenBlock: groups.chain(list =>
    fc.record({
      kind: fc.constant('tokenBlock' as const),
      ...heading,
      user: arbitraryBytes(32),
      pending: fc.boolean(),
      terms: fc.option(terms, { nil: undefined }),
      groups: fc.constant(list),
      transactions: fc.array(payment(list.length), { minLength: 1, maxLength: 3 }),
    }),
  ),
  channelOpen: fc.record({
    kind: fc.constant('channelOpen' as const),
    ...aloneHeading,
    terms: arbitraryTerms,
    signatures: fc.record({ client: arbitraryBytes(64), vendor: arbitraryBytes(64), bank: arbitraryBytes(64) }),
  }),
  channelClose: fc.record({
    kind: fc.constant('channelClose' as const),
    ...aloneHeading,
    channel: arbitraryDigest,
    claim: arbitraryClaim,
  }),
}
export const arbitraryRecord: fc.Arbitrary<LedgerRecord> = fc.oneof(...Object.values(arbitraryRecords))

export const arbitraryBallot: fc.Arbitrary<Ballot> = fc.oneof(
  fc.record({
    kind: fc.constant('nullify' as const),
    view: safe,
    digest: fc.constant(zeroDigest),
    outcome: fc.constant(zeroDigest),
  }),
  fc.record({
    kind: fc.constantFrom('notarize' as const, 'finalize' as const),
    view: safe,
    digest: arbitraryDigest,
    outcome: arbitraryDigest,
  }),
)
export const arbitraryCertificate: fc.Arbitrary<QuorumCertificate> = fc
  .tuple(arbitraryBallot, fc.uniqueArray(u16, { maxLength: 5 }), arbitraryBytes(64))
  .map(([ballot, signers, signature]) => ({
    ...ballot,
    signatures: signers.sort((a, b) => a - b).map(signer => ({ signer, signature })),
  }))
export const arbitraryBlock: fc.Arbitrary<Block> = fc
  .tuple(
    fc.record({
      network: arbitraryDigest,
      height: safe,
      view: safe,
      parent: arbitraryDigest,
      parentOutcome: arbitraryDigest,
      time: safe,
    }),
    fc.array(arbitraryDigest, { maxLength: 3 }),
  )
  .map(([header, records]) => createBlock(header, records))

const tokenVerdict: fc.Arbitrary<TokenVerdict> = fc
  .record({
    bank: fc.constantFrom(digestOfName('bank-1'), digestOfName('bank-2')),
    publication: fc.nat(2),
    index: u32,
    verdict: fc.constantFrom('11' as const, '01' as const, '10' as const, '00' as const),
    reason: fc.constantFrom(...reasons),
    use: fc.constantFrom('consumed' as const, 'released' as const, 'none' as const),
    charged: fc.boolean(),
    firstUse: fc.option(fc.record({ record: arbitraryDigest, transaction: u16, payload: arbitraryDigest }), {
      nil: undefined,
    }),
  })
  .map(token => ({
    ...token,
    use: token.verdict === '11' ? token.use : 'none',
    charged: token.charged && token.verdict !== '11',
    firstUse: token.verdict === '10' ? token.firstUse : undefined,
  }))
export const arbitraryTransactionVerdict: fc.Arbitrary<TransactionVerdict> = fc.record({
  index: u16,
  payload: arbitraryDigest,
  signature: arbitraryBytes(64),
  pending: fc.boolean(),
  tokens: fc.array(tokenVerdict, { maxLength: 6 }),
})
const recordVerdict: fc.Arbitrary<Omit<RecordVerdict, 'channel'>> = fc.record({
  record: arbitraryDigest,
  kind: fc.constantFrom(...(Object.keys(recordKinds) as RecordKind[])),
  signer: arbitraryDigest,
  number: safe,
  refusal: fc.option(fc.constantFrom(...refusals), { nil: undefined }),
  user: fc.option(fc.record({ key: arbitraryBytes(32), sequence: safe, gammaBefore: safe, gammaAfter: safe }), {
    nil: undefined,
  }),
  transactions: u16,
  transactionsRoot: arbitraryDigest,
})
export const arbitraryRecordVerdict: fc.Arbitrary<RecordVerdict> = fc.oneof(
  recordVerdict.map(verdict => ({ ...verdict, channel: undefined })),
  fc.tuple(recordVerdict, arbitraryStatus).map(([verdict, channel]) => ({ ...verdict, user: undefined, channel })),
)

// --- checks for decoders ---

/** Runs a decoder. Returns its value, or the code of the MupibError that it threw. Any other error fails the test. */
export function decoded<T>(decode: (bytes: Uint8Array) => T, bytes: Uint8Array): { value: T } | { code: string } {
  try {
    return { value: decode(bytes) }
  } catch (error) {
    if (error instanceof MupibError && error.code !== 'bug') return { code: error.code }
    throw error
  }
}

/**
 * Checks the decoder of a canonical encoding. It must refuse truncated bytes and any additional byte. After a flipped
 * bit, it must either refuse or return a value whose encoding is exactly these bytes.
 */
export function expectCanonical<T>(
  decode: (bytes: Uint8Array) => T,
  encode: (value: T) => Uint8Array,
  bytes: Uint8Array,
): void {
  expect(toHex(encode(decode(bytes)))).toBe(toHex(bytes))
  for (let length = 0; length < bytes.length; length++) {
    const cut = decoded(decode, bytes.subarray(0, length))
    if ('value' in cut) expect(toHex(encode(cut.value)), `cut at ${length}`).toBe(toHex(bytes.subarray(0, length)))
  }
  for (const extra of [0, 1, 0x80, 0xff]) {
    const longer = decoded(decode, Uint8Array.of(...bytes, extra))
    if ('value' in longer) expect(toHex(encode(longer.value))).toBe(toHex(bytes) + extra.toString(16).padStart(2, '0'))
  }
  for (let at = 0; at < bytes.length; at++) {
    for (let bit = 0; bit < 8; bit++) {
      const flipped = bytes.slice()
      flipped[at]! ^= 1 << bit
      const read = decoded(decode, flipped)
      if ('value' in read && !bytesEqual(encode(read.value), flipped))
        expect.fail(`bit ${bit} of byte ${at} is not bound: ${toHex(flipped)}`)
    }
  }
}

/** Checks that every truncated input is refused. */
export function expectNoPrefix(decode: (bytes: Uint8Array) => unknown, bytes: Uint8Array): void {
  for (let length = 0; length < bytes.length; length++)
    expect(decoded(decode, bytes.subarray(0, length)), `cut at ${length}`).toHaveProperty('code')
  expect(decoded(decode, Uint8Array.of(...bytes, 0))).toHaveProperty('code')
}

// --- a certified answer ---

export interface AnswerOptions {
  /** How many blocks later the certified block comes; 0 if the certificate is for the record's own block. */
  readonly blocksLater?: number
  readonly signers?: readonly number[]
  readonly validators?: number
  /** Number of other records in the block. */
  readonly others?: number
  readonly kind?: 'finalize' | 'notarize'
}

export const paymentVerdict = (index: number): TransactionVerdict => ({
  index,
  payload: digestOfName(`payload-${index}`),
  signature: new Uint8Array(64).fill(index),
  pending: index === 2,
  tokens: [0, 1].map(i => ({
    bank: digestOfName('bank'),
    publication: 7,
    index: 2 * index + i,
    verdict: '11',
    reason: 'valid',
    use: 'consumed',
    charged: false,
    firstUse: undefined,
  })),
})

/** Creates an answer to a token block of three transactions, certified by validators `validator-0`… of the network. */
export function createAnswer(network: Digest, options: AnswerOptions = {}): RecordAnswer {
  const { blocksLater = 0, validators = 4, others = 3, kind = 'finalize' } = options
  const record = digestOfName('record')
  const transactionLeaves = [0, 1, 2].map(i => encodeTransactionVerdict(paymentVerdict(i)))
  const recordLeaf = encodeRecordVerdict({
    record,
    kind: 'tokenBlock',
    signer: digestOfName('auditor'),
    number: 3,
    refusal: undefined,
    user: { key: keyOf('user').publicKey, sequence: 2, gammaBefore: 0, gammaAfter: 0 },
    channel: undefined,
    transactions: 3,
    transactionsRoot: toHex(merkleRoot(transactionLeaves.map(transactionLeafHash))),
  })
  const leaves = Array.from({ length: others + 1 }, (_, i) =>
    i === others ? recordLeafHash(recordLeaf) : recordLeafHash(Buffer.from(`another leaf ${i}`)),
  )
  const verdictRoot = toHex(merkleRoot(leaves))
  const stateRoot = digestOfName('state')
  const first = {
    network,
    height: 5,
    view: 9,
    parent: digestOfName('parent'),
    parentOutcome: digestOfName('before'),
    time: start,
  }
  const block = createBlock(first, [record])
  const historyRoot = digestOfName('history')
  const outcome = outcomeOf(verdictRoot, stateRoot, historyRoot)
  const step = blocksLater > 0 ? laterBlock(first.height, block.digest, outcome, blocksLater) : undefined
  const ballot: Ballot = { kind, view: first.view + blocksLater, digest: block.digest, outcome, ...step?.certified }
  const signers = options.signers ?? Array.from({ length: quorumOf(validators) }, (_, i) => i)
  return {
    header: encodeHeader(block.header),
    verdictRoot,
    stateRoot,
    historyRoot,
    recordLeaf,
    leafIndex: others,
    leafCount: others + 1,
    path: merklePath(leaves, others).map(toHex),
    transactionLeaves,
    finality: encodeFinality({ steps: step ? [step.step] : [], certificate: certify(network, ballot, signers) }),
  }
}

/** Creates the step from a block to a later one, and what is certified about that one. */
function laterBlock(height: number, digest: Digest, outcome: Digest, blocks: number) {
  const leaves = Array.from({ length: height + blocks }, (_, i) =>
    i === height ? historyLeaf(digest, outcome) : historyLeaf(digestOfName(`block ${i}`), digestOfName(`outcome ${i}`)),
  )
  const later = { digest: digestOfName('later'), verdictRoot: zeroDigest, stateRoot: digestOfName('later state') }
  const step = { ...later, height: height + blocks, path: merklePath(leaves, height) }
  const laterOutcome = outcomeOf(later.verdictRoot, later.stateRoot, toHex(merkleRoot(leaves)))
  return { step, certified: { digest: later.digest, outcome: laterOutcome } }
}

export function certify(network: Digest, ballot: Ballot, signers: readonly number[]): QuorumCertificate {
  const signatures = signers.map(signer => {
    const { signature } = signVote(network, ballot, signer, keyOf(`validator-${signer}`))
    return { signer, signature }
  })
  return { ...ballot, signatures }
}
