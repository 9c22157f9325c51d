name: newcomer
title: A second auditor joins in mid-load
about: |
  Genesis knows one auditor. While users pay, the authority admits another, which gets an account and starts with an empty store. It learns from the ledger
  how far each user is trusted. Payments that named it before it was there wait for it, and tokens spent at both auditors are still consumed only once.
network: { auditors: 2 }
load:
  cheats: { twoVendors: 0.1 }
phases: { warmUp: 3s, faults: 8s, settle: 4s }
faults:
  - { at: 1s, join: { member: auditor-2 } }
expect:
  verdicts: { 11: 20, 10: 1 }
