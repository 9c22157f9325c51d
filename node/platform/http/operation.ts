// An operator's operation, declared once. Its route with the schemas for /openapi.json, its call at a running service,
// and its call in the command's own process all follow from the declaration.
import type { FastifyContextConfig, FastifyInstance, FastifyReply } from 'fastify'
import { type Plain, plain } from '../../../proto/formatting.ts'
import { ownService, wholeStoreMs } from './client.ts'
import type { Identity } from './identity.ts'
import { countText, numberText, object, report, route, type ValueOf } from './schemas.ts'

type Fields = Readonly<Record<string, { readonly type: string; readonly minimum?: number }>>

/** The input of an operation is one object with the fields of `params`, `query` and `body`. */
interface Declaration extends Pick<FastifyContextConfig, 'access' | 'cost' | 'isScan'> {
  /** The fields that the path names, such as `digest` in `/sales/:digest`. */
  readonly params?: Fields
  /** Fields of the query, which are all optional. */
  readonly query?: Fields
  readonly body?: object
  /** Describes the answer in /openapi.json. */
  readonly answer?: object
  readonly bodyLimit?: number
  /** It may read the whole store, so a command waits up to an hour for it. */
  readonly isLong?: boolean
  /** It changes the books, so the service runs it under its guard against replays. */
  readonly books?: boolean
}

type InputOf<D> = (D extends { params: infer P } ? { readonly [K in keyof P]: ValueOf<P[K]> } : object) &
  (D extends { query: infer Q } ? { readonly [K in keyof Q]?: ValueOf<Q[K]> | undefined } : object) &
  (D extends { body: infer B } ? ValueOf<B> : object)

export interface Operation<Party, Input = never, Answer = unknown> extends Declaration {
  readonly method: 'GET' | 'POST'
  readonly path: string
  readonly summary: string
  /** `reply` is undefined if a command runs the operation in its own process. */
  readonly run: (party: Party, input: Input, reply?: FastifyReply) => Answer
}

type Operations<Party> = Readonly<Record<string, Operation<Party>>>

/** Declared operations as a command calls them. Their answers are JSON, wherever they ran. */
export type Calls<Declared> = {
  readonly [Name in keyof Declared]: Declared[Name] extends Operation<never, infer Input, infer Answer>
    ? (...input: object extends Input ? [Input?] : [Input]) => Promise<Plain<Awaited<Answer>>>
    : never
}

/**
 * Returns the function that declares operations on a kind of party. Without `access`, only the operator may call one.
 * The type of the input follows from the schemas; `run` may name a narrower one.
 */
export const operationOn =
  <Party>() =>
  <const D extends Declaration>(at: `${'GET' | 'POST'} /${string}`, summary: string, declaration: D) => ({
    does<Answer, Input extends InputOf<D> = InputOf<D>>(
      run: Operation<Party, Input, Answer>['run'],
    ): Operation<Party, Input, Answer> {
      const [method, path] = at.split(' ') as ['GET' | 'POST', string]
      return { ...(method === 'POST' && { body: object({}) }), ...declaration, method, path, summary, run }
    },
  })

const mapValues = <From, To>(from: Readonly<Record<string, From>>, to: (value: From, name: string) => To) =>
  Object.fromEntries(Object.entries(from).map(([name, value]) => [name, to(value, name)]))

/** In a URL everything is text, so the route takes a whole number as its digits. */
const inUrl = (fields: Fields) =>
  mapValues(fields, field => (field.type !== 'integer' ? field : field.minimum === 1 ? numberText : countText))

/** Returns the declared fields of a path or a query that has passed its schema. */
function fromUrl(fields: Fields = {}, given: unknown): object {
  const known = Object.entries(given as object).filter(([name]) => Object.hasOwn(fields, name))
  return Object.fromEntries(known.map(([name, text]) => [name, fields[name]!.type === 'integer' ? Number(text) : text]))
}

/** Adds a route for each operation. `guard` runs those that are declared with `books`. */
export function addOperationRoutes<Party>(
  server: FastifyInstance,
  operations: Operations<Party>,
  party: Party,
  guard?: (reply: FastifyReply, book: () => Promise<unknown>) => Promise<unknown>,
): void {
  for (const operation of Object.values(operations)) {
    const { method, path, summary, params, query, body, answer = report, bodyLimit, access, cost, isScan } = operation
    server.route({
      method,
      url: path,
      config: { ...(access && { access }), ...(cost && { cost }), ...(isScan && { isScan }) },
      schema: route(summary, answer, {
        ...(params && { params: object(inUrl(params)) }),
        ...(query && { querystring: object({}, inUrl(query)) }),
        ...(body && { body }),
      }),
      ...(bodyLimit && { bodyLimit }),
      async preValidation(request) {
        if (body) request.body ??= {}
      },
      handler(request, reply) {
        const input = {
          ...(request.body as object),
          ...fromUrl(params, request.params),
          ...fromUrl(query, request.query),
        }
        const run = async () => operation.run(party, input as never, reply)
        return operation.books ? guard!(reply, run) : run()
      },
    })
  }
}

/** Returns the operations as calls on a party in this process. */
export const localCalls = <Party, Declared extends Operations<Party>>(operations: Declared, party: Party) =>
  mapValues(
    operations,
    ({ run }) =>
      async (input = {}) =>
        plain(await run(party, input as never)),
  ) as Calls<Declared>

/** Returns the operations as calls of the party's running service, signed with its own key. */
export function remoteCalls<Declared extends Operations<never>>(
  operations: Declared,
  identity: Identity,
  base: string,
) {
  const call = ownService(identity, base)
  const callLong = ownService(identity, base, { limitMs: wholeStoreMs })
  return mapValues(
    operations,
    ({ method, path, params = {}, query = {}, body, isLong }) =>
      (input: Record<string, unknown> = {}) => {
        const given = Object.entries(input).filter(
          ([name, value]) => value !== undefined && !Object.hasOwn(params, name),
        )
        const search = new URLSearchParams(given.filter(([name]) => Object.hasOwn(query, name)) as [string, string][])
        const rest = Object.fromEntries(given.filter(([name]) => !search.has(name)))
        const filled = path.replace(/:(\w+)/g, (_, name) => encodeURIComponent(String(input[name])))
        return (isLong ? callLong : call)(method, search.size > 0 ? `${filled}?${search}` : filled, body && rest)
      },
  ) as Calls<Declared>
}
