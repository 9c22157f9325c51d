name: finalize-anyway
title: Validators finalize a view that they have given up
about: |
  All validators run the variant in finalize-anyway.ts, which drops one condition of the rules: they send Finalize even after their
  own Nullify. Nothing goes wrong until the links are so slow that a notarization comes after the timeout. Then honest keys sign both
  votes in one view (I7), and one block may become final while the next leader builds past it (I1).
network:
  variant: { file: ./finalize-anyway.ts }
phases: { faults: 5s }
faults:
  - { at: 1s, for: 3s, delay: { by: 700ms } }
expect: { broken: [I7], mayBreak: [I1] }
