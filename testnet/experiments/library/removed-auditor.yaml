name: removed-auditor
title: An auditor is removed in mid-load, while wallets are interrupted
about: |
  The authority ends the membership of auditor-2 while it has payments queued and blocks under way. Tills refuse the sales that still waited for it, and
  wallets give the tokens of open payments back to the bank (I9). Nobody is charged, and only the tokens that auditor-2 had queued stay unredeemed (I6).
  All wallets are closed and opened again twice a second, as they are between two commands.
network: { auditors: 2 }
load: { blockSize: 4 }
phases: { warmUp: 2s, faults: 5s, settle: 3s }
faults:
  - { every: 500ms, restartWallets: {} }
  - { at: 2s, remove: { member: auditor-2 } }
expect:
  verdicts: { 11: 20 }
