name: ring
title: Seven validators are cut down to a ring
about: |
  In mid-load, each validator loses all links but those to its two neighbours. A quorum of five then needs votes that others have passed on, and blocks take
  a few more hops. Later v3 is killed, which leaves a line of six. The ledger never stalls.
network: { validators: 7 }
phases: { warmUp: 2s, faults: 14s, settle: 3s }
faults:
  - { at: 1s, topology: { graph: ring } }
  - { at: 10s, kill: { nodes: v3 } }
expect:
  stalls: false
  verdicts: { 11: 20 }
