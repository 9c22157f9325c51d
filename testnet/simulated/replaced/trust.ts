// Stands in for proto/trust/trust.ts, so that simulated auditors follow an experiment's own trust function. Only the
// simulated build has this file, so a real auditor has no way to get such a function.
import type { TrustTerms } from '../../../proto/records.ts'
import * as real from '../../../proto/trust/trust.ts'
import { perWorld } from '../scheduler.ts'

export * from '../../../proto/trust/trust.ts'

/** An experiment sets `curveFor`, which returns T(0) to T(W0) if it has a function of its own. */
export const ownTrust = perWorld((): { curveFor?: (w0: number) => readonly number[] | undefined } => ({}))

const inWorld = (terms: TrustTerms): real.CurveTerms => ({ ...terms, curve: ownTrust().curveFor?.(terms.w0) })

export const applyBlock: typeof real.applyBlock = (terms, ...rest) => real.applyBlock(inWorld(terms), ...rest)
export const trustOf: typeof real.trustOf = (terms, ...rest) => real.trustOf(inWorld(terms), ...rest)
export const explain: typeof real.explain = (terms, ...rest) => real.explain(inWorld(terms), ...rest)
