name: loud-notarizations
title: Validators send every notarization to everybody
about: |
  All validators run the variant in loud-notarizations.ts, which broadcasts each notarization as the Simplex paper does. Every rule
  holds, also when the leader dies, and each block costs more messages. Sweep variant.share from 0 to 1 to see how many. Copy both
  files to begin with a variant of your own.
network:
  variant: { file: ./loud-notarizations.ts, share: 1 }
phases: { faults: 4s }
faults:
  - { at: 1s, for: 2s, kill: { nodes: leader } }
expect: { verdicts: { 11: 30 }, delivered: 30, stalls: false }
