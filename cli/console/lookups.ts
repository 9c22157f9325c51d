// Looks things up for the page: at validators, and at the auditors whose keys lie in the directory. What validators certify, the page verifies itself.
import type { FastifyInstance } from 'fastify'
import { fromHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import { listEvidence, showEvidence } from '../evidence/evidence.ts'
import type { Asked } from '../node/status.ts'
import { identityOf, type PartyHome } from '../shared/actor-home.ts'
import { toMupibError } from '../shared/errors.ts'
import { ownService } from '../shared/http.ts'
import type { Json } from '../shared/output.ts'
import { serviceNamed } from '../shared/services.ts'
import { showToken } from '../token/show.ts'

const isUnknown = (error: unknown): boolean => error instanceof MupibError && error.code === 'not_found'

/** How long an auditor may take, in milliseconds. Some answers need all its books. */
const auditorMs = 15_000

/** Returns what the auditors know, and why some did not tell. Throws if none did: `not_found` only if all say so. */
async function askAuditors<T>(auditors: readonly PartyHome[], path: string) {
  const results = await Promise.allSettled(
    auditors.map(async home => {
      const { base } = serviceNamed(home.servicesFile, home.name, 'auditor')
      const answer = await ownService(identityOf(home), base, { limitMs: auditorMs })<T>('GET', path)
      return { ...answer, auditor: home.name }
    }),
  )
  const answers = results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
  const errors = results.flatMap(result => (result.status === 'rejected' ? [toMupibError(result.reason)] : []))
  const failures = errors.filter(error => !isUnknown(error))
  if (answers.length > 0) return { answers, gaps: failures.map(({ message }) => `an auditor is left out: ${message}`) }
  const hint = 'start the console with --dir and the folder of an auditor'
  throw (
    failures[0] ??
    errors[0] ??
    new MupibError('not_found', 'only auditors know this, and no key of one is at hand', { hint })
  )
}

const askAnyAuditor = async <T>(auditors: readonly PartyHome[], path: string): Promise<T> =>
  (await askAuditors<T>(auditors, path)).answers[0]!

/** The record that decided a payment; undefined while none has. */
async function recordOf(auditors: readonly PartyHome[], digest: string, serial: string): Promise<string | undefined> {
  try {
    const path = `/proofs/${encodeURIComponent(serial)}?payload=${digest}`
    const { record } = await askAnyAuditor<{ record: { leaf: string } }>(auditors, path)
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
    const purchase = await askAnyAuditor<Json & { serials: string[] }>(auditors, path)
    return { ...purchase, record: await recordOf(auditors, name, purchase.serials[0]!) }
  })
  api.get('/users', async () => {
    const { answers, gaps } = await askAuditors<{ users: Json[] }>(auditors, '/risk')
    return { rows: answers.flatMap(({ auditor, users }) => users.map(user => ({ ...user, auditor }))), gaps }
  })
  api.get<Named>('/users/:name', async ({ params: { name } }) => {
    const user = encodeURIComponent(name)
    const { history, ...trust } = await askAnyAuditor<{ history: Json[] }>(auditors, `/trust/${user}/history`)
    const risk = await askAnyAuditor<Json>(auditors, `/risk/${user}`).catch(() => undefined)
    return { ...trust, history: history.map(({ proof: _, ...step }) => step), risk }
  })
  api.get<Named>('/vendors/:name', async ({ params }) => {
    const { answers, gaps } = await askAuditors<{ vendors: { name: string }[] }>(auditors, '/books')
    const rows = answers.flatMap(({ auditor, vendors }) =>
      vendors.filter(({ name }) => name === params.name).map(vendor => ({ ...vendor, auditor })),
    )
    if (rows.length + gaps.length > 0) return { rows, gaps }
    throw new MupibError('not_found', `no payment for a vendor "${params.name}" was taken`)
  })
  api.get('/evidence', async () => {
    const gaps: string[] = []
    return { rows: await listEvidence({ ...evidence, onGap: gap => gaps.push(gap) }), gaps }
  })
  api.get<Named>('/evidence/:name', ({ params: { name } }) => showEvidence(evidence, name))
}
