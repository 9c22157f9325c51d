// What tills, wallets, banks and other auditors ask an auditor. node/auditor/service.ts has the handlers.
import { certificate, paymentFields, statement, tokenStates } from '../../platform/http/payment-schemas.ts'
import { bodyLimits, request } from '../../platform/http/request.ts'
import { count, flag, hex, list, number, object, report, text, wait } from '../../platform/http/schemas.ts'

/**
 * A till names the newest authorization that it has from this auditor. An auditor that runs on an old copy of its store
 * does not know it, and stops before it answers. So each request that a till relies on must declare this field.
 */
export const newest = {
  type: 'string',
  description: "from a till: the auditor's newest authorization that it has",
} as const

export const user = { type: 'string', description: 'a public key in hex, or a name' } as const
export const presentedFields = { certificate, ...paymentFields, presentation: statement }
export const shownFields = { authorization: statement, transfer: statement }
export const answer = object(
  { digest: hex(32), authorization: statement, answer: text },
  { reason: text, block: number, transfer: statement },
)
export const userTrust = object({ user: hex(32), blockSize: count, blocks: count, blocked: flag })

const presented = object(presentedFields, shownFields)
const ofPayment = object({ digest: hex(32) })

export const auditorRequests = {
  present: request(
    'POST /payments',
    'authorizes or declines a payment that the calling vendor presents; several in `payments` get an answer or an error each',
    {
      access: ['vendor'],
      query: object({}, { newest }),
      body: { anyOf: [presented, object({ payments: list(presented) })] },
      isDecoded: true,
      bodyLimit: bodyLimits.payment,
      answer: { anyOf: [answer, object({ answers: list(report) })] },
    },
  ),
  authorization: request(
    'GET /payments/:digest',
    "the answer to a payment of the caller's; wait=1 waits while it is pending",
    { access: ['vendor', 'user'], params: ofPayment, query: object({}, { wait, newest }), answer },
  ),
  verify: request(
    'POST /payments/:digest/verify',
    "sends a payment of the caller's to the ledger now, as a refund needs it, and waits for the verdict",
    { access: ['vendor'], params: ofPayment, body: object({}), answer: object({ isInvalid: flag }) },
  ),
  inquire: request('POST /inquiries', 'tells a holder what became of a payment that it has signed', {
    access: ['user'],
    body: object(paymentFields),
    isDecoded: true,
    bodyLimit: bodyLimits.payment,
    answer,
  }),
  noteReturn: request('POST /returns', 'notes a return to the bank, so that no payment with its tokens is approved', {
    access: ['user'],
    body: object({ groups: list(report), payment: report }),
    isDecoded: true,
    bodyLimit: bodyLimits.payment,
    answer: object({}),
  }),
  trust: request('GET /trust/:user', 'how far a user is trusted; a user may ask only about itself', {
    access: ['vendor', 'bank', 'auditor', 'user', 'self'],
    params: object({ user }),
    query: object({}, { newest }),
    answer: userTrust,
  }),

  // After a wallet has lost its store, or in a dispute:
  newestPayment: request(
    'GET /payments/newest',
    "the caller's newest payment here, which shows whether its wallet is an old copy",
    { access: ['user'], isScan: true, answer: report },
  ),
  tokenStates: tokenStates(text, 'auditor'),
  disputedPayment: request(
    'POST /payloads/:digest',
    'a payment, for an auditor that has it too, or proves that its tokens were spent again',
    {
      access: ['auditor'],
      params: ofPayment,
      body: { anyOf: [object({ payment: report }), object({ proof: text })] },
      bodyLimit: bodyLimits.batch,
      answer: report,
    },
  ),
}
