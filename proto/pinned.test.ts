// Encodings and digests, pinned by hash: what was signed yesterday must mean the same today. A change here breaks
// every running network and every proof in circulation. It needs a new domain tag (hash.ts), not a new line in this
// file.
import { beforeAll, expect, it } from 'vitest'
import { bytesOfHex, toHex } from './bytes.ts'
import {
  createBlock,
  encodeBlock,
  encodeHeader,
  encodeProposal,
  encodeQuorumCertificate,
  encodeVote,
  genesisBlock,
  outcomeOf,
  signProposal,
} from './chain.ts'
import { foundingEpoch } from './charter/approval.ts'
import { charterDigest } from './charter/charter.ts'
import { charterRecord, nextCharter } from './charter/draft.ts'
import { sha256Hex, zeroDigest } from './crypto/hash.ts'
import { encodeGenesis, type Genesis, genesisHash } from './genesis.ts'
import { type LedgerRecord, signRecord, unnumbered } from './records.ts'
import { createTestChannel, settleClaim } from './testing/channel.ts'
import { certifiedBy, named, signedByAll } from './testing/charters.ts'
import { certify, createAnswer, digestOfName, keyOf, start, testGenesis } from './testing/fixtures.ts'
import {
  groupDigest,
  payloadDigest,
  returnInformation,
  signPayload,
  signToken,
  type TokenGroup,
  TokenHasher,
} from './token.ts'
import {
  encodeRecordVerdict,
  encodeTransactionVerdict,
  recordLeafHash,
  type TransactionVerdict,
  transactionLeafHash,
} from './verdict.ts'
import { encodeRecordAnswer } from './wire/client-messages.ts'

const network = digestOfName('network')
const networkBytes = bytesOfHex(network)
const bank = keyOf('bank')
const user = keyOf('user')
const heading = { network, signer: digestOfName('certificate'), number: 2, previous: digestOfName('previous') }
const alone = { ...heading, ...unnumbered }

const group: TokenGroup = {
  bank: digestOfName('bank certificate'),
  publication: 3,
  value: 25n,
  issuedAt: start,
  payBy: start + 1000,
  expiry: start + 2000,
  holder: user.publicKey,
}
const groupBytes = groupDigest(networkBytes, group)
const tokens = [0, 1].map(index => ({ group: 0, index, signature: signToken(groupBytes, index, bank) }))
const hasher = new TokenHasher()
hasher.group(groupBytes)
const hashes = tokens.map(({ index, signature }) => hasher.hash(index, signature).slice())
const information = returnInformation
const payload = payloadDigest('auditor', start, information, hashes)
const payment = { time: start, information, signature: signPayload(payload, user), tokens }

const channel = createTestChannel(
  { client: user, vendor: keyOf('vendor'), bank },
  { network, bank: group.bank, openBy: start, nonce: new Uint8Array(32).fill(7) },
)

const records: LedgerRecord[] = [
  {
    kind: 'membership',
    ...heading,
    action: 'admit',
    name: 'bank-2',
    role: 'bank',
    certificate: { fingerprint: digestOfName('f'), publicKey: bank.publicKey, notBefore: start, notAfter: start + 9 },
    tokenValue: 25n,
  },
  { kind: 'revocation', ...heading, certificate: digestOfName('f'), reason: 'Schlüssel gestohlen' },
  {
    kind: 'publication',
    ...heading,
    value: 25n,
    issuedAt: start,
    payBy: start + 1000,
    expiry: start + 2000,
    hashes: new Uint8Array([...hashes[0]!, ...hashes[1]!]),
  },
  { kind: 'return', ...heading, user: user.publicKey, groups: [group], payment },
  {
    kind: 'tokenBlock',
    ...heading,
    user: user.publicKey,
    pending: true,
    terms: { w0: 100, model: 'pessimistic', rounding: 'carry' },
    groups: [group],
    transactions: [payment, payment],
  },
  { kind: 'channelOpen', ...alone, nonce: 1, terms: channel.terms, signatures: channel.signatures },
  ...[channel.joint(4), channel.byVendor(3), channel.byClient(0), settleClaim].map(
    claim => ({ kind: 'channelClose', ...alone, channel: channel.channel, nonce: 2, claim }) as const,
  ),
]

