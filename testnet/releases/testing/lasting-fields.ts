// What today's answers must have in common with those that a release has stored beside its network.

/** Prose, which a later release may word better. */
const prose = ['statement']
/** Second names of other fields, and lists that repeated the journal. No manual since 0.2.0 shows them. */
const dropped = ['ruling', 'session', 'standing', 'openSessions', 'transfers', 'redemptions', 'worstCase']

export function lastingFields(output: unknown): object {
  const isLeftOut = (key: string, value: unknown) =>
    prose.includes(key) || (dropped.includes(key) && typeof value !== 'number')
  return JSON.parse(JSON.stringify(output), (key, value) => (isLeftOut(key, value) ? undefined : value))
}
