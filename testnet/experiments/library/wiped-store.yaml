name: wiped-store
title: A validator loses its disk, another one gets an old copy
about: |
  v3 comes back with nothing, v4 later with a copy of its store from before. Neither can know what it has signed since, and so neither may vote: they follow,
  suspended, until a view is final beyond those that the others report, and rejoin then (I7). A validator that voted at once could sign against itself.
network: { validators: 7, timeout: 800ms }
phases: { warmUp: 3s, faults: 11s, settle: 6s }
faults:
  - { at: 1s, wipe: { nodes: v3, rejoin: true } }
  - { at: 5s, oldSnapshot: { nodes: v4, rejoin: true } }
expect:
  verdicts: { 11: 20 }
