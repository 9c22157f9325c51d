// Looks things up for the page: at validators, and at the auditors whose keys lie in the directory. What validators certify, the page verifies itself.
//
// Limit: The console's page of a vendor gives up once the auditor has some 300,000 settlements.
import type { FastifyInstance } from 'fastify'
import { ownService } from '../../node/common/http/client.ts'
import { identityOf, type PartyHome } from '../../node/common/party/party-home.ts'
import { serviceNamed } from '../../node/common/party/services.ts'
import { toMupibError } from '../../node/common/runtime/errors.ts'
import { fromHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Json } from '../../proto/formatting.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import { listEvidence, showEvidence } from '../evidence/evidence.ts'
import type { Asked } from '../node/status.ts'
import { showToken } from '../token/show.ts'
import type { Gathered } from './api.ts'

const isUnknown = (error: unknown): boolean => error instanceof MupibError && error.code === 'not_found'

/** How long an auditor may take, in milliseconds. Some answers need all its books. */
const auditorMs = 15_000

async function askAuditor<T>(home: PartyHome, path: string): Promise<T> {
  const { base } = serviceNamed(home.servicesFile, home.name, 'auditor')
  return ownService(identityOf(home), base, { limitMs: auditorMs })<T>('GET', path)
}

/** Returns the first answer, with its auditor. Throws `not_found` only if all of them say so, or there is none. */
const askAny = <T>(auditors: readonly PartyHome[], path: string): Promise<readonly [T, PartyHome]> =>
  Promise.any(auditors.map(async home => [await askAuditor<T>(home, path), home] as const)).catch(
    ({ errors }: AggregateError) => {
      throw errors.find(error => !isUnknown(error)) ?? errors[0] ?? noKeyError()
    },
  )

/** Returns the rows that all auditors list in a field, and why some did not. Throws `not_found` if there is none. */
async function askAll(auditors: readonly PartyHome[], path: string, field: string): Promise<Gathered<Json>> {
  if (auditors.length === 0) throw noKeyError()
  const gaps: string[] = []
  const lists = auditors.map(home =>
    askAuditor<Record<string, Json[]>>(home, path).then(
      answer => answer[field]!.map(row => ({ ...row, auditor: home.name })),
      error => {
        gaps.push(`${home.name} is left out: ${toMupibError(error).message}`)
        return []
      },
    ),
  )
  return { rows: (await Promise.all(lists)).flat(), gaps }
}

const noKeyError = (): MupibError =>
  new MupibError('not_found', 'only auditors know this, and no key of one is at hand', {
    hint: 'start the console with --node and a validator, and with --dir and the folder of an auditor',
  })

/** The record that decided a payment; undefined while none has. */
async function recordOf(auditor: PartyHome, digest: string, serial: string): Promise<string | undefined> {
  try {
    const path = `/proofs/${encodeURIComponent(serial)}?payload=${digest}`
    const { record } = await askAuditor<{ record: { leaf: string } }>(auditor, path)
    return decodeRecordVerdict(fromHex(record.leaf)).record
  } catch (error) {
    if (isUnknown(error)) return undefined
    throw error
  }
}

interface Named {
  Params: { name: string }
}

/** Adds what the page looks things up by. */
export function addLookups(
  api: FastifyInstance,
  auditors: readonly PartyHome[],
  asked: Asked,
  genesis: string | undefined,
): void {
  const evidence = { ...asked, ...(genesis === undefined ? {} : { genesis }) }
  api.get<Named>('/tokens/:name', ({ params: { name } }) => showToken(asked, name))
  api.get<Named>('/purchases/:name', async ({ params: { name } }) => {
    const path = `/purchases/${encodeURIComponent(name)}`
    const [purchase, auditor] = await askAny<Json & { serials: string[] }>(auditors, path)
    return { ...purchase, record: await recordOf(auditor, name, purchase.serials[0]!) }
  })
  api.get('/users', () => askAll(auditors, '/risk', 'users'))
  api.get<Named>('/users/:name', async ({ params: { name } }) => {
    const user = encodeURIComponent(name)
    const [{ history, ...trust }] = await askAny<{ history: Json[] }>(auditors, `/trust/${user}/history`)
    const [risk] = await askAny<Json>(auditors, `/risk/${user}`).catch(() => [])
    return { ...trust, history: history.map(({ proof: _, ...step }) => step), risk }
  })
  api.get<Named>('/vendors/:name', async ({ params }) => {
    const { rows: all, gaps } = await askAll(auditors, '/books', 'vendors')
    const rows = all.filter(({ name }) => name === params.name)
    if (rows.length + gaps.length > 0) return { rows, gaps }
    throw new MupibError('not_found', `no payment for a vendor "${params.name}" was taken`)
  })
  api.get('/evidence', async () => {
    const gaps: string[] = []
    return { rows: await listEvidence({ ...evidence, onGap: gap => gaps.push(gap) }), gaps }
  })
  api.get<Named>('/evidence/:name', ({ params: { name } }) => showEvidence(evidence, name))
}
