name: takeovers
title: Standbys take over from the bank and the auditor
about: |
  Bank and auditor keep their stores in PostgreSQL. While users pay, the bank is killed and a standby serves in its place. Later the auditor is paused, so that
  it still believes itself the owner when it continues, and finds that it is fenced. Each time the first machine then takes its store back. No payment is
  settled twice, and all books agree to the unit.
phases: { warmUp: 2s, faults: 24s, settle: 4s }
faults:
  - { for: 11s, takeover: { nodes: bank } }
  - { at: 12s, for: 12s, takeover: { nodes: auditor, by: pause } }
expect:
  delivered: 50
  verdicts: { 11: 50 }