const transaction: TransactionVerdict = {
  index: 1,
  payload,
  signature: payment.signature,
  pending: true,
  tokens: [
    {
      bank: group.bank,
      publication: 3,
      index: 0,
      verdict: '11',
      reason: 'valid',
      use: 'released',
      charged: false,
      firstUse: undefined,
    },
    {
      bank: group.bank,
      publication: 3,
      index: 1,
      verdict: '10',
      reason: 'duplicate',
      use: 'none',
      charged: true,
      firstUse: { record: digestOfName('first'), transaction: 4, payload },
    },
    {
      bank: group.bank,
      publication: 4,
      index: 9,
      verdict: '01',
      reason: 'altered',
      use: 'none',
      charged: true,
      firstUse: undefined,
    },
  ],
}
const recordVerdict = encodeRecordVerdict({
  record: digestOfName('record'),
  kind: 'tokenBlock',
  signer: digestOfName('certificate'),
  number: 2,
  refusal: 'holder_mismatch',
  user: { key: user.publicKey, sequence: 5, gammaBefore: 1, gammaAfter: 3 },
  channel: undefined,
  transactions: 2,
  transactionsRoot: digestOfName('root'),
})
const channelVerdict = encodeRecordVerdict({
  record: digestOfName('record'),
  kind: 'channelClose',
  signer: digestOfName('certificate'),
  number: 2,
  refusal: undefined,
  user: undefined,
  channel: {
    channel: channel.channel,
    state: 'settled',
    index: 7,
    by: 'vendor',
    paid: 21n,
    returned: 9n,
    windowEnd: 0,
    contestedAt: 4,
  },
  transactions: 0,
  transactionsRoot: zeroDigest,
})

const block = createBlock(
  { network, height: 7, view: 9, parent: digestOfName('parent'), parentOutcome: digestOfName('outcome'), time: start },
  [digestOfName('one'), digestOfName('two')],
)
const outcome = outcomeOf(digestOfName('verdicts'), digestOfName('state'), digestOfName('history'))
const nullification = certify(network, { kind: 'nullify', view: 8, digest: zeroDigest, outcome: zeroDigest }, [0, 1, 3])
const notarization = certify(network, { kind: 'notarize', view: 9, digest: block.digest, outcome }, [0, 1, 2])
const finalization = certify(network, { kind: 'finalize', view: 9, digest: block.digest, outcome }, [0, 1, 2])
const vote = { ...finalization, ...finalization.signatures[1]! }
const proposal = {
  block,
  signature: signProposal(network, block, keyOf('validator-1')),
  parentCertificate: notarization,
  nullifications: [nullification],
}

let genesis: Genesis
beforeAll(async () => {
  genesis = await testGenesis()
})

