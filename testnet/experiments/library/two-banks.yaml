name: two-banks
title: Two banks, between which users, an auditor and a vendor go to and fro
about: |
  Each auditor pays its vendors at one bank and takes the tokens of both. Users, the first auditor and a vendor name the other bank in the middle of
  their work, and later their own one again; users also change their auditor. Meanwhile bank-2 goes back to an old copy of its store. The tokens of both
  banks are all accounted for, and the books of both auditors agree with those of the banks and the vendors (I6).
network: { banks: 2, auditors: 2 }
load: { blockSize: 4, stock: 2s, returns: 0.1 }
phases: { warmUp: 2s, faults: 8s, settle: 3s }
faults:
  - { for: 1s, every: 2s, changeBank: { party: users } }
  - { at: 1s, for: 3s, changeBank: { party: auditor } }
  - { at: 2s, for: 3s, changeBank: { party: vendor-1 } }
  - { at: 3s, for: 3s, changeAuditor: {} }
  - { at: 4s, for: 1s, oldSnapshot: { nodes: bank-2 } }
expect:
  verdicts: { 11: 20 }
