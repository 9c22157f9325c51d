name: newcomer
title: A second auditor joins in mid-load
about: |
  Genesis knows one auditor. While users pay, the authority admits another, which gets an account and starts with an empty store. It learns from the ledger
  how far each user is trusted. Tills refuse payments that name it before they accept it, and tokens spent at both auditors are still consumed only once.
network: { auditors: 2 }
load:
  cheats: { twoVendors: 0.1 }
phases: { warmUp: 3s, faults: 8s, settle: 4s }
faults:
  - { at: 1s, join: { member: auditor-2 } }
expect:
  verdicts: { 11: 20, 10: 1 }
