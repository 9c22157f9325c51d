// Sizes, counts and times of the network. Local settings on which nodes may differ; proto/limits.ts limits what a
// message may hold.

import { limits } from '../../../proto/limits.ts'

const KiB = 1024
const MiB = 1024 * KiB

export const networkLimits = {
  /** Time between two searches of a full host for clients that are no longer admitted. */
  placesSweepMs: 1_000,
  /** Inbound connections whose peer is not identified yet; also fewer with few descriptors. */
  pendingConnections: 256,
  /** New inbound connections per second from one address; a whole local network shares one. */
  connectionsPerSecond: 2_048,
  /** Dials in progress at once. */
  parallelDials: 256,
  /** Time to dial one address, handshake included. */
  dialTimeoutMs: 10_000,
  /** Time for an inbound connection's handshake. */
  upgradeTimeoutMs: 10_000,
  /** Time to negotiate the protocol of one stream. */
  negotiationTimeoutMs: 10_000,
  /** Messages of a peer in one negotiation: a greeting, and a few proposals. */
  negotiationMessages: 4,
  /** Bytes that a peer may send before its connection is secured and admitted. A handshake and the first proposals take 600. */
  handshakeBytes: 2 * KiB,
  /** Bytes that may follow a negotiation on a stream that the peer has opened. An honest one sends nothing before it has the answer. */
  negotiationStreamBytes: 64 * KiB,
  /** Bytes that reads from a socket have on average at least, half of the shortest packet; and how many may be lacking. */
  readBytesLeast: 16,
  readBytesShort: 4 * KiB,
  /** Time for a graceful close, after which the connection is cut. */
  closeTimeoutMs: 500,
  /**
   * Silence on a socket after which it counts as dead. TCP doubles its pauses, so it may notice half of this late that a
   * line is back, while a channel's dispute window runs.
   */
  socketSilenceMs: 25_000,
  /** Time between two pings. */
  pingIntervalMs: 10_000,
  /** Streams that a peer may hold open on one connection. */
  streamsPerConnection: 64,
  /** Bytes that a peer may send on one stream while we do not read. */
  streamWindowBytes: 2 * MiB,
  /** Unread bytes at which a stream is reset. Above the window, so only a peer that ignores the window reaches it. */
  streamReadBytes: 4 * MiB,
  /** Frames that wait in a stream before they are joined. */
  waitingFrames: 1_024,
  /** Encrypted packets, of 64 KiB at most, in which one frame of the muxer may come: twice a whole window. */
  packetsPerFrame: 64,
  /** Bytes that all peers but validators together may have in frames that have not ended. */
  unfinishedBytes: 64 * MiB,
  /** Frames that the muxer may queue while the peer reads nothing. Streams wait then, so these are its own replies. */
  unsentFrames: 4_096,
  /** And bytes: a peer can widen the windows of streams without reading. */
  unsentBytes: 32 * MiB,
  /** The part of the time that a peer may take with one protocol, and how long it may take without a pause. */
  peerTimeShare: 1 / 4,
  peerBurstMs: 50,
  /** How long a peer would have to wait before it is cut off, where it cannot be made to wait. */
  peerDebtMs: 500,

  /** Dials that one redialer makes at once, and how long a slow one may keep others waiting. */
  redialParallel: 8,
  redialSlowMs: 1_000,
  /** First pause between two dials of a peer. */
  redialFirstMs: 50,
  /** Longest pause between two dials of a peer. */
  redialCapMs: 1_000,
  /**
   * Head start of the peer with the smaller id, when it is added and after a disconnect, so that two peers rarely
   * dial each other at once.
   */
  redialPoliteMs: 100,
  /** A connection that was shorter than this does not reset the back-off. */
  redialStableMs: 1_000,
  /** First and longest pause between two attempts to open a long-lived stream on an existing connection. */
  reopenFirstMs: 20,
  reopenCapMs: 1_000,

  /** Bytes passed to a stream in one write. */
  writeBytes: 256 * KiB,
  /** Bytes and frames that may wait for one peer on a direct stream; above that, the link is cut. */
  linkQueueBytes: 16 * MiB,
  linkQueueFrames: 65_536,

  /** Bytes of a request. */
  requestBytes: 64 * KiB,
  /** Requests of one peer, and of all peers, that are being answered. */
  requestsPerPeer: 4,
  requestsTotal: 32,
  /** The most that one step of an answer counts against the peer's time. */
  requestChargeMs: 250,
  /** Own requests to one peer that wait for an answer. */
  requestsOutgoing: 256,

  /** Bytes of one frame in a client session: a record and its envelope. */
  sessionFrameBytes: limits.recordBytes + 64 * KiB,
  /** Bytes and frames that may wait for one client; above that, the session is closed. */
  sessionQueueBytes: 16 * MiB,
  sessionQueueFrames: 65_536,
  /** Frames of one session whose handlers have not finished; above that, reading pauses. */
  sessionInFlight: 8,
  /** The same for a validator's clients, which send records by the hundred, and the bytes of those frames. */
  clientInFlight: 128,
  clientInFlightBytes: 2 * MiB,
  /** Bytes that may wait for a client while more of its requests are read. */
  sessionUnreadBytes: 1 * MiB,
  /** Follow requests in one session, and requests that wait for a record's decision. */
  sessionFollows: 16,
  sessionWaits: 16_384,
  /** Those of them that wait for the same record. All are answered at once, in the time of consensus. */
  recordWaits: 4,
  /** The part of the time that one client's requests may take, and how long they may take without a pause. */
  clientTimeShare: 1 / 2,
  clientBurstMs: 100,
  /** Sessions of one client, and from how many in all each gets only one. The host limits the number of clients. */
  sessionsPerPeer: 4,
  sessionsCrowded: 1_024,

  /** Bytes of one gossip message, and of the frame around it. */
  gossipMessageBytes: Math.ceil(1.2 * MiB),
  gossipFrameBytes: Math.ceil(1.2 * MiB) + 64 * KiB,
  /** Bytes queued for half of the peers at which own messages are skipped, and for one at which its stream is cut. */
  gossipSkipBytes: 8 * MiB,
  gossipCutBytes: 32 * MiB,
  /** Bytes and messages being validated; above that, messages are ignored. */
  gossipValidatingBytes: 32 * MiB,
  gossipValidatingMessages: 4_096,
  /** How long a message is known as a repeat. A later repeat costs a look at the pending records. */
  gossipSeenMs: 10_000,
  /** Time between two attempts to restore a lost gossip stream. */
  gossipRestoreMs: 3_000,

  /** Points at which a peer is disconnected, the time in which points halve, and how long the peer is refused. */
  penaltyThreshold: 100,
  penaltyHalfLifeMs: 60_000,
  penaltyCooldownMs: 10_000,
  /**
   * Points for a bad frame, for a stream that ended inside a frame, and for a stream on a protocol that the peer may
   * not use.
   */
  penaltyMalformed: 25,
  penaltyTruncated: 10,
  penaltyWrongRole: 25,
  /** Points for a request that no honest client makes; it is answered with an error. */
  penaltyBadRequest: 5,
  /** Peers whose points are remembered. */
  penaltyPeers: 4_096,
} as const