it('records: digest and bytes', () => {
  const lines = records.map(record => {
    const signed = signRecord(record, bank)
    return `${record.kind} ${signed.digest} ${sha256Hex(signed.bytes)}`
  })
  expect(lines).toMatchInlineSnapshot(`
    [
      "membership 6053df497f91e5b5d3b76b8c0e86f5216d1b35393caea7043db026e5e0e65aa4 71303bb7d330d6157e65572afc18e6ce801d9d1febc16e139e44a6588a355c56",
      "revocation 26176f4cba6ad0a1a07b428bf081c502ea1ab3a795d5845cfbd2d2c01b3645dc b4a97eee23a2b1de9b92206639c4495e5bd42d3b88882db86967684b20099785",
      "publication 25a7bca494d9dbefaecce7df71bd04f989cabc1f684c7bc893f228c726fe1e94 960037195269f48ccebf3685ec992745cf89b23910a329b06849a268accc40c4",
      "return 6c57aae1c5b7faf85edbca97a4d613429fb9e2669502c11b1d151b20c23d4357 196108dbe8d73d61f8ffd223d01267139d0ae397c7f23c99d038a039f475f814",
      "tokenBlock 7b92592a879d6e3d70362948585793ff1652f5ae27a9d0f8e709e4ac09780d4b 1ce8e8e14810681510017acfef140089fab7f1e83b9708d315a2b35fd7e59c93",
      "channelOpen b0a64d32a4bd0debaec664b16323903896deaf4501cfec5432dd48621355a626 b97a12c1acc44c5229ee1af305fb1d4cef9ac83dae7d014bf2ed1dad609140ac",
      "channelClose 3e263a3de069d396e1e70d0e4221a64951a6318e801bfe665f6a292973567092 01570ad0c4de3eac9f87b94280782569f76ff2326de951e9991c2a271cf4f747",
      "channelClose 9ab51e55c22b0f8053c4c7c32ee2918683c86f79422100a4bd242cf1c1bb1300 8b6fd374a4222bada6c8160bd691890d78321e31328b56e045f309d35aa065f4",
      "channelClose 922a0f61e2b361e76a2282f3abc2e6c060f4741afe396c36d3bc91d2dd818f33 41399a19be08a48d959427cffc1810220144d58e1facc85b79743251bb486225",
      "channelClose 46a5857b62dc4738bfc4356611fc75d895420056936f2bfc288d63d3c9ac1a16 608429828e7b7e7752290b9ab47d7d001ebf296ad7c78670e9f34a8eb6b79d22",
    ]
  `)
})

it('a publication with sealed orders', () => {
  const publication = records.find(record => record.kind === 'publication')!
  expect(signRecord({ ...publication, sealedOrders: Uint8Array.of(1, 2, 3) }, bank).digest).toMatchInlineSnapshot(
    `"238b978afe091bd1a1f44aef6ac11ac971ad6c2051c7dfe11d33bc0e9dc5df27"`,
  )
})

it('tokens and payments', () => {
  expect({
    group: toHex(groupBytes),
    tokens: hashes.map(toHex),
    information,
    payload,
    signature: sha256Hex(payment.signature),
  }).toMatchInlineSnapshot(`
    {
      "group": "c07ba5d6d6c05c5a50db53bd9b4a95d7a90cc55dbaa15ab1ba7c1f64ead43b5f",
      "information": "eada1457d040ba03e755980d3f113265fa140348701c70905b84d03615acc56b",
      "payload": "f6d91e2c620f60c8bbaacfd393dcb4dde91341ce4bf469d9dc9c9c7d5c1dc9d6",
      "signature": "1092056583daccccf435fce03e4e9346dfdd8e292ccb22373478b325d6b6bfa7",
      "tokens": [
        "99e35b3cceea31969184d8cb925773962edf939dd1a08a3e452b11c050f11b17",
        "5b66af55f5057ad0c3e79ce62a69ff551f55464535b5304e5a3a883ec5df220a",
      ],
    }
  `)
})

it('blocks, votes, certificates, proposals', () => {
  expect({
    block: block.digest,
    header: sha256Hex(encodeHeader(block.header)),
    blockBytes: sha256Hex(encodeBlock(block)),
    outcome,
    vote: sha256Hex(encodeVote(vote)),
    nullification: sha256Hex(encodeQuorumCertificate(nullification)),
    notarization: sha256Hex(encodeQuorumCertificate(notarization)),
    finalization: sha256Hex(encodeQuorumCertificate(finalization)),
    proposal: sha256Hex(encodeProposal(proposal)),
  }).toMatchInlineSnapshot(`
    {
      "block": "3a1398ecbf0e25672f74b2adb5cf3d4f3ce04ae59f617eb2d4a63294c9f7b781",
      "blockBytes": "c7e0374c5d7b1d3b67a7cfd3954eb46346863f4f8f9d3352347fedd32ab72f64",
      "finalization": "071de65101a907c7eda619f206b65cad83140b991cda48c3a53a7e232dc12c04",
      "header": "c8f0cd9cdfbdab00b05ab616ca0724be29b2f0ce2019fdde49b96ec5d684a3df",
      "notarization": "867c8499d10c9b0e151e50061113281a2ab2e54e9250d04c88eda88cffd00ae7",
      "nullification": "53604b9b97c953e1f087b7898ef5bcf2c18aa1178b4131f9d85495316baec186",
      "outcome": "2594e54ddc0f3a22476db5fc024be082abaafa34bf617ce1b1f6b599e271bd7b",
      "proposal": "aad71d8634c7f43fe63ea8a5df6d14c1d68e55ef266f88949f63da23b0cfea22",
      "vote": "34a1614ca32cf036ff3ff25a598b4ebf9693384bbdde1801f79814a11ebb0a37",
    }
  `)
})

