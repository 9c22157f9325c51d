name: stolen-auditor-key
title: A thief signs token blocks with the auditor's key
about: |
  A thief overhears payments and puts them into blocks of its own: before the auditor does, a second time, without the user's signature, or with made-up
  tokens. The auditor stops when the ledger has a block that it did not sign. Its key is revoked, and it recovers with a new one. No token is consumed
  twice (I2), vendors are paid for what they delivered, and the bank pays the auditor for it (I6).
network: { paymentTime: 6s }
load: { deadline: 3s }
phases: { warmUp: 3s, faults: 10s, settle: 6s }
faults:
  - { at: 1s, for: 2s, stealKey: { member: auditor } }
expect:
  verdicts: { 11: 20 }
