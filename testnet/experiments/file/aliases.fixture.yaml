# The experiments that shipped with the first release, one a line, without their titles and descriptions.
attack-51-users:
  {
    load: { users: 8, rate: 16, blockSize: 10, cheats: { doubleSpend: 0.35, altered: 0.2 } },
    phases: { warmUp: 2s, faults: 10s, settle: 4s },
    expect: { verdicts: { "10": 3, "11": 20 } },
  }
attack-51:
  {
    network: { validators: 4, delay: 20ms, jitter: 20ms, byzantine: { v3: twin, v4: twin } },
    phases: { warmUp: 1s, faults: 8s, settle: 5s },
    faults: [{ at: 0s, for: 8s, bridge: { via: [v3, v4], sides: [[v1], [v2]] } }],
    expect: { broken: [I1], mayBreak: [I2, I3, I4, I5, I6, I7, I8, I9, I11, L1] },
  }
attack-ddos:
  {
    load: { users: 6, rate: 12, blockSize: 12, cheats: { doubleSpend: 0.3 } },
    phases: { warmUp: 3s, faults: 10s, settle: 4s },
    faults:
      [
        { at: 0s, for: 8s, flood: { by: user, what: requests, perSecond: 400 } },
        { at: 2s, for: 6s, flood: { by: user, what: garbage, perSecond: 200 } },
      ],
    expect: { verdicts: { "11": 20 }, delivered: 20 },
  }
attack-eclipse:
  {
    network: { validators: 7, byzantine: { v6: withholder, v7: lying-peer } },
    phases: { warmUp: 2s, faults: 10s, settle: 6s },
    faults:
      [
        { at: 1s, for: 8s, cut: { from: v1, to: [v2, v3, v4, v5] } },
        { at: 1s, for: 8s, cut: { from: [v2, v3, v4, v5], to: v1 } },
      ],
    expect: { verdicts: { "11": 20 }, delivered: 15 },
  }
attack-sybil:
  {
    phases: { warmUp: 3s, faults: 9s, settle: 3s },
    faults:
      [
        { at: 0s, for: 4s, flood: { by: stranger, what: connections, perSecond: 100 } },
        { at: 4s, for: 4s, flood: { by: stranger, what: records, perSecond: 200 } },
        { at: 6s, for: 2s, flood: { by: stranger, what: garbage, perSecond: 200 } },
      ],
    expect: { verdicts: { "11": 40 }, delivered: 30 },
  }
bridge:
  {
    network: { validators: 7, timeout: 800ms },
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults: [{ at: 1s, for: 7s, bridge: { via: [v6, v7], sides: [[v1, v2, v3], [v4, v5]] } }],
    expect: { verdicts: { "11": 20 } },
  }
calm: { phases: { warmUp: 2s, faults: 8s, settle: 3s }, expect: { verdicts: { "11": 50 }, delivered: 40 } }
clock-skew:
  {
    phases: { warmUp: 2s, faults: 12s, settle: 5s },
    faults:
      [
        { at: 0s, for: 4s, clockSkew: { nodes: v2, by: +5s } },
        { at: 5s, for: 4s, clockSkew: { nodes: v3, by: -5s } },
        { at: 10s, clockJump: { nodes: v4, by: -2s } },
        { at: 0s, for: 10s, clockDrift: { nodes: v1, rate: 0.02 } },
      ],
    expect: { verdicts: { "11": 20 } },
  }
equivocators:
  {
    network:
      {
        validators: 10,
        timeout: 800ms,
        byzantine: { v3: equivocating-proposer, v6: equivocating-voter, v9: replayer },
      },
    phases: { warmUp: 2s, faults: 10s, settle: 6s },
    faults: [{ at: 2s, for: 3s, isolate: { nodes: v1 } }],
    expect: { verdicts: { "11": 15 } },
  }
