// The meaning of each key of each config file. pages.test.ts checks the keys and defaults against the real readers.
import { channelLimits } from '../../node/common/channel/limits.ts'
import { defaultLimits } from '../../proto/genesis.ts'
import { limits } from '../../proto/limits.ts'
import { localTiming } from '../network/create.ts'

/** What an absent key means: an error, a value, or a behaviour that no single value stands for. */
export type Default = 'required' | { readonly value: unknown } | { readonly words: string }

export type Setting = readonly [key: string, meaning: string, fallback: Default]

export interface Section {
  readonly title: string
  readonly intro: string
  /** The files that have these keys: a role for its config.json, as `configKeys` names it, or a file's own name. */
  readonly files: readonly string[]
  readonly settings: readonly Setting[]
}

const is = (value: unknown): Default => ({ value })
const means = (words: string): Default => ({ words })

const dayMs = 86_400_000

const genesis: Setting = ['genesis', 'path of the genesis file', 'required']
const key: Setting = ['key', 'path of the [key file](#key-file)', 'required']
const store: Setting = [
  'store',
  "path of the store's folder; [other state](../operating/disks.md#where-a-party-writes) goes beside it",
  'required',
]
const peers: Setting = ['peers', "path of the validators' [addresses](#addresses)", 'required']
const runFile: Setting = ['runFile', 'path of the file by which commands find the running process', is('run.json')]
const tls: readonly Setting[] = [
  ['http.tls', 'serves [with TLS](../operating/production.md#tls)', means('plain HTTP')],
  ['http.tls.cert', 'path of the certificate with its chain, in PEM', means('required with `http.tls`')],
  ['http.tls.key', 'path of its key, in PEM', means('required with `http.tls`')],
]

const validator: Section = {
  title: 'Validator',
  intro: "A validator's `config.json`. What all validators must agree on is in [genesis](#genesis).",
  files: ['validator'],
  settings: [
    genesis,
    key,
    ['nextKey', 'path of a second key, with which it signs once a charter lists that', means('none')],
    ['name', 'its name, needed if genesis does not list its key', means('the listed name')],
    store,
    peers,
    ['listen', 'multiaddrs for other validators and for clients, such as `["/ip4/0.0.0.0/tcp/4001"]`', 'required'],
    ['http.host', 'address for status, metrics and look-ups', 'required'],
    ['http.port', 'port for those; 0 takes a free one', 'required'],
    ...tls,
    runFile,
    ['logLevel', '`debug`, `info`, `warn`, `error` or `silent`', is('info')],
  ],
}

const party: Section = {
  title: 'Every party',
  intro: 'In the `config.json` of a bank, an auditor, a till and a wallet.',
  files: ['bank', 'auditor', 'vendor', 'user'],
  settings: [
    genesis,
    key,
    ['certificate', "path of the party's certificate", 'required'],
    store,
    ['services', "path of the services' [addresses](#addresses)", is('../services.json')],
  ],
}

const service: Section = {
  title: 'Every service',
  intro: 'Also in that of a bank, an auditor and a till.',
  files: ['bank', 'auditor', 'vendor'],
  settings: [
    ['http.host', 'address to listen on', is('127.0.0.1')],
    ['http.port', 'port to listen on; 0 takes a free one', is(0)],
    ...tls,
    runFile,
  ],
}

const member: Section = {
  title: 'Bank and auditor',
  intro: '',
  files: ['bank', 'auditor'],
  settings: [
    peers,
    ['postgres', 'URL of the [PostgreSQL](../operating/postgres.md) that holds the store', means('the store is local')],
    ['leaseMs', 'how long a standby waits for a silent owner', is(4_000)],
  ],
}

