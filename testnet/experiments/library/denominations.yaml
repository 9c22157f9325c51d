name: denominations
title: Tokens of many values, change and refunds, while the bank crashes
about: |
  The bank issues tokens of 1, 2, 4 and so on, and wallets get change when they lack small ones. Cheats spend large tokens twice, and get no more credit
  for them once they are charged. Vendors refund some purchases, whole or in part, and repeat their refunds. Meanwhile the bank is killed again and again,
  and wallets restart. No change may be lost, and every buyer gets each refund once (I6).
load:
  denominations: true
  refunds: 0.2
  tokens: 12
  stock: 2s
  cheats: { doubleSpend: 0.1 }
phases: { warmUp: 3s, faults: 9s, settle: 4s }
faults:
  - { at: 1s, for: 1s, every: 4s, kill: { nodes: bank } }
  - { at: 3s, restartWallets: {} }
expect:
  verdicts: { 10: 1, 11: 20 }