flapping-link:
  {
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults:
      [
        { at: 1s, for: 8s, flap: { links: { between: [v1, v2] }, down: 700ms, up: 500ms } },
        { at: 1s, for: 8s, flap: { links: { between: [v3, v4] }, down: 300ms, up: 900ms } },
        { at: 2s, every: 2s, reset: { links: { of: v3 } } },
      ],
    expect: { verdicts: { "11": 25 }, delivered: 15 },
  }
flipped-bits:
  {
    phases: { warmUp: 3s, faults: 8s, settle: 4s },
    faults: [{ at: 1s, flipBit: { nodes: v2, file: any } }],
    expect: { verdicts: { "11": 20 } },
  }
flood-by-client:
  {
    network: { auditors: 2 },
    phases: { warmUp: 3s, faults: 10s, settle: 4s },
    faults:
      [
        { at: 0s, for: 8s, flood: { by: auditor, what: records, perSecond: 300 } },
        { at: 2s, for: 5s, flood: { by: auditor, what: requests, perSecond: 300 } },
      ],
    expect: { verdicts: { "11": 20 } },
  }
follow-the-leader:
  {
    phases: { warmUp: 2s, faults: 8s, settle: 6s },
    faults: [{ at: 1s, for: 6s, followLeader: { every: 500ms } }],
    expect: { verdicts: { "11": 15 } },
  }
full-disk:
  {
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults: [{ at: 1s, for: 3s, diskFull: { nodes: v2 } }, { at: 6s, for: 2s, ioError: { nodes: v3 } }],
    expect: { verdicts: { "11": 20 } },
  }
full-restart:
  {
    phases: { warmUp: 2s, faults: 10s, settle: 6s },
    faults: [{ at: 3s, for: 2s, kill: { nodes: all } }],
    expect: { verdicts: { "11": 20 } },
  }
half-open-link:
  {
    phases: { warmUp: 2s, faults: 10s, settle: 6s },
    faults: [{ at: 1s, for: 7s, halfOpen: { links: { of: v2 } } }],
    expect: { verdicts: { "11": 25 }, delivered: 15 },
  }
kill-at-boundary:
  {
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults:
      [
        { at: 500ms, every: 2s, killAtBoundary: { nodes: leader } },
        { at: 1s, every: 2500ms, killAtBoundary: { nodes: v3 } },
      ],
    expect: { verdicts: { "11": 15 } },
  }
leader-crash:
  {
    phases: { warmUp: 2s, faults: 12s, settle: 5s },
    faults: [{ at: 1s, for: 2s, every: 4s, kill: { nodes: leader } }],
    expect: { verdicts: { "11": 30 }, delivered: 20 },
  }
long-pause:
  {
    phases: { warmUp: 2s, faults: 11s, settle: 5s },
    faults: [{ at: 1s, for: 4s, pause: { nodes: leader } }, { at: 6s, for: 3s, pause: { nodes: auditor } }],
    expect: { verdicts: { "11": 20 } },
  }
lossy-network:
  {
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults:
      [
        { at: 0s, for: 9s, loss: { links: all, rate: 0.1 } },
        { at: 0s, for: 9s, duplicate: { links: all, rate: 0.1 } },
        { at: 0s, for: 9s, reorder: { links: all, rate: 0.2 } },
      ],
    expect: { verdicts: { "11": 15 } },
  }
lying-catch-up-peer:
  {
    network: { byzantine: { v4: lying-peer } },
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults: [{ at: 1s, for: 4s, kill: { nodes: v1 } }, { at: 7s, for: 2s, kill: { nodes: v2 } }],
    expect: { verdicts: { "11": 10 } },
  }
majority-partition:
  {
    phases: { warmUp: 2s, faults: 9s, settle: 6s },
    faults: [{ at: 1s, for: 7s, partition: { groups: [[v1, v2], [v3, v4]] } }],
    expect: { stalls: true, verdicts: { "11": 15 } },
  }
minority-partition:
  {
    network: { validators: 7, timeout: 800ms },
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults: [{ at: 1s, for: 7s, partition: { groups: [[v1, v2, v3, v4, v5], [v6, v7]] } }],
    expect: { verdicts: { "11": 25 }, delivered: 15 },
  }
