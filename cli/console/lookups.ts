// Looks things up for the page: at validators, and at the auditors whose keys lie in the directory. What validators certify, the page verifies itself.
import type { FastifyInstance } from 'fastify'
import { fromHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import { listEvidence, showEvidence } from '../evidence/evidence.ts'
import type { Asked } from '../node/status.ts'
import { identityOf, type PartyHome } from '../shared/actor-home.ts'
import { ownService } from '../shared/http.ts'
import type { Json } from '../shared/output.ts'
import { serviceNamed } from '../shared/services.ts'
import { showToken } from '../token/show.ts'

/** Asks one auditor after the other until one knows. Throws the last one's error, `not_found` if there is none. */
async function askAuditors<T>(auditors: readonly PartyHome[], path: string): Promise<T> {
  let last: unknown = new MupibError('not_found', 'only auditors know this, and no key of one is at hand', {
    hint: 'start the console with --dir and the folder of an auditor',
  })
  for (const home of auditors)
    try {
      return await ownService(identityOf(home), serviceNamed(home.servicesFile, home.name, 'auditor').base)('GET', path)
    } catch (error) {
      last = error
    }
  throw last
}

/** The record that decided a payment; undefined while none has. */
async function recordOf(auditors: readonly PartyHome[], digest: string, serial: string): Promise<string | undefined> {
  try {
    const path = `/proofs/${encodeURIComponent(serial)}?payload=${digest}`
    const { record } = await askAuditors<{ record: { leaf: string } }>(auditors, path)
    return decodeRecordVerdict(fromHex(record.leaf)).record
  } catch (error) {
    if (error instanceof MupibError && error.code === 'not_found') return undefined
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
  asked: () => Asked,
  genesis: string | undefined,
): void {
  const evidence = () => ({ ...asked(), ...(genesis === undefined ? {} : { genesis }) })
  api.get<Named>('/tokens/:name', ({ params: { name } }) => showToken(asked(), name))
  api.get<Named>('/purchases/:name', async ({ params: { name } }) => {
    const path = `/purchases/${encodeURIComponent(name)}`
    const purchase = await askAuditors<Json & { serials: string[] }>(auditors, path)
    return { ...purchase, record: await recordOf(auditors, name, purchase.serials[0]!) }
  })
  api.get('/users', async () => (await askAuditors<{ users: Json[] }>(auditors, '/risk')).users)
  api.get<Named>('/users/:name', async ({ params: { name } }) => {
    const user = encodeURIComponent(name)
    const { history, ...trust } = await askAuditors<{ history: Json[] }>(auditors, `/trust/${user}/history`)
    const risk = await askAuditors<Json>(auditors, `/risk/${user}`).catch(() => undefined)
    return { ...trust, history: history.map(({ proof: _, ...step }) => step), risk }
  })
  api.get<Named>('/vendors/:name', async ({ params }) => {
    const { vendors } = await askAuditors<{ vendors: { name: string }[] }>(auditors, '/books')
    const vendor = vendors.find(({ name }) => name === params.name)
    if (vendor) return vendor
    throw new MupibError('not_found', `no payment for a vendor "${params.name}" was taken`)
  })
  api.get('/evidence', () => listEvidence(evidence()))
  api.get<Named>('/evidence/:name', ({ params: { name } }) => showEvidence(evidence(), name))
}
