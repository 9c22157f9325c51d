name: restored-wallets
title: Users lose their wallets, and go on from backups
about: |
  Every user makes a backup, goes on paying, ordering and giving tokens back, and then loses the wallet. The restored one finds its later orders at the
  bank, waits until no earlier payment can run any more, and asks bank and auditor about each token. No token is lost, and no user is charged with
  double spending (I6).
network: { paymentTime: 3s }
load: { users: 3, rate: 9, stock: 2s, deadline: 3s, returns: 0.2 }
phases: { warmUp: 2s, faults: 6s, settle: 5s }
faults:
  - { for: 2s, every: 3s, restoreWallets: {} }
expect:
  verdicts: { 11: 20 }
