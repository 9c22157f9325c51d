// A request from one party to another, declared once. The caller calls the declaration to get the method, path and body,
// and the service passes it to `handle` (server.ts). So the references of a declaration are its callers and its handler.
// operation.ts does the same for what an operator asks of the own party.
//
// A caller gets the answer as `unknown`, although its schema is declared: the other party may be dishonest.
import type { FastifyContextConfig } from 'fastify'
import type { ValueOf } from './schemas.ts'

/** Longest bodies of requests, in bytes. */
export const bodyLimits = {
  /** By default. */
  usual: 16 * 1024,
  /**
   * One payment with as many tokens as a block may hold, the terms of a channel, or the ledger's answer to a record.
   */
  payment: 1024 * 1024,
  /** Many of those. */
  batch: 8 * 1024 * 1024,
} as const

/** A request as it is sent. */
export type HttpCall = readonly [method: 'GET' | 'POST', path: string, body: unknown]

export interface RequestShape
  extends Required<Pick<FastifyContextConfig, 'access'>>,
    Pick<FastifyContextConfig, 'isScan'> {
  /** The schema of the fields that the path names, such as `digest` in `/payments/:digest`. */
  readonly params?: object
  readonly query?: object
  readonly body?: object
  /** The handler decodes the request itself, so that each fault has its own error code. The schemas only describe it. */
  readonly isDecoded?: boolean
  readonly bodyLimit?: number
  readonly answer: object
}

/** In a URL everything is text, but a caller may give a number. */
type InUrl<Schema> = { readonly [K in keyof ValueOf<Schema>]: ValueOf<Schema>[K] | number }

type InputOf<Shape> = (Shape extends { params: infer Params } ? InUrl<Params> : object) &
  (Shape extends { query: infer Query } ? InUrl<Query> : object) &
  (Shape extends { body: object } ? { readonly body: object } : object)

export type DeclaredRequest<Shape extends RequestShape = RequestShape> = Shape & {
  readonly at: `${HttpCall[0]} /${string}`
  readonly summary: string
}

/** Makes the call from the fields of the path and the query, and from `body`. */
type CallMaker<Input> = (...input: object extends Input ? [Input?] : [Input]) => HttpCall

export function request<const Shape extends RequestShape>(
  at: DeclaredRequest['at'],
  summary: string,
  shape: Shape,
): DeclaredRequest<Shape> & CallMaker<InputOf<Shape>> {
  const [method, pattern] = at.split(' ') as [HttpCall[0], string]
  const inPath = pattern.match(/(?<=:)\w+/g) ?? ([] as string[])
  const call = ({ body, ...fields }: Record<string, unknown> = {}): HttpCall => {
    const path = pattern.replace(/:(\w+)/g, (_, name) => encodeURIComponent(String(fields[name])))
    const query = Object.entries(fields).filter(([name, value]) => value !== undefined && !inPath.includes(name))
    return [method, query.length > 0 ? `${path}?${new URLSearchParams(query as [string, string][])}` : path, body]
  }
  return Object.assign(call as CallMaker<InputOf<Shape>>, shape, { at, summary })
}
