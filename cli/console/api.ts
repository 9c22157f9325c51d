// The JSON between the console's server and its page.
import type { Currency } from '../../proto/money.ts'
import type { Verdict } from '../../proto/verdict.ts'

/** A validator's status. Everything after `state` is its own report, and absent if it has not answered yet. */
export interface ShownValidator {
  readonly name: string
  /**
   * Its own state; `silent` if it does not answer in time, `dead` if nothing answers. Local networks also have
   * `paused` and `starting`.
   */
  readonly state: string
  readonly reason?: string
  readonly height?: number
  readonly view?: number
  readonly leader?: string
  /** Validators whose votes it has in its current view. */
  readonly voted?: readonly string[]
  /** Validators to which it has a link. */
  readonly linked?: readonly string[]
}

/** Number of decided tokens, by verdict. */
export type Tokens = Readonly<Record<Verdict, number>>

/** A block that became final while the console was watching. */
export interface NewBlock {
  readonly height: number
  /** When the first validator reported it, in milliseconds since 1970. */
  readonly at: number
  readonly records: number
  readonly tokens: Tokens
}

/** How much of the past charts show. */
export const spanMs = 180_000

/** What became final in one second. */
export interface Second {
  /** Seconds since 1970. */
  readonly at: number
  readonly tokens: Tokens
  /** Median time from submitting a token block to its verified verdict, in milliseconds. */
  readonly verdictMs?: number
}

/** Something worth a line: a view that timed out, a broken link, a validator that equivocated. */
export interface Happening {
  /** When it was reported last, in milliseconds since 1970. */
  readonly at: number
  readonly text: string
  /** Validators that report it. */
  readonly by: readonly string[]
}

/** A payment with the auditor's answer. */
export interface Purchase {
  readonly digest: string
  readonly user: string
  readonly vendor: string
  readonly item: string
  /** In minor units. */
  readonly price: string
  readonly tokens: number
  readonly answer: string
  readonly reason: string
  readonly takenAt: number
  readonly answeredAt: number
}

/** Something that was broken by hand. */
export interface Fault {
  readonly text: string
  /** Milliseconds since 1970; without an end it lasts. */
  readonly from: number
  readonly to?: number
}

export interface Region {
  readonly name: string
  readonly validators: readonly string[]
  /** To each region, in the order of the list. */
  readonly roundTripsMs: readonly number[]
}

/** The answer to `GET /api/now`. */
export interface Now {
  /** The server's clock, in milliseconds since 1970. */
  readonly at: number
  readonly validators: readonly ShownValidator[]
  /** Nodes that show only their status, because the console lacks their secret. */
  readonly locked: readonly string[]
  /** How many more the present epoch has. */
  readonly unwatched: number
  /** Nodes that do not vote: standbys, newcomers, and former validators that still run. */
  readonly others: readonly ShownValidator[]
  /** As genesis and the charters prove it; absent without a genesis file. */
  readonly epoch?: { readonly number: number; readonly rules: number; readonly standbys: readonly string[] }
  readonly currency?: Currency | undefined
  /** Starting with the requested one. The newest may still change. */
  readonly seconds: readonly Second[]
  /** Newest first. */
  readonly blocks: readonly NewBlock[]
  /** The latest first. */
  readonly happenings: readonly Happening[]
  /** Newest first. Needs an auditor's key. */
  readonly purchases: readonly Purchase[]
  /** Oldest first; only where the page has controls. */
  readonly faults?: readonly Fault[]
  /** Only for a local network whose validators were placed in regions. */
  readonly regions?: readonly Region[]
  /** What each validator of a local network can send, such as `100Mbit`. */
  readonly bandwidth?: string | undefined
}

/** A list from several parties, and why it may be incomplete. */
export interface Gathered<T> {
  readonly rows: readonly T[]
  readonly gaps: readonly string[]
}
