name: old-wallets
title: Users go back to old copies of their wallets
about: |
  Three times a second every wallet is copied, and a moment later the copy is asked to pay with a token that the original has spent or given back since.
  It finds that out from its auditor or its bank and signs nothing, so no honest user is charged with double spending.
load: { users: 3, rate: 9, returns: 0.5 }
phases: { warmUp: 2s, faults: 6s, settle: 3s }
faults:
  - { every: 330ms, oldWallet: {} }
expect:
  verdicts: { 11: 20 }
