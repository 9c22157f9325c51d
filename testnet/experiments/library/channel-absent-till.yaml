name: channel-absent-till
title: "Channels: a till that is down until its channels have expired"
about: |
  The window is a till's default of 30 days. The till dies while three clients pay, and stays down beyond the expiry. Each client closes alone, usually at a payment
  that the till has never stored, so no claim of the till can settle that. Back again, the till signs a joint close. It loses nothing (F1), and the clients have the
  rest of their deposits within seconds.
  With `--set load.channels.client=vanishes --set 'faults[0].at=6s' --set 'faults[0].for=19s'` nobody closes, and the till claims by itself.
load:
  rate: 1
  channels: { count: 3, rate: 2, window: 720h, lasts: 22s }
phases: { warmUp: 1s, faults: 25s, settle: 4s }
faults:
  - { at: 2s, for: 23s, kill: { nodes: till } }
expect:
  channels: { settledIn: 15s, served: 6, reputation: 100 }