const bank: Section = {
  title: 'Bank',
  intro: '',
  files: ['bank'],
  settings: [
    ['denominations', 'issues tokens of the base value times a power of two, under rules 3 or later', is(false)],
    ['iban', "the bank's account at a real bank, to which customers transfer money", means('nobody can apply')],
    ['accountHolder', 'the name in which that account is held', means("the bank's name")],
    ['bic', 'the BIC of the real bank, which a Swiss one needs', means('the IBAN is enough')],
    ['address.street', "the street of the holder's postal address, which payouts beyond the EEA need", means('none')],
    ['address.building', 'its house number', means('none')],
    ['address.postcode', 'its postcode', means('none')],
    ['address.town', 'its town, which every address needs', means('no address')],
    ['address.country', 'its country, such as `CH`, which every address needs', means('no address')],
    ['namesPerIban', 'how many new users the transfers from one IBAN admit', is(5)],
    ['lifetime.payByMs', 'how long users can pay with a new token', is(30 * dayMs)],
    [
      'lifetime.settlementMs',
      'time from then until the token expires; at least `timing.settlementMs` of genesis',
      means('7 days, or that of genesis if longer'),
    ],
    ['redemptionMs', 'time from the expiry until the bank books unspent tokens as expired', is(30 * dayMs)],
    ['creditExpired', 'then gives their value back to their holders; new networks have `true`', is(false)],
    ['formerKeys', "the bank's [earlier keys](../operating/stolen-keys.md#at-a-bank), which a recovery needs", is([])],
    ['formerKeys[].key', 'path of the key file', 'required'],
    ['formerKeys[].upTo', 'the last publication that the bank itself made with that key', 'required'],
    ['policy.auditor', 'the auditor whose trust a user needs to get tokens', means('an account is enough')],
    ['policy.minimumBlockSize', 'the least W that the user must have there', is(1)],
  ],
}

const auditor: Section = {
  title: 'Auditor',
  intro: "A user's trust terms are fixed at the first payment, so changes to `trust` apply to new users.",
  files: ['auditor'],
  settings: [
    ['bank', "the bank that has the auditor's account", means('the first in genesis')],
    ['trust.w0', `W0, the block size of a new user: 1 to ${limits.blockTokens - limits.paymentTokens}`, is(100)],
    ['trust.model', 'how invalid tokens lower trust: `neutral`, `optimistic` or `pessimistic`', is('neutral')],
    [
      'trust.rounding',
      '`floor` rounds W down after each block; `carry` computes it from W0 and rounds once',
      is('floor'),
    ],
    ['withholding', 'ρ, the share of a price that the auditor keeps, in basis points', is(2_000)],
    ['early.share', 'sends a queue to the ledger at this share of W, in basis points', means('only at W')],
    [
      'groupCommit',
      'sends nearly full queues to the ledger together with a block that a payment waits for; purchases then cost less, and blocks are smaller than W',
      is(false),
    ],
    ['requireAccount', "a user's first payment must prove an account, by a token that a bank signed", is(false)],
    [
      'limits.user',
      'the amount that a user with W0 may have delivered and not verified',
      means("the value of W0 tokens of the auditor's bank"),
    ],
    [
      'limits.banks',
      'the amount that each bank may owe, such as `{"bank-2": "50000"}`; `"0"` accepts none of its tokens',
      means('no limit for banks in genesis; others are not accepted'),
    ],
  ],
}

