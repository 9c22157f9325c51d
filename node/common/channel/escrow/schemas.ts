// JSON schemas for the routes of channels, the same at banks and auditors.
import { limits } from '../../../../proto/limits.ts'
import { channelStates, settledBy } from '../../../../proto/verdict.ts'
import { amount, anyHex, count, countText, hex, list, object, proof, route, time } from '../../http/schemas.ts'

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
/** Terms of a channel in their canonical encoding. */
export const terms = anyHex(limits.channelTermsBytes)
export const channel = object(
  { channel: hex(32), terms, signatures: object({ client: hex(64), vendor: hex(64), bank: hex(64) }) },
  {
    status,
    refusal: { type: 'string', description: 'why it never opened; the money went back' },
    answers: object({}, Object.fromEntries(channelStates.map(state => [state, answer]))),
  },
)

const params = object({ channel: hex(32) })

/** Schemas of the routes. */
export const channelSchemas = {
  carryOpening: route(
    'carries an opening that client, vendor and bank have signed, and answers once it is open',
    channel,
    {
      body: object({ terms, client: hex(64), vendor: hex(64), bank: hex(64) }),
    },
  ),
  channel: route('a channel of the caller', channel, { params }),
  close: route(
    'submits a claim on a channel that is kept here, and answers with the ledger’s answer',
    object({ answer, proof }, { status }),
    { params, body: object({ claim: anyHex(256) }) },
  ),
  news: route(
    "the caller's channels that changed on the ledger above the height `after`, in ledger order; `height` is where to go on; wait=1 waits for one",
    object({ height: count, channels: list(object({ channel: hex(32), height: count, status, answer })) }),
    {
      querystring: object(
        {},
        {
          after: countText,
          wait: { type: 'string', enum: ['0', '1'] },
        },
      ),
    },
  ),
} as const
