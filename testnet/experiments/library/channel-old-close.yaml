name: channel-old-close
title: "Channels: clients that close at an earlier payment"
about: |
  When half is served, each client closes alone, at half of what it paid. The till hears of it from the ledger and claims within the window what its last w
  proves; the ledger certifies that the close was contested, and at which payment the client had lied. The till loses nothing, and the bank takes 30 points of
  reputation each time. After the second such close a client has 40, and its third channel is refused: one needs more than 50.
load:
  rate: 4
  channels: { count: 3, each: 3, client: closes-old, window: 1m }
phases: { warmUp: 1s, faults: 8s, settle: 4s }
expect:
  channels: { settled: { vendor: 6 }, contested: 6, refused: { blocked: 3 }, reputation: 40 }
