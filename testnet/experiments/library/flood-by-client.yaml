name: flood-by-client
title: An admitted client floods the validators
about: |
  An auditor with a good certificate sends records as fast as it can, and garbage besides. Each client has a share of the pool and of a proposal, so that the
  bank and the load's own auditor still get their records in; memory, descriptors and queues of the validators stay bounded (I12).
network: { auditors: 2 }
phases: { warmUp: 3s, faults: 10s, settle: 4s }
faults:
  - { at: 0s, for: 8s, flood: { by: auditor, what: records, perSecond: 300 } }
  - { at: 2s, for: 5s, flood: { by: auditor, what: garbage, perSecond: 300 } }
expect:
  verdicts: { 11: 20 }
