// A validator's routes: what each takes and answers. The schemas check each request, and make /openapi.json.
import { count, flag, list, object, route, text } from '../../platform/http/schemas.ts'
import * as answers from './answer-schemas.ts'

const blocksMost = 100
const cursor = { ...text, pattern: '^(0|[1-9][0-9]{0,14})-[0-9a-f]{16}$', description: 'the id of an event' }
const from = { ...count, default: 1, description: 'the height of the first block' }
const newest = { ...count, description: "the height of the validator's newest block" }

/** A route that reads the verdicts of whole blocks, and answers 410 if the first one's are pruned. */
function routeOfBlocks(summary: string, answer: object, query: Record<string, object>): object {
  const { response, ...request } = route(summary, answer, { querystring: object({}, query) })
  return { ...request, response: { ...response, 410: answers.pruned } }
}

const textOf = (type: string): object => ({ content: { [type]: { schema: text } } })

/** By the URL of the route. */
export const routeSchemas: Readonly<Record<string, object>> = {
  '/alive': route('answers 200 whenever the process runs', object({ isAlive: flag })),
  '/health': {
    summary: 'answers 200 only while the validator follows a ledger that advances, and else 503',
    response: { ...route('', answers.health).response, 503: answers.health },
  },
  '/status': route('what the validator says of itself', answers.status),
  '/metrics': route('metrics for Prometheus', textOf('text/plain')),
  '/verdicts': routeOfBlocks(
    'the next final blocks with every verdict; to follow the ledger, ask again from one above the last block',
    object({ height: newest, blocks: list(answers.followedBlock) }),
    { from },
  ),
  '/blocks': route('final blocks without their proofs, oldest first', list(answers.listedBlock), {
    querystring: object(
      {},
      { from: { ...from, default: 0 }, limit: { ...count, minimum: 1, maximum: blocksMost, default: blocksMost } },
    ),
  }),
  '/blocks/:height': route('a final block with its proof and the leaves of its records', answers.provedBlock, {
    params: object({ height: count }),
  }),
  '/feed': routeOfBlocks(
    'the next final blocks with all that proves their verdicts, in the encodings of the protocol',
    object({ height: newest, charters: answers.charters, blocks: list(answers.feedBlock) }),
    { from, epoch: { ...count, default: 0, description: 'leaves out the charters up to this epoch' } },
  ),
  '/heights/:digest': route('the height of the final block with this digest', object({ height: count })),
  '/tokens/:serial': route('what became of a token, such as bank-1-0; 410 if it is pruned', answers.token),
  '/records/:digest': route('the verdicts on a record, with their proof; 410 if it is pruned', answers.record),
  '/records/:name/arrival': route(
    'when, how and from whom a recent record first came; its name is a digest or BANK-NUMBER',
    answers.arrival,
  ),
  '/charters': route('the charters from epoch 1 on', object({ charters: answers.charters })),
  '/evidence': route('the evidence of misconduct that the validator holds', list(answers.evidence)),
  '/events': {
    ...routeOfBlocks(
      'the status, then an event for each final block and each fault; after an id, first the blocks since; 409 if the id is of another chain',
      textOf('text/event-stream'),
      { after: cursor },
    ),
    headers: { type: 'object', properties: { 'last-event-id': cursor } },
  },
}
