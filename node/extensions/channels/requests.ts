// What the parties of a channel ask each other over HTTP. Payments do not travel this way, but over a stream (messages.ts).
// Terms, claims and evidence are sent as hex of their canonical encodings.
//
// To open a channel, a client reads `GET /offer` at the till, posts the terms to `/channels` at the till and then at the
// bank, and posts the ledger's answer to the till's `opening`. That reply has the `multiaddrs` of the stream.
// The client sends `consent` for index 0 before the bank opens the channel, and for its own index after it has closed
// alone. Otherwise its deposit may wait for the whole window. A party that watches verifies each `answer` against genesis.
import { limits } from '../../../proto/limits.ts'
import { channelStates, settledBy } from '../../../proto/verdict.ts'
import { partyRoles } from '../../party/requests/bank.ts'
import { bodyLimits, request } from '../../platform/http/request.ts'
import {
  amount,
  anyHex,
  count,
  countText,
  hex,
  list,
  object,
  proof,
  report,
  time,
  wait,
} from '../../platform/http/schemas.ts'

const status = object(
  {
    channel: hex(32),
    state: { type: 'string', enum: channelStates },
    index: { ...count, description: 'payments that count' },
    by: { type: 'string', enum: settledBy },
    paid: amount,
    returned: amount,
  },
  { windowEnd: time, contestedAt: count },
)
const answer = anyHex(limits.clientFrameBytes)
const terms = anyHex(limits.channelTermsBytes)
const channel = object(
  { channel: hex(32), terms, signatures: object({ client: hex(64), vendor: hex(64), bank: hex(64) }) },
  {
    status,
    refusal: { type: 'string', description: 'why it never opened; the money went back' },
    answers: object({}, Object.fromEntries(channelStates.map(state => [state, answer]))),
  },
)

const params = object({ channel: hex(32) })

const bodyLimit = bodyLimits.payment
const anyParty = [...partyRoles, 'self'] as const
const misconduct = { type: 'string', enum: ['contested_close', 'conflicting_payments', 'bad_lock'] } as const
const reputation = object({
  key: hex(32),
  reputation: count,
  findings: list(object({ kind: misconduct, channel: hex(32), severity: count, time })),
})

/** seller/routes.ts has the handlers, except for that of `channel`, which the operator shares (seller/operations.ts). */
export const sellerRequests = {
  offer: request('POST /channels', "signs a channel's terms that the caller has signed", {
    access: ['user'],
    body: object({ terms, client: hex(64) }),
    bodyLimit,
    answer: object({ vendor: hex(64) }),
  }),
  opening: request('POST /channels/:channel/opening', "takes the ledger's answer that a channel is open", {
    access: ['user'],
    params,
    body: object({ answer }),
    bodyLimit,
    answer: report,
  }),
  consent: request(
    'POST /channels/:channel/consent',
    "takes the caller's signature on a joint close, for a channel that no claim of the till settles",
    {
      access: ['user'],
      params,
      body: object({ index: { ...count, maximum: limits.channelPayments }, client: hex(64) }),
      bodyLimit,
      answer: report,
    },
  ),
  channel: request('GET /channels/:channel', 'a channel; a user sees only its own', {
    access: ['user', 'self'],
    params,
    answer: report,
  }),
}

/** Banks and auditors both answer these, and an auditor answers no other auditor. escrow/routes.ts has the handlers. */
export const trackerRequests = {
  channel: request('GET /channels/:channel', 'a channel of the caller', { access: anyParty, params, answer: channel }),
  close: request(
    'POST /channels/:channel/close',
    'submits a claim on a channel that is kept here, and answers with the ledger’s answer',
    {
      access: anyParty,
      params,
      body: object({ claim: anyHex(256) }),
      bodyLimit,
      answer: object({ answer, proof }, { status }),
    },
  ),
  news: request(
    'GET /channels',
    "the caller's channels that changed on the ledger above the height `after`, in ledger order; `height` is where to go on; wait=1 waits for one",
    {
      access: ['user', 'vendor'],
      query: object({}, { after: countText, wait }),
      answer: object({ height: count, channels: list(object({ channel: hex(32), height: count, status, answer })) }),
    },
  ),
}

/** Only a bank answers these. bank/routes.ts has the handlers. */
export const escrowRequests = {
  open: request(
    'POST /channels',
    "puts the caller's money for a channel into escrow, signs its terms, and answers once it is open on the ledger",
    {
      access: ['user'],
      body: object({ terms, client: hex(64), vendor: hex(64) }),
      bodyLimit,
      answer: channel,
    },
  ),
  reputation: request('GET /reputation/:key', 'the reputation of a party, from 0 to 100, and what lowered it', {
    access: anyParty,
    params: object({ key: hex(32) }),
    answer: reputation,
  }),
  misconduct: request(
    'POST /misconduct',
    "takes evidence against a channel's client, and answers with its reputation",
    {
      access: anyParty,
      body: object({ kind: misconduct, terms, material: anyHex(limits.clientFrameBytes) }),
      bodyLimit: bodyLimits.batch,
      answer: reputation,
    },
  ),
}

/** Only an auditor answers this. auditor.ts has the handler. */
export const carryOpening = request(
  'POST /channels',
  'carries an opening that client, vendor and bank have signed, and answers once it is open',
  {
    access: ['user', 'vendor', 'bank', 'auditor', 'self'],
    body: object({ terms, client: hex(64), vendor: hex(64), bank: hex(64) }),
    bodyLimit,
    answer: channel,
  },
)
