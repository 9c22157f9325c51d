name: restored-bank
title: A bank is put back to a copy that lacks deposits, debits and refunds
about: |
  The operator opens accounts, replaces keys, deposits and debits, and vendors refund. Then an old copy replaces the bank's store.
  The bank must refuse to start on it, and bring all of that back from its notes on the ledger. The operator keeps no list, and
  repeats nothing that was confirmed. In the end nobody has more or less than before, and users go on paying.
load: { refunds: 0.3 }
phases: { warmUp: 3s, faults: 12s, settle: 8s }
faults:
  - { for: 12s, bookByHand: {} }
  - { at: 2s, copyStore: { nodes: bank } }
  - { at: 8s, for: 1s, oldSnapshot: { nodes: bank } }
expect:
  verdicts: { 11: 20 }