const till: Section = {
  title: 'Till',
  intro: '',
  files: ['vendor'],
  settings: [
    ['bank', "the bank that has the vendor's account", 'required'],
    ['auditors', 'names of the auditors that the till accepts', means('those in genesis')],
    ['checkTokens', "verifies the bank's signature on each token before asking an auditor", is(true)],
    ['prices', 'amounts by item, such as `{"tea": "7", "shirt": "19.99EUR"}`', is({})],
    [
      'refuseUnlisted',
      'refuses other items; otherwise the buyer names their price. Routes of a paywall are not affected',
      is(false),
    ],
    ['responses.keepSeconds', 'how long a paywall keeps a response for repeats of its request', is(86_400)],
    ['responses.storeBytes', 'how many bytes of such responses it keeps; the oldest go first', is(268_435_456)],
    ['trustFloor', 'the least W that a user must have at the auditor', means('the till does not ask')],
    ['channels', 'terms for [channels](../design/channels.md)', means('the till accepts none')],
    ['channels.unit', 'the least amount of one payment', 'required'],
    ['channels.suites', 'accepted [locks](../design/locks.md), of `schnorr`, `bls` and `xor`', is(['schnorr', 'bls'])],
    ['channels.paymentsMax', 'the most payments in one channel', is(limits.channelPayments)],
    ['channels.windowMs', "the least time that the till gets to answer a client's close", is(600_000)],
    ['channels.lockBatch', `how many locks are checked together, up to ${channelLimits.lockBatch}`, is(1)],
    ['channels.listen', 'multiaddrs for clients, of plain TCP', is(['/ip4/127.0.0.1/tcp/0'])],
    ['channels.file', 'path of a file to sell, one piece for each payment', means('a receipt of 32 bytes is sold')],
    ['channels.chunkBytes', 'the size of a piece, at most the default', is(channelLimits.contentBytes)],
  ],
}

const wallet: Section = {
  title: 'Wallet',
  intro: '',
  files: ['user'],
  settings: [
    ['bank', "the bank that has the user's account; the wallet uses only its tokens", 'required'],
    ['auditor', "the auditor that takes the user's payments", 'required'],
  ],
}

const authority: Section = {
  title: 'Authority',
  intro:
    'The authority has no `config.json`. Its folder holds `key.json` and all that it has signed. It finds ' +
    '`genesis.json` and `peers.json` in that folder or the one above, unless `--genesis` and `--peers` name them.',
  files: [],
  settings: [],
}

const timing = localTiming(4)
const generated = means('generated')

const genesisFile: Section = {
  title: 'Genesis',
  intro:
    '`genesis.json` founds a network. Its hash names the network in every signature, so any change makes it another ' +
    'network. Every key but `governance` is required; the defaults are what `testnet up` and `testnet generate` write.',
  files: ['genesis.json'],
  settings: [
    ['format', "version of the file's format", is(1)],
    ['network', "the network's name", means('`local` or `mupib`')],
    ['time', 'time of block 0', generated],
    ['timing.timeoutMs', "a view's timeout; longer by default above 12 validators", is(timing.timeoutMs)],
    ['timing.idleMs', 'how often a leader without work proposes an empty block', is(timing.idleMs)],
    ['timing.driftMs', "how far a block's time may be ahead of a voter's clock", is(timing.driftMs)],
    ['timing.settlementMs', "the least time from a token's pay-by date to its expiry", is(timing.settlementMs)],
    ['timing.paymentMs', 'the longest time from signing a payment to its deadline', is(timing.paymentMs)],
    ['limits.proposalRecords', 'the most records in one block', is(defaultLimits.proposalRecords)],
    ['limits.clientRecords', 'the most records of one member in one block', is(defaultLimits.clientRecords)],
    [
      'limits.clientBytesPerDay',
      "what one member may add to a validator's store in a day",
      is(defaultLimits.clientBytesPerDay),
    ],
    ['authority.publicKey', 'the key that admits, ends and revokes', generated],
    ['authority.fingerprint', "SHA-256 of the authority's root certificate", generated],
    ['roots', 'root certificates, in PEM', generated],
    ['validators[].name', "a validator's name; leaders take turns in the order of this list", generated],
    ['validators[].publicKey', 'its key', generated],
    ['validators[].peerId', 'the libp2p peer id of that key', generated],
    ['members[].name', 'name of a founding bank or auditor', generated],
    ['members[].role', '`bank` or `auditor`', generated],
    ['members[].publicKey', 'its key', generated],
    ['members[].certificate.pem', 'its certificate', generated],
    ['members[].certificate.fingerprint', 'SHA-256 of the certificate', generated],
    ['members[].certificate.notBefore', 'start of its validity', generated],
    ['members[].certificate.notAfter', 'end of its validity', generated],
    ['members[].tokenValue', 'the amount that the smallest token is worth; for banks only', generated],
    ['governance.rules', 'version of the rules until the first charter; 1 without `governance`', generated],
    [
      'governance.governors[].name',
      'who approves the first charter; if nobody, the authority and a quorum of validators do',
      generated,
    ],
    ['governance.governors[].publicKey', "that governor's key", generated],
    ['governance.threshold', 'how many governors must sign', generated],
  ],
}

