name: new-authority
title: The authority is replaced twice in mid-load
about: |
  While users pay, a charter names a new authority, and v3 is killed just then. The new authority renews bank and auditor, and the bank's round renews the
  customers, who do nothing. Later a second charter cuts both earlier authorities off, while v4 is isolated and the till is down. Payments pause until the next
  round, and then go on with the same keys, money and trust. Nothing is decided twice, and no money is lost.
load:
  rate: 15
  cheats: { doubleSpend: 0.1 }
phases: { warmUp: 3s, faults: 18s, settle: 8s }
faults:
  - { at: 1s, replaceAuthority: {} }
  - { at: 1050ms, for: 2s, kill: { nodes: v3 } }
  - { at: 9s, for: 3s, isolate: { nodes: v4 } }
  - { at: 9s, for: 2s, kill: { nodes: vendor-1 } }
  - { at: 9500ms, replaceAuthority: { cutOff: true } }
expect:
  delivered: 50
  verdicts: { 11: 50, 10: 1 }
