name: lossy-network
title: Packets are lost and sent again
about: |
  A tenth of the packets between the validators are lost. TCP sends each of them again after a while, and everything behind it waits, so that votes
  come late and in bursts. Doubled and overtaking messages, which TCP hides from the programs, are tried on consensus alone (mupib search).
phases: { warmUp: 2s, faults: 10s, settle: 5s }
faults:
  - { at: 0s, for: 9s, loss: { links: all, rate: 0.1 } }
expect:
  verdicts: { 11: 15 }
