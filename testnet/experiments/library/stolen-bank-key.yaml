name: stolen-bank-key
title: A thief books money and signs records with the bank's key
about: |
  A thief acts as the bank's operator, publishes and returns tokens that nobody has paid for, and opens channels for keys that were replaced, revoked or
  made up. The bank stops at a record that it did not sign. It recovers with a new key, and its operator undoes the thief's bookings before anybody can
  spend. Afterwards every bystander has its money, the thief's accounts have gained nothing, and the books agree (I6). The thief spends none of its tokens,
  which would be the bank's loss.
network: { paymentTime: 6s }
load: { deadline: 3s }
phases: { warmUp: 3s, faults: 10s, settle: 6s }
faults:
  - { at: 1s, for: 2s, stealKey: { member: bank } }
expect:
  verdicts: { 11: 20 }
