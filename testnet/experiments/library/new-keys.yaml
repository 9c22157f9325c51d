name: new-keys
title: Bank and auditor are admitted with new keys in mid-load
about: |
  The authority admits a new key for the bank and then for the auditor, who restart with them while users pay. Each keeps its name, numbers, account and claims.
  Validators let the new keys in, and tills and wallets learn of them when they first meet them.
phases: { warmUp: 3s, faults: 9s, settle: 4s }
faults:
  - { at: 2s, admit: { member: bank } }
  - { at: 5s, admit: { member: auditor } }
expect:
  verdicts: { 11: 20 }
