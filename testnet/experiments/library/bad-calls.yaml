name: bad-calls
title: Calls between the parties are lost or slow
about: |
  Packets to and from bank, auditor and tills break their connections, and then arrive late. A caller cannot tell whether its request or the reply was lost,
  so it asks again. Nothing may be paid, delivered or issued twice, and every user must learn what became of each payment.
phases: { warmUp: 3s, faults: 9s, settle: 4s }
faults:
  - { for: 5s, lostCalls: { nodes: [bank, auditor, vendor-1, vendor-2], rate: 0.05 } }
  - { at: 5s, slowCalls: { nodes: [bank, auditor, vendor-1, vendor-2], by: 300ms } }
expect:
  verdicts: { 11: 20 }
