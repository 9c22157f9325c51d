name: attack-sybil
title: "Sybil: strangers under made-up identities connect to every validator"
about: |
  Section 6.1, third attack. Somebody opens many connections, then makes up identities that nobody certified, each with a record of its own. The
  ledger admits keys of its genesis and those that the authority admits later, so any number of identities is as good as none: no record of
  theirs is in a final block (I8), and the load hardly notices.
phases: { warmUp: 3s, faults: 9s, settle: 3s }
faults:
  - { at: 0s, for: 4s, flood: { by: stranger, what: connections, perSecond: 100 } }
  - { at: 4s, for: 4s, flood: { by: stranger, what: identities, perSecond: 4 } }
expect:
  verdicts: { 11: 40 }
  delivered: 30
