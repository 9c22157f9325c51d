// Sends a wallet's messages to the address of a tab. No answer from there is believed beyond what the buyer has signed.
import { MupibError } from '../../../proto/errors.ts'
import { errorIn } from '../../common/http/client.ts'
import { following } from '../../common/runtime/deadline.ts'
import { isOutcomeUnknown } from '../../common/runtime/errors.ts'
import { patientFetch } from '../http/patient-fetch.ts'

/** Longer than a till waits for a handler before it answers `end`, in milliseconds. */
const answerMsMax = 20_000
const replyCharsMax = 8_192

async function readJson({ body }: Response): Promise<unknown> {
  const decoder = new TextDecoder()
  const reader = body?.getReader()
  let text = ''
  for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
    text += decoder.decode(part.value, { stream: true })
    if (text.length > replyCharsMax) return undefined
  }
  try {
    return JSON.parse(text)
  } catch {
    return undefined
  }
}

/** Returns the seller's reply. Throws `refused` with the seller's code as `reason`, `unreachable`, `stopped`. */
export async function postToSeller(address: string, message: object, ending: AbortSignal): Promise<object> {
  const request = following(ending)
  const timer = setTimeout(() => request.abort(), answerMsMax)
  try {
    const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(message) }
    const response = await patientFetch(address, { ...init, redirect: 'error', signal: request.signal })
    const reply = await readJson(response)
    if (response.ok && typeof reply === 'object' && reply !== null) return reply
    const error = errorIn(reply)
    if (error)
      throw new MupibError(isOutcomeUnknown(error.code) ? 'unreachable' : 'refused', `${address}: ${error.message}`, {
        reason: error.code,
      })
    throw new MupibError('unreachable', `no paywall answers at ${address} (${response.status})`, {
      hint: 'the seller has to pass this path to its paywall',
    })
  } catch (cause) {
    if (ending.aborted) throw new MupibError('stopped', 'the wallet is closed')
    throw cause instanceof MupibError ? cause : new MupibError('unreachable', `no answer from ${address}`, { cause })
  } finally {
    clearTimeout(timer)
    request.abort()
  }
}
