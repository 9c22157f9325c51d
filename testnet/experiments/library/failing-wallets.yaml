name: failing-wallets
title: Wallets lose their disk in the middle of a write
about: |
  Every few writes, the store of an honest user's wallet fails. As after a power loss, the last write may or may not be on the disk, and the wallet is
  opened anew. It then finishes what it had begun: no user is charged or loses money (I6), and no payment or order stays open (I9).
load: { blockSize: 4, returns: 0.1 }
phases: { warmUp: 2s, faults: 5s, settle: 3s }
faults:
  - { failWallets: {} }
expect:
  verdicts: { 11: 20 }
