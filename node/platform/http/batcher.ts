// Sends together what comes while earlier items are under way, since a request costs more than most of what is in it.

import { MupibError } from '../../../proto/errors.ts'
import { tokensToCheck } from '../../../proto/payment/payment.ts'
import { errorIn } from './client.ts'
import { requestError } from './handler.ts'
import type { CertificateChecks } from './identity.ts'
import { refusalCost } from './rate-limit.ts'

interface Waiting<T, R> {
  readonly item: T
  readonly resolve: (result: R) => void
  readonly reject: (error: unknown) => void
}

/** The longest that an item waits for a reply to others, in milliseconds. */
const waitMs = 20
/** Payments in one request. */
const most = 16

export class RequestBatcher<T, R> {
  readonly #send: (items: readonly T[]) => Promise<readonly (() => R)[]>
  #waiting: Waiting<T, R>[] = []
  #underWay = 0
  #timer: NodeJS.Timeout | undefined

  /** `send` returns each item's result, or throws its error. */
  constructor(send: (items: readonly T[]) => Promise<readonly (() => R)[]>) {
    this.#send = send
  }

  /** Sends an item: in this turn of the event loop, if nothing is under way. */
  add(item: T): Promise<R> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ item, resolve, reject })
      if (this.#waiting.length === most) void this.#sendWaiting()
      // One write of a till's store releases several sales, and the first must not leave without the others.
      else if (this.#underWay === 0) setImmediate(() => this.#underWay === 0 && this.#sendWaiting())
      else this.#timer ??= setTimeout(() => void this.#sendWaiting(), waitMs)
    })
  }

  async #sendWaiting(): Promise<void> {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const sent = this.#waiting
    if (sent.length === 0) return
    this.#waiting = []
    this.#underWay += 1
    try {
      const results = await this.#send(sent.map(({ item }) => item))
      for (const [at, { resolve, reject }] of sent.entries())
        try {
          resolve(results[at]!())
        } catch (error) {
          reject(error)
        }
    } catch (error) {
      for (const { reject } of sent) reject(error)
    }
    this.#underWay -= 1
    void this.#sendWaiting()
  }
}

/** Reads the answers to payments that were sent together. Each returns its answer, or throws its error. */
export function answersIn<T>(reply: unknown, count: number): readonly (() => T)[] {
  const { answers } = (reply ?? {}) as { readonly answers?: unknown }
  if (!Array.isArray(answers) || answers.length !== count)
    throw new MupibError('malformed', `no answers to ${count} payments`)
  return answers.map(answer => () => {
    const error = errorIn(answer)
    if (error) throw error
    if (answer === null) throw new MupibError('malformed', 'no answer to a payment')
    return answer as T
  })
}

/** Returns the work that `answerEach` may cause. Reading a new certificate costs more than most payments do. */
export function costOfEach(body: unknown, checks: CertificateChecks): number {
  const { payments } = (body ?? {}) as { readonly payments?: unknown }
  const costOf = (payment: { readonly certificate?: unknown } | null): number =>
    1 + tokensToCheck(payment) + (checks.knows(payment?.certificate) ? 0 : refusalCost)
  return (Array.isArray(payments) ? payments.slice(0, most) : [body]).reduce((sum, each) => sum + costOf(each), 0)
}

/** Answers a payment, or `{"payments": […]}` with an answer or an error for each. Throws `too_many`. */
export async function answerEach(body: unknown, answer: (payment: unknown) => Promise<unknown>): Promise<unknown> {
  const { payments } = (body ?? {}) as { readonly payments?: unknown }
  if (!Array.isArray(payments)) return answer(body)
  if (payments.length > most) throw new MupibError('too_many', `more than ${most} payments at once`)
  const failed = (error: unknown) => ({ error: requestError(error).failure.toJSON() })
  return { answers: await Promise.all(payments.map(payment => answer(payment).catch(failed))) }
}
