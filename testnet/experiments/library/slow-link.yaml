name: slow-link
title: One validator behind a slow line, the others far apart
about: |
  All links get a delay as between continents, and v2 a line of 64 kB/s besides. Blocks wait for a quorum, not for the slowest: the latency follows the
  delay of the third fastest. Views that v2 leads are the slow ones. Sweep it: --sweep 'faults[0].delay.by=10ms,50ms,100ms,200ms'.
phases: { warmUp: 3s, faults: 10s, settle: 4s }
faults:
  - { at: 0s, for: 9s, delay: { links: all, by: 80ms, jitter: 10ms } }
  - { at: 0s, for: 9s, throttle: { links: { of: v2 }, kilobytesPerSecond: 64 } }
expect:
  verdicts: { 11: 30 }
  delivered: 20
