name: many-validators
title: Validators alone, in ten regions
about: |
  Consensus without bank, auditor, vendors or users, in the ten regions for which figures of Simplex are published. Nothing
  is broken, and records come faster than blocks. Sweep the validators, as with --sweep validators=4,10,20,30,50,70,100, to see
  that finality depends on the distances and hardly on their number, while the bytes of a block grow with its square.
  Give a large network time: timeouts double only after f + 2 turns without a final block. To compare with commonware's estimator
  (github.com/erenyegit/commonware-consensus-showdown), which has no disk, add --set syncTime=0ms and a rate that gives every leader
  records. Its published mean finality for 30 validators in these regions is 289 ms.
network:
  scope: consensus
  validators: 10
  regions:
    [
      us-west-1,
      us-east-1,
      eu-west-1,
      ap-northeast-1,
      eu-north-1,
      ap-south-1,
      sa-east-1,
      eu-central-1,
      ap-northeast-2,
      ap-southeast-2,
    ]
load: { rate: 15 }
phases: { warmUp: 0s, faults: 6s, settle: 2s }
expect:
  stalls: false
