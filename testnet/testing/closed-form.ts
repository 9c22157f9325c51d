// Simplex in closed form, to test simulations against: only the delays between validators and a quorum. It shares no
// code with the validators.

export interface ClosedForm {
  readonly periodMs: number
  /** From a proposal until its block is final, over all blocks and validators. */
  readonly meanMs: number
  readonly medianMs: number
}

/** `oneWayMs[from][to]` is 0 from a validator to itself. The figures cover one rotation of the leaders. */
export function closedForm(oneWayMs: readonly (readonly number[])[]): ClosedForm {
  const all = [...oneWayMs.keys()]
  const quorum = Math.floor((2 * all.length) / 3) + 1
  const ascending = (times: number[]): number[] => times.sort((a, b) => a - b)
  /** If each validator votes at its time, returns when each has a quorum of these votes. */
  const quorumAt = (votedAt: readonly number[]): number[] =>
    all.map(to => ascending(all.map(from => votedAt[from]! + oneWayMs[from]![to]!))[quorum - 1]!)
  let rotationMs = 0
  const finalities = all.flatMap(leader => {
    const notarizedAt = quorumAt(oneWayMs[leader]!)
    const next = (leader + 1) % all.length
    // The next leader may get the notarization from another validator before it has the votes itself.
    rotationMs += Math.min(...all.map(from => notarizedAt[from]! + oneWayMs[from]![next]!))
    return quorumAt(notarizedAt)
  })
  return {
    periodMs: rotationMs / all.length,
    meanMs: finalities.reduce((sum, ms) => sum + ms) / finalities.length,
    medianMs: ascending(finalities)[finalities.length >> 1]!,
  }
}