one-way-cut:
  {
    phases: { warmUp: 2s, faults: 9s, settle: 5s },
    faults: [{ at: 1s, for: 6s, cut: { from: v1, to: [v2, v3] } }],
    expect: { verdicts: { "11": 20 } },
  }
power-loss-of-all:
  {
    phases: { warmUp: 2s, faults: 9s, settle: 6s },
    faults:
      [{ at: 2s, for: 1s, powerLoss: { nodes: validators } }, { at: 6s, for: 1s, powerLoss: { nodes: validators } }],
    expect: { verdicts: { "11": 15 } },
  }
resilience-1-double-spending:
  {
    load: { cheats: { doubleSpend: 0.2 } },
    phases: { warmUp: 3s, faults: 10s, settle: 5s },
    faults:
      [
        { at: 1s, for: 1500ms, kill: { nodes: v1 } },
        { at: 4s, for: 1500ms, kill: { nodes: v2 } },
        { at: 7s, for: 1500ms, kill: { nodes: v3 } },
      ],
    expect: { verdicts: { "10": 2, "11": 20 } },
  }
resilience-2-double-selling:
  {
    load: { cheats: { doubleSelling: 0.25 } },
    phases: { warmUp: 3s, faults: 9s, settle: 5s },
    faults: [{ at: 3s, for: 1500ms, kill: { nodes: auditor } }],
    expect: { verdicts: { "11": 30 }, delivered: 20 },
  }
resilience-3-forging:
  {
    network: { byzantine: { v4: invalid-proposer } },
    load: { cheats: { altered: 0.1, forged: 0.1 } },
    phases: { warmUp: 2s, faults: 10s, settle: 4s },
    expect: { verdicts: { "11": 20, "01": 1 } },
  }
resilience-4-traceability:
  {
    load: { cheats: { doubleSpend: 0.05, altered: 0.05 } },
    phases: { warmUp: 2s, faults: 13s, settle: 6s },
    faults:
      [
        { at: 1s, restart: { nodes: validators, rolling: true } },
        { at: 5s, for: 1s, kill: { nodes: bank } },
        { at: 7s, for: 1s, kill: { nodes: auditor } },
        { at: 10s, for: 1s, kill: { nodes: validators } },
      ],
    expect: { verdicts: { "11": 20 } },
  }
resilience-5-trust:
  {
    network: { auditors: 2 },
    load: { users: 6, rate: 12, blockSize: 12, cheats: { doubleSpend: 0.25 } },
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults: [{ at: 4s, for: 2s, kill: { nodes: auditor-2 } }],
    expect: { verdicts: { "10": 2, "11": 15 } },
  }
resilience-6-overhead:
  {
    load: { users: 6, rate: 40, tokens: 5, blockSize: 100 },
    phases: { warmUp: 3s, faults: 9s, settle: 4s },
    faults: [{ at: 1s, for: 7s, delay: { links: all, by: 50ms, jitter: 20ms } }],
    expect: { verdicts: { "11": 200 }, delivered: 150 },
  }
revoked-auditor:
  {
    network: { auditors: 2 },
    phases: { warmUp: 3s, faults: 9s, settle: 4s },
    faults: [{ at: 4s, revoke: { member: auditor-2 } }],
    expect: { verdicts: { "11": 20 } },
  }
rolling-restart:
  {
    phases: { warmUp: 2s, faults: 12s, settle: 5s },
    faults: [{ at: 1s, restart: { nodes: validators, rolling: true } }],
    expect: { verdicts: { "11": 30 }, delivered: 20 },
  }
scarce-machine:
  {
    phases: { warmUp: 2s, faults: 12s, settle: 5s },
    faults:
      [
        { at: 0s, for: 3s, slowCpu: { nodes: v1, share: 0.2 } },
        { at: 4s, for: 3s, littleHeap: { nodes: v2, megabytes: 96 } },
        { at: 8s, for: 3s, noDescriptors: { nodes: v3, limit: 64 } },
      ],
    expect: { verdicts: { "11": 20 } },
  }