const addresses: Section = {
  title: 'Addresses',
  intro: `Running processes notice changes to both files.

- \`peers.json\` has the multiaddrs of each validator: \`{"v1": ["/dns/a.example.org/tcp/4001"]}\`.
- \`services.json\` has the URL of each bank, auditor and till, without a path: \`{"bank": "http://b.example.org:4081"}\`.
  A service with a standby has a list of URLs.`,
  files: [],
  settings: [],
}

const keyFile: Section = {
  title: 'Key file',
  intro:
    '`key.json` is refused if other users can read it, unless root owns it and only lets a group of the process read it (mode 0440). `mupib key encrypt` protects the seed of the authority or a governor with a passphrase.',
  files: ['key.json'],
  settings: [
    ['algorithm', 'always `ed25519`', 'required'],
    ['seed', 'the secret: 32 bytes in hex', 'required'],
    ['publicKey', 'the public key of the seed, in hex', 'required'],
  ],
}

const memberFile: Section = {
  title: 'Member file',
  intro: '`mupib key create` writes `member.json` for the founder of a network. It is signed, so it cannot be edited.',
  files: ['member.json'],
  settings: [
    ['name', "the member's name", 'required'],
    ['role', '`validator`, `bank`, `auditor` or `governor`; a governor has no `host` and no `tokenValue`', 'required'],
    ['host', 'where others reach it, as `HOST:PORT`', 'required'],
    ['tokenValue', 'the amount that one token of a bank is worth; `"0"` for others', 'required'],
    ['publicKey', 'its key', 'required'],
    ['signature', 'by that key, over the other fields', 'required'],
  ],
}

const relay: Section = {
  title: 'Relay',
  intro: "`testnet up` writes the relay's `config.json`. It also keeps `network.json`, its own list of the processes.",
  files: ['relay'],
  settings: [
    ['validators', 'names of the validators between which the relay forwards', generated],
    ['peers', 'path of their real addresses', generated],
    ['ports', "path of the file with the relay's port for each link", generated],
    ['http.host', 'address for the commands that cut and delay links', generated],
    ['http.port', 'port for those', generated],
    ['runFile', runFile[1], generated],
  ],
}

export const sections: readonly Section[] = [
  validator,
  party,
  service,
  member,
  bank,
  auditor,
  till,
  wallet,
  authority,
  genesisFile,
  addresses,
  keyFile,
  memberFile,
  relay,
]

export const environment: readonly Setting[] = [
  ['MUPIB_DEBUG', 'if set, errors come with their stack and causes', means('off')],
  ['MUPIB_POSTGRES', 'takes the place of the setting `postgres`', means('none')],
  ['NODE_EXTRA_CA_CERTS', 'PEM file of a private CA to trust', means('none')],
  ['TMPDIR', 'folder for temporary networks, and for the rows of a large `books --reconcile`', means('`/tmp`')],
  ['PATH', 'where experiments and benchmarks look for PostgreSQL before `/usr/lib/postgresql`', means('none')],
  ['HOME', 'what `~/` in a path stands for', means("the user's home")],
  ['NODE_OPTIONS', "Node's own options, such as `--max-old-space-size`", means('none')],
  ['MUPIB_CHROMIUM', "path of the browser for the console's tests", means('Chromium or Chrome in `/usr/bin`')],
]
