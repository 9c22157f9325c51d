// Looks things up for the page: at validators, and at the auditors whose keys lie in the directory. What validators certify, the page verifies itself.
//
// Limit: The console's page of a vendor gives up once the auditor has some 300,000 settlements.
//
// Limit: The page cannot verify a validator's own status, how a record has spread, when a bank paid for a token, the
// figures on its first page or the list of blocks. A token's page lacks the payments that were declined at once.
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import type { TokenPayment } from '../../node/auditor/reports/tokens.ts'
import { identityOf, type PartyHome } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { ownService } from '../../node/platform/http/client.ts'
import { toMupibError } from '../../node/platform/runtime/errors.ts'
import { statOf } from '../../node/platform/runtime/files.ts'
import { openWalletHome } from '../../node/wallet/home.ts'
import { fromHex, toHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Json } from '../../proto/formatting.ts'
import { decodeRecordVerdict } from '../../proto/verdict.ts'
import { listEvidence, showEvidence } from '../evidence/evidence.ts'
import type { Asked } from '../node/status.ts'
import { showToken, type TokenHistory } from '../token/show.ts'
import type { Gathered } from './api.ts'

const isUnknown = (error: unknown): boolean => error instanceof MupibError && error.code === 'not_found'

/** How long an auditor may take, in milliseconds. Some answers need all its books. */
const auditorMs = 15_000

async function askAuditor<T>(home: PartyHome, path: string): Promise<T> {
  const { base } = serviceNamed(home.servicesFile, home.name, 'auditor')
  return ownService(identityOf(home), base, { limitMs: auditorMs })<T>('GET', path)
}

/** Returns the first answer of the auditors. Throws `not_found` only if all of them say so, or there is none. */
const firstOf = <T>(answers: readonly Promise<T>[]): Promise<T> =>
  Promise.any(answers).catch(({ errors }: AggregateError) => {
    throw errors.find(error => !isUnknown(error)) ?? errors[0] ?? noKeyError()
  })

const askAny = <T>(auditors: readonly PartyHome[], path: string): Promise<readonly [T, PartyHome]> =>
  firstOf(auditors.map(async home => [await askAuditor<T>(home, path), home] as const))

/** Returns the rows that all auditors list in a field, and why some did not. Throws `not_found` if there is none. */
async function askAll<T = Json>(auditors: readonly PartyHome[], path: string, field: string): Promise<Gathered<T>> {
  if (auditors.length === 0) throw noKeyError()
  const gaps: string[] = []
  const lists = auditors.map(home =>
    askAuditor<Record<string, T[]>>(home, path).then(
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

/** What the console knows of a serial. A forged token has uses, but no validator knows its history. */
export interface ShownToken {
  readonly history: TokenHistory | undefined
  readonly uses: Gathered<TokenPayment>
}

/** Throws `not_found` unless the token was published or an auditor has seen it, and otherwise like `showToken`. */
async function tokenOf(auditors: readonly PartyHome[], asked: Asked, serial: string): Promise<ShownToken> {
  const path = `/uses/${encodeURIComponent(serial)}`
  const uses = auditors.length > 0 ? await askAll<TokenPayment>(auditors, path, 'payments') : { rows: [], gaps: [] }
  const history = await showToken(asked, serial).catch(error => {
    if (!isUnknown(error) || uses.rows.length === 0) throw error
    return undefined
  })
  return { history, uses }
}

/** Returns the key of a user whose wallet is in the folder. No auditor knows a user whose payments vendors have refused. */
function localKeyOf(dir: string, name: string): string | undefined {
  if (!/^\w[\w.-]*$/.test(name) || !statOf(join(dir, 'users', name, 'config.json'))) return undefined
  return toHex(openWalletHome(dir, name).key.publicKey)
}

/** Throws `not_found` unless an auditor has seen the user, or its wallet is in the folder. */
async function userOf(auditors: readonly PartyHome[], dir: string, name: string): Promise<Json> {
  const trustAt = (home: PartyHome, user: string) =>
    askAuditor<{ user: string; name?: string; history: Json[] }>(home, `/trust/${encodeURIComponent(user)}/history`)
  const seenAt = async (home: PartyHome) => {
    const trust = await trustAt(home, name)
    // An auditor gives any key the trust of a newcomer, also 64 digits that are nobody's.
    if (trust.name !== undefined || trust.history.length > 0) return trust
    throw new MupibError('not_found', `no user "${name}" has paid here`)
  }
  const { history, ...trust } = await firstOf(auditors.map(seenAt)).catch(async error => {
    const key = isUnknown(error) ? localKeyOf(dir, name) : undefined
    if (key === undefined) throw error
    return { ...(await firstOf(auditors.map(home => trustAt(home, key)))), name }
  })
  const [risk] = await askAny<Json>(auditors, `/risk/${trust.user}`).catch(() => [])
  return { ...trust, history: history.map(({ proof: _, ...step }) => step), risk }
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
  const withGenesis = { ...asked, ...(genesis === undefined ? {} : { genesis }) }
  api.get<Named>('/tokens/:name', ({ params: { name } }) => tokenOf(auditors, withGenesis, name))
  api.get<{ Querystring: Record<string, string> }>('/purchases', ({ query }) =>
    askAll(auditors, `/purchases?${new URLSearchParams(query)}`, 'purchases'),
  )
  api.get<Named>('/purchases/:name', async ({ params: { name } }) => {
    const path = `/purchases/${encodeURIComponent(name)}`
    const [purchase, auditor] = await askAny<Json & { serials: string[] }>(auditors, path)
    return { ...purchase, record: await recordOf(auditor, name, purchase.serials[0]!) }
  })
  api.get('/users', () => askAll(auditors, '/risk', 'users'))
  api.get<Named>('/users/:name', ({ params: { name } }) => userOf(auditors, asked.dir, name))
  api.get<Named>('/vendors/:name', async ({ params }) => {
    const { rows: all, gaps } = await askAll(auditors, '/books', 'vendors')
    const rows = all.filter(({ name }) => name === params.name)
    if (rows.length + gaps.length > 0) return { rows, gaps }
    throw new MupibError('not_found', `no payment for a vendor "${params.name}" was taken`)
  })
  api.get('/evidence', async () => {
    const gaps: string[] = []
    return { rows: await listEvidence({ ...withGenesis, onGap: gap => gaps.push(gap) }), gaps }
  })
  api.get<Named>('/evidence/:name', ({ params: { name } }) => showEvidence(withGenesis, name))
}
