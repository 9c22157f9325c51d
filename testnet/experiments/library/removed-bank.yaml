name: removed-bank
title: A bank dies and is removed, tills hide their transfers, and the auditor loses its store
about: |
  The auditor pays its vendors at bank-2, and goes on approving payments after that bank has died. The authority removes the bank. Then the auditor loses its
  store, and tills bring their sales back without the transfers, as if they had never been paid. Only the bank's last statement tells which of them were.
  The operator winds the bank up with it, and each vendor is paid once for each sale (I6).
network: { banks: 2, paymentTime: 20s }
load: { blockSize: 4, deadline: 3s }
phases: { warmUp: 2s, faults: 20s, settle: 5s }
faults:
  - { changeBank: { party: auditor } }
  - { at: 6s, kill: { nodes: bank-2 } }
  - { at: 8s, remove: { member: bank-2, lastStatement: early } }
  - { at: 12s, hideTransfers: {} }
  - { at: 15s, for: 1s, wipe: { nodes: auditor } }
expect:
  verdicts: { 11: 20 }
