// Recognises a payment reference that its sender has mistyped. That is only ever a guess, and books nothing.
import type { Wire } from './wire.ts'

/** One slip leaves the first or the last seven characters of a reference's hash whole, and chance does not repeat 35 bits. */
const endChars = 7

export const endsOf = (reference: string): string[] => [reference.slice(4, 4 + endChars), reference.slice(-endChars)]

/** Returns the payment references of which a wire's texts hold an end. `ends` maps each end to its reference. */
export function resembled({ reference, text, note }: Wire, ends: ReadonlyMap<string, string>): string[] {
  const joined = `${reference}${text}${note}`
    .toUpperCase()
    .replace(/[^0-9A-Z]/g, '')
    .replaceAll('O', '0')
    .replace(/[IL]/g, '1')
  return [...new Set([...joined].flatMap((_, at) => ends.get(joined.slice(at, at + endChars)) ?? []))]
}

export const resembles = (wire: Wire, reference: string): boolean =>
  resembled(wire, new Map(endsOf(reference).map(end => [end, reference]))).length > 0
