name: pruned-stores
title: One validator is pruned, and another restored from it
about: |
  Tokens expire after eight seconds here. While users pay, v1 drops the expired ones from its store, and v2 then gets its ledger from a snapshot of v1. Both go
  on voting beside the two archives, so all four must reach the same verdicts and roots, also for tokens that come after their expiry. Asked about an old
  record, the two say that it is pruned, and never that it is unknown.
network: { tokenLife: 4s }
load: { deadline: 1s, stock: 1s }
phases: { warmUp: 10s, faults: 10s, settle: 4s }
faults:
  - { at: 3s, prune: { nodes: v1, keep: 1s } }
  - { at: 6s, restore: { nodes: v2, from: v1 } }
expect:
  delivered: 50
  verdicts: { 11: 50 }
