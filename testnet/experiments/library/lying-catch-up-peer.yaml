name: lying-catch-up-peer
title: Whom a validator asks to catch up lies
about: |
  v4 votes as it should and answers every question of those who fetch or catch up with something else. v1 is down for a while and has to ask. It believes a
  block only under a certificate of a quorum, so that a lie costs it a moment and no more (I1, I10). v4 also lies to the bank and the auditor, or tells them nothing.
network:
  byzantine: { v4: lying-peer }
phases: { warmUp: 2s, faults: 10s, settle: 5s }
faults:
  - { at: 1s, for: 4s, kill: { nodes: v1 } }
  - { at: 7s, for: 2s, kill: { nodes: v2 } }
expect:
  verdicts: { 11: 10 }
