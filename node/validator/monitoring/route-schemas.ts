// The schemas of a validator's routes. They check each request, and make /openapi.json.
import { count, flag, hex, list, object, report, route, text, time } from '../../platform/http/schemas.ts'

const blocksMost = 100
const digest = hex(32)
const bytes = { ...text, description: 'hex' }
const charters = { ...list(bytes), description: 'certified charters, oldest first' }
const cursor = { ...text, pattern: '^(0|[1-9][0-9]{0,14})-[0-9a-f]{16}$', description: 'the id of an event' }
const health = object({ state: text }, { reason: text })

const listedBlock = {
  height: count,
  view: count,
  digest,
  parent: digest,
  time,
  records: list(digest),
  outcome: digest,
  verdictRoot: digest,
  stateRoot: digest,
}
const provedBlock = { ...listedBlock, header: bytes, historyRoot: digest, recordLeaves: list(bytes), finality: bytes }
const leavesBelow = {
  type: 'object',
  additionalProperties: list(bytes),
  description: "by a record's digest, the leaves of its payments, or those of a batch's token blocks",
}

const textOf = (type: string): object => ({ content: { [type]: { schema: text } } })

/** By the URL of the route. */
export const routeSchemas: Readonly<Record<string, object>> = {
  '/alive': route('answers 200 whenever the process runs', object({ isAlive: flag })),
  '/health': route('answers 200 only while the validator follows a ledger that advances, and else 503', health),
  '/status': route('what the validator says of itself', report),
  '/metrics': route('metrics for Prometheus', textOf('text/plain')),
  '/blocks': route('final blocks without their proofs, oldest first', list(object(listedBlock)), {
    querystring: object(
      {},
      { from: { ...count, default: 0 }, limit: { ...count, minimum: 1, maximum: blocksMost, default: blocksMost } },
    ),
  }),
  '/blocks/:height': route('a final block with its proof and the leaves of its records', object(provedBlock), {
    params: object({ height: count }),
  }),
  '/feed': route(
    'the next final blocks with all that proves their verdicts, and the height of the newest; 410 if the first is pruned',
    object({ height: count, charters, blocks: list(object({ ...provedBlock, leavesBelow })) }),
    {
      querystring: object(
        {},
        {
          from: { ...count, default: 1 },
          epoch: { ...count, default: 0, description: 'leaves out the charters up to this epoch' },
        },
      ),
    },
  ),
  '/heights/:digest': route('the height of the final block with this digest', object({ height: count })),
  '/tokens/:serial': route('what became of a token, such as bank-1-0; 410 if it is pruned', report),
  '/records/:digest': route('the verdicts on a record, with their proof; 410 if it is pruned', report),
  '/records/:name/arrival': route(
    'when, how and from whom a recent record first came; its name is a digest or BANK-NUMBER',
    report,
  ),
  '/charters': route('the charters from epoch 1 on', object({ charters })),
  '/evidence': route('the evidence of misconduct that the validator holds', list(report)),
  '/events': {
    ...route(
      'the status, then final blocks and faults as they happen; after an id, first the blocks since; 409 for an unknown id',
      textOf('text/event-stream'),
      { querystring: object({}, { after: cursor }) },
    ),
    headers: { type: 'object', properties: { 'last-event-id': cursor } },
  },
}
