name: resilience-3-forging
title: "Forging prevention: altered and made-up tokens"
about: |
  Section 6.2, third property. A tenth of the payments hold tokens whose bytes were changed, another tenth tokens that no bank issued. What a till does
  not catch, the ledger does: altered tokens match no published hash (01), forged ones no publication (00). Neither consumes anything, so that the
  genuine token behind an altered copy is still good (I2, I6). A validator that proposes invalid blocks tries to get its own in as well.
network:
  byzantine: { v4: invalid-proposer }
load:
  cheats: { altered: 0.1, forged: 0.1 }
phases: { warmUp: 2s, faults: 10s, settle: 4s }
expect:
  verdicts: { "01": 1, 11: 20 }
