name: attack-ddos
title: "DDoS: users flood the services while many payments are bad"
about: |
  Section 6.1, second attack. A user with a certificate sends signed requests, and a stranger unsigned ones, while a third of the payments are double spends. Users never
  reach the ledger: the services bound what one certificate may ask for, and honest payments go on. Memory, descriptors and queues stay bounded
  (I12); compare rate and latency before and during the flood.
load:
  users: 6
  rate: 12
  blockSize: 12
  cheats: { doubleSpend: 0.3 }
phases: { warmUp: 3s, faults: 10s, settle: 4s }
faults:
  - { at: 0s, for: 8s, flood: { by: user, what: requests, perSecond: 200 } }
  - { at: 2s, for: 6s, flood: { by: stranger, what: requests, perSecond: 400 } }
expect:
  verdicts: { 11: 20 }
  delivered: 20
