name: divided-load
title: Four tills and four auditors divide the purchases
about: |
  Every process has a simulated processor of its own, and 2,000 purchases a second are due. Four tills and four auditors deliver them all, and
  the report's table of insurance shows that each auditor took a quarter. With --set network.auditors=1 --set load.vendors=1, one till and one
  auditor fall behind, and buyers wait for more than a second. The costs of the processors are a model, so read the ratio and not the rate.
network: { validators: 1, auditors: 4, processors: 16 }
load: { users: 80, vendors: 4, rate: 2000, tokens: 1, probes: 0 }
phases: { warmUp: 0s, faults: 2s, settle: 2s }
expect:
  delivered: 7500
