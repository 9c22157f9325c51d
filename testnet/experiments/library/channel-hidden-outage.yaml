name: channel-hidden-outage
title: "Channels: one validator hides an outage while another is away"
about: |
  A limit of the design, with one fault more than the ledger tolerates. While v1 is away, no block becomes final without v4, which notarizes them all and
  finalizes none. Block times look normal, so no window is extended. The clients close at half of what they paid, and the till hears of that only when v1
  is back and their windows are over. With a window that outlasts the repair (`load.channels.window`), the till contests every close.
network:
  byzantine: { v4: { file: ./gatekeeper.ts, from: 0s, withholds: finality } }
load:
  rate: 2
  channels: { count: 3, client: closes-old, rate: 2, window: 4s, lasts: 5m }
phases: { warmUp: 3s, faults: 14s, settle: 8s }
faults:
  - { at: 0s, for: 14s, kill: { nodes: v1 } }
expect:
  broken: [F1]
  stalls: true
  channels: { served: 30 }
