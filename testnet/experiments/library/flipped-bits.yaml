name: flipped-bits
title: A bit flips in the store of a validator
about: |
  A single bit of a file of v2 changes while it is down. It is found when the store is opened or read, or lies where it harms nobody; never is it served to
  anybody (I10). A validator with a damaged store refuses to run, and the other three are a quorum. What to do next stands in docs/operating/troubleshooting.md.
phases: { warmUp: 3s, faults: 8s, settle: 4s }
faults:
  - { at: 1s, flipBit: { nodes: v2, file: any } }
expect:
  verdicts: { 11: 20 }
