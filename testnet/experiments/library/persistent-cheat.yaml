name: persistent-cheat
title: One user keeps paying with forged tokens
about: |
  Validators withhold a batch while they check the signatures of its invalid tokens. A user keeps sending 50 forged tokens at a time through the
  auditor of the honest users. The largest W0 and the optimistic model let it go on until the faults end. Nobody has credit, so every payment waits
  for its verdict. The auditor keeps the cheat's blocks out of its batches, and the others' median wait is at most twice that of the warm-up.
  Simulated processors are counted, so checks take time.
network: { processors: 16, timeout: 300ms }
load: { users: 8, rate: 200, tokens: 1, blockSize: 1024, trustModel: optimistic, userLimit: 1, probes: 0 }
phases: { warmUp: 500ms, faults: 1500ms, settle: 600ms }
faults:
  - { flood: { by: user, what: forgeries, perSecond: 40 } }
expect:
  verdicts: { "00": 500, 11: 150 }
  checks: [mupib/testnet/experiments/library/others-wait.ts]
