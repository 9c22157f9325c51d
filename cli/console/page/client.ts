// Calls the console's server, with the secret from behind # in the address. The secret is stored for this origin, so
// that links within the page work.

const place = 'mupib-secret'

/** Any site can link to this page with a wrong one, so it is stored only once the server has accepted it. */
let given = location.hash.slice(1)
if (given !== '') history.replaceState(null, '', location.pathname + location.search)
// pasting a new address into this tab would not load the page again
addEventListener('hashchange', () => location.reload())

/** A refusal by the server: a stable code, a message, and perhaps a hint. */
export class Refusal extends Error {
  readonly code: string
  readonly hint: string

  constructor({ code, message, hint = '' }: { code: string; message: string; hint?: string }) {
    super(message)
    this.code = code
    this.hint = hint
  }
}

/** Returns whether somebody was not there to answer, who may be later. */
export const isUnanswered = ({ code }: Refusal): boolean => code === 'unreachable' || code === 'timeout'

/** Calls a path under /api. Throws `Refusal`. */
export async function api<T>(path: string, body?: unknown): Promise<T> {
  const headers = {
    authorization: `Bearer ${given || localStorage.getItem(place)}`,
    'content-type': 'application/json',
  }
  let response: Response
  try {
    response = await fetch(
      `/api${path}`,
      body === undefined ? { headers } : { method: 'POST', headers, body: JSON.stringify(body) },
    )
  } catch {
    throw new Refusal({
      code: 'unreachable',
      message: 'The console does not answer.',
      hint: 'Is the command still running that printed its address?',
    })
  }
  const answer = await response.json()
  if (!response.ok) throw new Refusal(answer.error)
  if (given !== '') localStorage.setItem(place, given)
  // another tab may store a newer one
  given = ''
  return answer as T
}
