name: stolen-keys
title: A user and a vendor are revoked, and get new keys
about: |
  The authority revokes a user and a vendor in mid-load. The user goes on in a new wallet, and a thief tries to go on with the old one: nothing is sold to it
  any more (I8). The vendor restarts with its store and a new key, finishes its open sales, and is paid for all of them (I6, I9).
phases: { warmUp: 3s, faults: 6s, settle: 5s }
faults:
  - { at: 1s, revoke: { member: user-1 } }
  - { at: 2s, admit: { member: user-1 } }
  - { at: 3s, revoke: { member: vendor-1 } }
  - { at: 4s, admit: { member: vendor-1 } }
expect:
  verdicts: { 11: 20 }
