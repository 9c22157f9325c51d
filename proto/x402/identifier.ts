// The extension `payment-identifier` of x402, in which a payment carries the idempotency key of its call.
import type { Extensions } from './headers.ts'

const name = 'payment-identifier'

type Declared = { readonly info?: { readonly required?: unknown; readonly id?: unknown } } | undefined

const declaredIn = (extensions: unknown): Declared => (extensions as Extensions | undefined)?.[name] as Declared

/** The `extensions` of a seller that remembers keys. */
export const identifierOffer: Extensions = { [name]: { info: { required: false }, schema: {} } }

export const takesIdentifier = (extensions: unknown): boolean => declaredIn(extensions) !== undefined

/** Returns the extensions to send with a payment. A call without a key gets an identifier only if the seller requires one. */
export function withIdentifier(extensions: Extensions | undefined, key: string | undefined): Extensions | undefined {
  const declared = declaredIn(extensions)
  const id = key ?? (declared?.info?.required === true ? crypto.randomUUID() : undefined)
  if (id === undefined) return extensions
  return { ...extensions, [name]: { ...declared, info: { required: false, ...declared?.info, id } } }
}

export function identifierIn(extensions: unknown): string | undefined {
  const id = declaredIn(extensions)?.info?.id
  return typeof id === 'string' && id !== '' ? id : undefined
}
