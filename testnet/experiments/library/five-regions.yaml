name: five-regions
title: Five validators on five continents
about: |
  One validator each in Virginia, Ireland, Tokyo, São Paulo and Sydney, with the round trips that were measured between these
  cloud regions. Nothing is broken. A quorum is four of the five, so each step of consensus waits for votes from other
  continents. Most purchases do not wait for the verdict, because the auditor approves them at its own risk. Sweep the rate to see where
  that ends: with a block size of 10, each user must wait for a verdict after about ten tokens. Bank, auditor, vendors and users have
  no region, so that both engines run the same network. To compare with --real, add --set phases.warmUp=10s --set phases.faults=40s,
  because processes are slow when they have just started.
network:
  validators: 5
  regions: [us-east-1, eu-west-1, ap-northeast-1, sa-east-1, ap-southeast-2]
  bandwidth: 100Mbit
load: { users: 8, rate: 20, blockSize: 10, probes: 0 }
phases: { warmUp: 1s, faults: 7s, settle: 2s }
expect:
  verdicts: { 11: 100 }
  delivered: 60
