name: attack-51
title: "51 % attack: one validator more than is borne lies"
about: |
  Section 6.1, first attack. The ledger promises one history while fewer than a third of the validators lie. Here f + 1 = 2 of 4 do: v3 and v4 show
  v1 and v2 different blocks, and vote for both. With them each has a quorum, and makes its block final before it hears from the other.
  This experiment passes only if the checker reports that split: a checker that sees nothing here sees nothing elsewhere.
network:
  validators: 4
  delay: 20ms
  byzantine: { v3: { file: ./splitter.ts, from: 500ms }, v4: { file: ./splitter.ts, from: 500ms } }
phases: { warmUp: 1s, faults: 4s, settle: 5s }
faults:
  - { at: 0s, delay: { links: { between: [v1, v2] }, by: 200ms } }
expect:
  broken: [I1]
  # whatever rests on one history
  mayBreak: [I2, I3, I4, I5, I6, I7, I8, I9, I11, L1]