it('verdicts', () => {
  const encoded = encodeTransactionVerdict(transaction)
  expect({
    transaction: sha256Hex(encoded),
    transactionLeaf: toHex(transactionLeafHash(encoded)),
    record: sha256Hex(recordVerdict),
    recordLeaf: toHex(recordLeafHash(recordVerdict)),
    channel: sha256Hex(channelVerdict),
  }).toMatchInlineSnapshot(`
    {
      "channel": "869ca8cd4a9e8addfae31a2b7b154418e0720036ac969055f5ef3c4b2ae4760c",
      "record": "246b1474466901f91534122c3569818f4b4e436c7504350b7b8919adb0795cb0",
      "recordLeaf": "a708f2b7814e7fbbc05cf52e32f8f61d78c5b0111f4da869660c6ffe378ef13c",
      "transaction": "db780c03d5f82cc84b23ec594d5e6f51c4a88e2c666575a5e4794a8962b49193",
      "transactionLeaf": "7fde5844b76e3668fe27d4c1292156908c3a0eb7d453d714f155c2e35fe686d6",
    }
  `)
})

it('genesis and its block', () => {
  expect({
    genesis: genesisHash(genesis),
    bytes: sha256Hex(encodeGenesis(genesis)),
    block: genesisBlock(genesisHash(genesis), digestOfName('state'), start).block.digest,
    certificate: genesis.members[0]!.certificate.fingerprint,
  }).toMatchInlineSnapshot(`
    {
      "block": "7e5f0d228d1f1111ee3c8ae46b70001e6ee05873ec128b57aa64b14c27339806",
      "bytes": "f4617b79d667bbe0eff247c894ae7c683bba619c6f6c37081e0669e3081ceb9e",
      "certificate": "3724222128255b21c4d459fa5ac92842dd80de76b7e81a40362793d039f770b9",
      "genesis": "5bafbfdb8363c8dde56bb3f497a4af40bcd2f3cde1479898ae8e74ba20518e78",
    }
  `)
})

it('an answer on the wire', () => {
  expect(sha256Hex(encodeRecordAnswer(createAnswer(network, { blocksLater: 2 })))).toMatchInlineSnapshot(
    `"758228972d387ea05ce2c35f3dcf20d095c5b4a10cf8e84427c39ebe12a20e95"`,
  )
})

it('charters, and a genesis with governors', () => {
  const governance = { rules: 3, governors: named('ann', 'ben'), threshold: 2 }
  const present = foundingEpoch({ ...genesis, governance })
  const signed = signedByAll(nextCharter(present, { standbys: named('new'), threshold: 1 }, start), present)
  expect({
    genesis: present.network,
    charter: charterDigest(signed.charter),
    record: sha256Hex(charterRecord(signed, heading.signer, bank).bytes),
    certified: sha256Hex(certifiedBy(present, signed)),
  }).toMatchInlineSnapshot(`
    {
      "certified": "340b4fac724c65e94e15854ebfb1eb0af64deb8bf151b44b19bb2adfd78a3cb8",
      "charter": "efc17161f08d7ecea81851aa0977206561512c7f313c8ba906e7621fe2a405c6",
      "genesis": "50d101995a3d62034be3e640a7143d5c532be588a91995798e45e497cbd49663",
      "record": "f2ee16f9afa077c59f5253848ec977a9d13a6a61764580cdef8d12d892ad4d9b",
    }
  `)
})
