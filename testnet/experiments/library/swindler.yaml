name: swindler
title: A vendor signs a refusal and takes the money all the same
about: |
  A third of the purchases go to a vendor that refuses them and presents them to the auditor anyway, at once or around their deadline. A wallet that believed
  the refusal would spend the tokens again, and its user would be charged. It waits for the auditor instead: either the tokens are free again, or it keeps
  the approval and the refusal as its claim. So no token is a duplicate, although the auditor crashes in the middle.
load: { swindles: 0.3, deadline: 2s, probes: 0 }
phases: { warmUp: 2s, faults: 6s, settle: 4s }
faults:
  - { at: 2s, for: 1500ms, kill: { nodes: auditor } }
expect:
  verdicts: { 11: 30 }
  delivered: 20
