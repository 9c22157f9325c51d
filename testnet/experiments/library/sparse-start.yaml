name: sparse-start
title: Validators that never have more than a line of links
about: |
  From their start on, the validators can reach only their neighbours. Before one may sign, it must hear from a quorum what it has signed before, and those
  answers too come through others. All validators restart, and then a charter removes v4, so they must do so three times. Try "--set topology=star", and
  "--set topology=ring --set validators=7".
network: { topology: line }
phases: { warmUp: 1s, faults: 6s, settle: 2s }
faults:
  - { restart: { nodes: validators } }
  - { at: 4s, changeValidators: { remove: v4 } }
expect:
  verdicts: { 11: 20 }
