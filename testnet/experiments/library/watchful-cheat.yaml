name: watchful-cheat
title: A cheat who watches its W, against a fourth trust model
about: |
  Both subjects of the first paper are files here. The auditor follows the trust function in logistic.ts. One of two users is the cheat in watchful.ts,
  who asks the auditor for its block size W before each purchase, and turns honest once W has fallen to 80 % of W0. Copy the three files to begin with
  your own, or add --sweep load.cheat.keeps=0,0.5,0.8 --sweep load.trustModel.middle=0.2,0.6 --seeds 3
network: { timeout: 250ms }
load:
  users: 2
  vendors: 1
  rate: 20
  stock: 4s
  tokens: 5
  probes: 0
  blockSize: 30
  trustModel: { file: ./logistic.ts, middle: 0.5 }
  cheaters: 0.5
  cheat: { file: ./watchful.ts, keeps: 0.8 }
phases: { warmUp: 0s, faults: 4s, settle: 500ms }
expect: { delivered: 20, verdicts: { 10: 1 } }
