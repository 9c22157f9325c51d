name: trust-models
title: Loss and waiting by trust model, with one validator dead
about: |
  The first paper's question, asked of the whole protocol. Some users spend each token again with probability q, and their block size W falls as the
  trust model says. The faster it falls, the less the auditor loses, and the more often they wait for a verdict. v4 is dead all the time. For the
  figure, add --sweep cheaters=0.25,0.5,0.75 --sweep trustModel=optimistic,neutral,pessimistic --seeds 5
network: { delay: 20ms, timeout: 250ms }
load:
  users: 8
  vendors: 1
  rate: 32
  stock: 4s
  tokens: 9
  probes: 0
  blockSize: 50
  trustModel: neutral
  cheaters: 0.5
  q: 0.2
phases: { warmUp: 0s, faults: 7s, settle: 500ms }
faults:
  - { kill: { nodes: v4 } }
expect: { delivered: 20 }
