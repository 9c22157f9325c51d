// Sends many items to a service that takes or refuses a request as a whole.
import { type ErrorCode, MupibError, transientCodes } from '../../../proto/errors.ts'

/** Transfers in a page of those that a bank has carried out. Its auditor checks their signatures in one go. */
export const transfersPerPage = 1_024

/** Yields at most so many items at a time. */
export function* partsOf<T>(items: readonly T[], most: number): Generator<T[]> {
  for (let at = 0; at < items.length; at += most) yield items.slice(at, at + most)
}

/**
 * Sends parts one after another. The items of a refused part go one by one, so that none blocks the others. Ends at the
 * first failure that is no refusal. Throws that one, or in the end the last refusal. `endingCodes` are refusals that all
 * other items would get too.
 */
export async function sendParts<T>(
  parts: Iterable<readonly T[]> | AsyncIterable<readonly T[]>,
  send: (part: readonly T[]) => Promise<unknown>,
  endingCodes: readonly ErrorCode[] = [],
): Promise<void> {
  const isRefusal = (error: unknown): boolean =>
    error instanceof MupibError && ![...transientCodes, ...endingCodes].includes(error.code)
  let refusal: unknown
  for await (const part of parts) {
    const apart = async (error: unknown): Promise<void> => {
      if (part.length === 1 || !isRefusal(error)) throw error
      await sendParts(partsOf(part, 1), send, endingCodes)
    }
    try {
      await send(part).catch(apart)
    } catch (error) {
      if (!isRefusal(error)) throw error
      refusal = error
    }
  }
  if (refusal !== undefined) throw refusal
}
