// Checks each signature inside a record once. A record may be executed in several views, and one full of altered
// tokens takes a second each time. The cost of a block is counted whether or not this node remembers the results,
// because all nodes must agree on it (E2).
import type { LedgerRecord } from '../../proto/records.ts'

export class SignatureMemo {
  /** The hashes of the record's tokens and payments, once they are computed. */
  hashes: PaymentHashes | undefined
  /** Most records need no check. */
  #results: Map<number | string, boolean> | undefined

  /** Returns the result for a signature, by the caller's name for it; undefined until it was computed. */
  known(name: number | string): boolean | undefined {
    return this.#results?.get(name)
  }

  /** Returns the result for a signature, computed once. */
  recall(name: number | string, verify: () => boolean): boolean {
    const known = this.known(name)
    if (known !== undefined) return known
    const result = verify()
    this.#results ??= new Map()
    this.#results.set(name, result)
    return result
  }
}

/** What execution needs to know about one record's signatures. */
export type RecordChecks = Pick<SignatureMemo, 'recall'>

/**
 * Where a record keeps its memo. Records never change, so results stay true, and copies made with `...` do not have it.
 * A WeakMap would make the collector copy every memo, also that of a record which is gone.
 */
const memoKey = Symbol('signature memo')

export function signatureMemoOf(record: LedgerRecord & { readonly [memoKey]?: SignatureMemo }): SignatureMemo {
  return record[memoKey] ?? Object.defineProperty(record, memoKey, { value: new SignatureMemo() })[memoKey]!
}

/**
 * Counts and makes the checks of a block. Makes none beyond `most`, since the block is then invalid whatever they
 * would say.
 */
export class BlockChecks {
  readonly #most: number
  #count: number

  /** @param count checks that the block costs anyway */
  constructor(most: number, count: number) {
    this.#most = most
    this.#count = count
  }

  get isExceeded(): boolean {
    return this.#count > this.#most
  }

  of(record: LedgerRecord): RecordChecks {
    const memo = signatureMemoOf(record)
    return {
      recall: (name, verify) => {
        this.#count += 1
        return !this.isExceeded && memo.recall(name, verify)
      },
    }
  }
}

/** The checks that execution is expected to ask for. */
export interface ExpectedCost {
  /** Number of signature checks, as counted toward the limit of a block. */
  readonly checks: number
  /** Checks that nobody has made here yet. Each call makes one and remembers the result. */
  readonly open: readonly (() => void)[]
}

/**
 * Counts checks without making any. A signature that was never checked is expected to hold, because execution then
 * asks for the most.
 */
export class ExpectedChecks {
  #checks = 0
  #open: (() => void)[] = []

  of(record: LedgerRecord): RecordChecks {
    const memo = signatureMemoOf(record)
    return {
      recall: (name, verify) => {
        this.#checks += 1
        const known = memo.known(name)
        if (known === undefined) this.#open.push(() => memo.recall(name, verify))
        return known ?? true
      },
    }
  }

  /** Returns what was asked for since the last call. */
  take(): ExpectedCost {
    const cost = { checks: this.#checks, open: this.#open }
    this.#checks = 0
    this.#open = []
    return cost
  }
}

/** Hashes of a record's payments, which are the same in every state. Do not modify. */
export interface PaymentHashes {
  readonly groups: readonly Uint8Array[]
  /** Of every token, 32 bytes each. */
  readonly tokens: DataView
  /** Digest and holder's signature of each payment, as stored by `putDecision`. */
  readonly signed: Uint8Array
}
