name: slow-disk
title: Disks take seconds for a write
about: |
  First the writes of v2 wait for up to two seconds, and the others decide without it. Then those of the auditor and the bank wait, while both go on
  taking requests. In the middle of that the auditor loses its power. It must not have told anybody of a decision that was still waiting for the disk.
phases: { warmUp: 2s, faults: 10s, settle: 5s }
faults:
  - { for: 4s, slowDisk: { nodes: v2, by: 2s } }
  - { at: 4s, for: 5s, slowDisk: { nodes: [auditor, bank], by: 1s } }
  - { at: 7s, for: 500ms, powerLoss: { nodes: auditor } }
expect:
  verdicts: { 11: 20 }
