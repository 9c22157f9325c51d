// How every status shows a process's links to the validators.

const namesMax = 3

/** Counts the links, and names the first few that are lost. `peers` comes from that process, and may be anything. */
export function linksText(peers: unknown, word = ''): string {
  if (!Array.isArray(peers)) return '-'
  const lost = peers
    .filter(peer => peer?.connected !== true)
    .map(peer => (typeof peer?.name === 'string' ? peer.name : '?'))
  const count = `${peers.length - lost.length} of ${peers.length}${word}`
  return lost.length === 0
    ? count
    : `${count}, not ${lost.slice(0, namesMax).join(' ')}${lost.length > namesMax ? ' …' : ''}`
}
