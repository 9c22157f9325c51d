name: channel-late-vendor
title: "Channels: a vendor that answers a close too late"
about: |
  Each client closes alone at half of what it paid, and the till answers only when the window is over. The bank, which would have settled by then, is away, so
  an auditor submits the answers. The ledger refuses them, and the clients' closes stand: a window that did not end would lock their money for good.
load:
  rate: 4
  channels: { count: 3, client: closes-old, vendor: claims-late, window: 4s }
phases: { warmUp: 1s, faults: 10s, settle: 4s }
faults:
  - { at: 2s, for: 7s, kill: { nodes: bank } }
expect:
  channels: { settled: { client: 3 }, refused: { too_late: 3 } }
