name: new-validators
title: Two validators are replaced and the rules upgraded in mid-load
about: |
  A network of the first rules takes on two standbys. While users pay, one charter replaces v1 with v5 and switches on the newest rules, and v3 is killed
  just then. A second charter replaces v2 with v6, while v4 is cut off and misses the end of that epoch. Bank, auditor, tills and wallets know only genesis and
  follow both changes by themselves. Nothing is decided twice, no money is lost, and the two stragglers catch up.
network: { rules: 1 }
load:
  cheats: { doubleSpend: 0.1 }
phases: { warmUp: 4s, faults: 12s, settle: 4s }
faults:
  - { at: 1s, changeValidators: { add: v5, remove: v1, rules: 4 } }
  - { at: 1050ms, for: 2s, kill: { nodes: v3 } }
  - { at: 7s, for: 3s, isolate: { nodes: v4 } }
  - { at: 7s, changeValidators: { add: v6, remove: v2 } }
expect:
  delivered: 50
  verdicts: { 11: 50, 10: 1 }
