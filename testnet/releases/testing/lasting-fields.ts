// What today's answers must have in common with those that a release has stored beside its network.

/** Prose, which a later release may word better. */
const prose = ['statement']
/** Second names of other fields, and lists that repeated the journal. No manual since 0.2.0 shows them. */
const dropped = ['ruling', 'session', 'standing', 'openSessions', 'transfers', 'redemptions', 'worstCase']

export function lastingFields(output: unknown): object {
  return JSON.parse(JSON.stringify(output), (key, value) => {
    if (prose.includes(key) || (dropped.includes(key) && typeof value !== 'number')) return undefined
    // A token is unspent up to the newest block, so that height rises while the network runs.
    if (value?.state === 'unspent') {
      const { height: _rising, ...token } = value
      return token
    }
    // Earlier releases list the vendors in the auditor's books in no order.
    if (key === 'vendors' && value?.[0]?.due)
      return (value as { name: string }[]).sort((a, b) => a.name.localeCompare(b.name))
    if (key !== 'transaction' || value?.holder !== 'unchecked') return value
    const { holder: _constant, record: _repeated, ...transaction } = value
    return transaction
  })
}
