name: channel-stretched-turns
title: "Channels: a client that keeps a busy till from contesting its close"
about: |
  A few honest clients keep the till busy with BLS locks. Another one sends 64 payments at once, each followed by a close that is none, so that the till
  needs a round of everybody else's work for each. After three units it closes alone at 0. The till must not wait for the end of that turn: it claims
  within the window what it holds, and loses nothing.
network: { processors: 16 }
load:
  rate: 1
  channels:
    {
      count: 1,
      crowd: 6,
      client: stretches-turns,
      suite: xor,
      rate: 100,
      payments: 64,
      ahead: 64,
      window: 15s,
      lasts: 50s,
    }
phases: { warmUp: 1s, faults: 8s, settle: 4s }
expect:
  channels: { contested: 1 }
