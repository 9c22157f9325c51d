// Models packet loss as programs see it over TCP: a lost packet arrives late, and delays everything behind it.

/** Bytes of a packet on an Ethernet. */
const packetBytes = 1_448
/** Milliseconds until TCP sends again what nobody has acknowledged (Linux's least and most). Each further loss doubles them. */
const timeoutMs = { least: 200, most: 120_000 } as const
/** The packets that must arrive after a lost one to trigger a fast retransmit (RFC 5681). */
const tellingPackets = 3

/** Returns the milliseconds by which packet loss delays the last of `bytes` bytes. `random` is uniform in [0, 1). */
export function lossDelayMs(bytes: number, lossRate: number, roundTripMs: number, random: () => number): number {
  const packets = Math.max(1, Math.ceil(bytes / packetBytes))
  let longest = 0
  for (let packet = 0; packet < packets; packet++) {
    let delay = 0
    let wait = packets - packet > tellingPackets ? roundTripMs : timeoutMs.least
    while (random() < lossRate) {
      delay += wait
      wait = Math.min(timeoutMs.most, Math.max(timeoutMs.least, 2 * wait))
    }
    longest = Math.max(longest, delay)
  }
  return longest
}
