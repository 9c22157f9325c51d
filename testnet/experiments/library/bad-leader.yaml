name: bad-leader
title: One of seven validators votes, but never proposes
about: |
  v7 is heard in every view, so it is not silent, and each of its turns would cost a timeout. The others penalise it instead:
  they skip its next 4 turns, then 16, then 64. The mean latency of verdicts shows what its remaining turns cost, and the
  median does not. Only the validators run. Try late-proposer and framer in its place.
network:
  scope: consensus
  validators: 7
  delay: 25ms
  byzantine: { v7: non-proposer }
load: { rate: 5 }
phases: { warmUp: 1s, faults: 20s, settle: 3s }
expect:
  stalls: false
