name: trust-models
title: Loss and waiting by trust model, with one validator dead
about: |
  The first paper's question, asked of the whole protocol. Some users spend each token again with probability q, and their block size W falls as the
  trust model says. The faster it falls, the less the auditor loses, and the more often they wait for a verdict. v4 is dead all the time. For the
  figure, add --sweep cheaters=0.25,0.5,0.75 --sweep trustModel=optimistic,neutral,pessimistic --seeds 5
  The loss of one cheater is comparable with what this command says was paid for invalid tokens:
  mupib simulate run --model neutral --w0 50 --frequency 1 --cost 1,2,3,4,5,6,7,8,9 --slots 31 --withholding 0 --seeds 1000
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
