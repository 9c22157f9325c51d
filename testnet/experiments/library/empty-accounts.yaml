name: empty-accounts
title: Users run out of money, and the bank restarts
about: |
  The operator debits all that users have, so the bank refuses their orders, and deposits it again. Meanwhile the bank is killed.
  No refused order may be filled later, no filled one may be lost, and users go on paying once the money is back.
load: { stock: 500ms }
phases: { warmUp: 3s, faults: 9s, settle: 4s }
faults:
  - { for: 7s, emptyAccounts: {} }
  - { at: 2s, for: 1s, kill: { nodes: bank } }
expect:
  verdicts: { 11: 20 }