session-bad-lock:
  {
    load: { rate: 4, sessions: { count: 3, each: 2, client: bad-lock } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect: { sessions: { refused: { bad_lock: 3, blocked: 3 }, served: 27, reputation: 50 } },
  }
session-crashes:
  {
    load: { rate: 4, sessions: { count: 3, each: 2, payments: 60, lasts: 40s } },
    phases: { warmUp: 1s, faults: 20s, settle: 5s },
    faults:
      [
        { at: 1s, for: 500ms, every: 6s, kill: { nodes: till } },
        { at: 4s, for: 300ms, every: 6s, kill: { nodes: [client-1, client-2] } },
        { at: 6s, for: 500ms, every: 7s, kill: { nodes: bank } },
      ],
    expect: { sessions: { served: 120, reputation: 100 } },
  }
session-lying-vendor:
  {
    load: { rate: 4, sessions: { count: 3, vendor: claims-too-much } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect: { sessions: { settled: { client: 3 }, refused: { bad_proof: 3 }, served: 30 } },
  }
session-old-close:
  {
    load: { rate: 4, sessions: { count: 3, each: 3, client: closes-old } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect: { sessions: { settled: { vendor: 6 }, contested: 6, refused: { blocked: 3 }, reputation: 40 } },
  }
session-replayed:
  {
    load: { rate: 4, sessions: { count: 3, each: 2, client: replays-session } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect:
      {
        sessions:
          { settled: { joint: 6 }, refused: { wrong_session: 3, bad_signature: 3 }, served: 120, reputation: 100 },
      },
  }
session-stolen-word:
  {
    load: { rate: 4, sessions: { count: 3, vendor: steals-word } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect: { sessions: { settled: { joint: 3 }, refused: { bad_signature: 3, bad_proof: 2 }, served: 60 } },
  }
session-two-payments:
  {
    load: { rate: 4, sessions: { count: 3, each: 2, client: two-payments } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect: { sessions: { refused: { conflict: 3, blocked: 3 }, served: 27, reputation: 50 } },
  }
session-vanishing-client:
  {
    load: { rate: 4, sessions: { count: 3, client: vanishes } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect: { sessions: { settled: { vendor: 3 }, served: 30, reputation: 100 } },
  }
session-vanishing-vendor:
  {
    load: { rate: 4, sessions: { count: 3, vendor: vanishes } },
    phases: { warmUp: 1s, faults: 8s, settle: 4s },
    expect: { sessions: { settled: { client: 3 }, served: 30 } },
  }
slow-link:
  {
    phases: { warmUp: 3s, faults: 10s, settle: 4s },
    faults:
      [
        { at: 0s, for: 9s, delay: { links: all, by: 80ms, jitter: 20ms } },
        { at: 0s, for: 9s, throttle: { links: { of: v2 }, kilobytesPerSecond: 64 } },
      ],
    expect: { verdicts: { "11": 30 }, delivered: 20 },
  }
torn-tail:
  {
    phases: { warmUp: 2s, faults: 9s, settle: 5s },
    faults: [{ at: 2s, tornTail: { nodes: v1 } }, { at: 5s, tornTail: { nodes: v2 } }],
    expect: { verdicts: { "11": 20 } },
  }
two-vendors:
  {
    network: { auditors: 2 },
    load: { vendors: 2, cheats: { twoVendors: 0.25 } },
    phases: { warmUp: 2s, faults: 10s, settle: 5s },
    faults: [{ at: 3s, for: 3s, partition: { groups: [[v1, v2], [v3, v4]] } }],
    expect: { verdicts: { "10": 1, "11": 15 } },
  }
wiped-store:
  {
    network: { validators: 7, timeout: 800ms },
    phases: { warmUp: 3s, faults: 11s, settle: 6s },
    faults: [{ at: 1s, wipe: { nodes: v3, rejoin: true } }, { at: 5s, oldSnapshot: { nodes: v4, rejoin: true } }],
    expect: { verdicts: { "11": 20 } },
  }
