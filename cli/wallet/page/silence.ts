// Notes who does not answer the page, so that it can name them while it waits, and after a failure.
// Joining needs the bank. Paying needs the auditor and the site, and for a top-up or a large sum also the ledger; a top-up
// needs the bank too. Reading a paid page needs only the site.

/** `site` is a site's paywall, and `server` what stands behind it. `tab` is whoever has the wallet's store open. */
export type Party = 'bank' | 'ledger' | 'auditor' | 'site' | 'server' | 'tab'

/** A party counts as silent once a request has waited so long, in milliseconds. */
export const patienceMs = 3_000

const waits = new Set<{ readonly party: Party; readonly since: number }>()

/** The parties whose last request has failed. */
const failed = new Set<Party>()

/** The services that have let the present action's first request time out. The action does not wait for them again. */
export const givenUp = new Set<Party>()

/** Notes a wait for a party, and returns the function that ends it. */
export function beginWait(party: Party): () => void {
  const wait = { party, since: performance.now() }
  waits.add(wait)
  return () => void waits.delete(wait)
}

/** Returns a request's answer, and notes how the party has done. A request that the page itself ends says nothing. */
export async function answerOf<T extends { readonly status: number }>(party: Party, request: Promise<T>): Promise<T> {
  const endWait = beginWait(party)
  try {
    const answer = await request
    if (answer.status >= 500) failed.add(party)
    else failed.delete(party)
    return answer
  } catch (error) {
    if ((error as { code?: unknown }).code !== 'stopped') failed.add(party)
    throw error
  } finally {
    endWait()
  }
}

export function silentParties(): Party[] {
  const late = [...waits].filter(({ since }) => performance.now() - since >= patienceMs).map(({ party }) => party)
  return [...new Set([...failed, ...late])]
}

export const silentServices = (): Party[] =>
  silentParties().filter(party => ['bank', 'ledger', 'auditor'].includes(party))
