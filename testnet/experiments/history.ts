// The history of a run, as observed from outside: what nodes made final and answered, what clients submitted and
// received, and when faults began and ended. Checkers and reports use nothing else. Both engines record it, and its
// file has one event on each line.

import type { SkipReason } from '../../consensus/types.ts'
import type { ChannelState, SettledBy, Use, Verdict } from '../../proto/verdict.ts'
import type { ClientBehaviour, VendorBehaviour } from '../load/dishonest/index.ts'
import type { Graph } from '../network/fault-proxy/topology.ts'
import type { InvariantId } from './file/invariants.ts'
import type { ActionName } from './file/manifest.ts'

/** The count of all tokens at the end of a run, from the wallets and the books of banks, auditors and vendors. */
export interface MoneySeen {
  /** Tokens by what became of them; `issued` is the sum of the others if nothing was lost. */
  readonly issued: number
  readonly held: number
  readonly queued: number
  readonly consumedUnredeemed: number
  readonly redeemed: number
  readonly takenBack: number
  readonly expiredUnspent: number
  /** Further accounts that have to balance, each named, with both sides in minor units as decimal strings. */
  readonly books: readonly AccountSeen[]
}

interface AccountSeen {
  readonly name: string
  readonly left: string
  readonly right: string
  /** The first row that differs, also where the sums are equal. */
  readonly fault?: string | undefined
}

/** The figures of a decided token block that affect the user's trust. Counts are in tokens. */
export interface BlockSeen {
  readonly tokens: number
  /** Tokens of the payment that waited for the verdict; 0 if none did. */
  readonly pending: number
  /** Value of the largest token that was delivered before the verdict, in minor units. */
  readonly largest?: string
  /** Tokens with verdict 01. */
  readonly altered: number
  readonly gammaBefore: number
  readonly gammaAfter: number
  /** W0, in an auditor's first block for a user. */
  readonly w0: number | undefined
}

/** What a channel record asked for. */
interface ChannelStep {
  readonly channel: string
  readonly form: 'open' | 'joint' | 'vendor' | 'client' | 'settle'
  /** Of an opening. */
  readonly windowMs?: number
}

/** A token that a client tried to spend, and its verdict. */
export interface TokenSpent {
  /** BANK-PUBLICATION-INDEX. */
  readonly serial: string
  /** Identifies the payment. Two spends of a token with the same payload are one spend, repeated. */
  readonly payload: string
  /** Undefined where no answer came. */
  readonly verdict: Verdict | undefined
  /** For verdict 11: what happened to the token. If absent, it was consumed. */
  readonly use?: Use | undefined
  /** For verdict 10: the record that consumed the token. */
  readonly firstUse?: string | undefined
  /** Why it got its verdict. */
  readonly reason?: string | undefined
}

/** `ok`: decided. `refused`: certainly without effect. `unknown`: no answer came; it may have happened, may happen yet, or never. */
export type CallResult = 'ok' | 'refused' | 'unknown'

/** What all validators sent to each other, by kind of message. A message counts once for each receiver. */
export type Traffic = Readonly<Record<string, { readonly messages: number; readonly bytes: number }>>

export type Seen =
  /** A phase of the run begins. `healed` is the end of all faults. */
  | { readonly type: 'phase'; readonly phase: 'warmUp' | 'faults' | 'healed' | 'settled' | 'ends' }
  /** A fault began or ended. If the engine cannot inject it, or it finds no link to act on, `edge` is `skipped` and `text` gives the reason. */
  | {
      readonly type: 'fault'
      readonly fault: number
      readonly action: ActionName
      readonly edge: 'begins' | 'ends' | 'skipped'
      readonly nodes: readonly string[]
      readonly text: string
      /** When a `topology` begins: the links that remain. */
      readonly graph?: Graph
    }
  /**
   * A node made a block final. Recorded once for each node and height, and again only if the node later shows a
   * different block.
   */
  | {
      readonly type: 'final'
      readonly node: string
      readonly height: number
      readonly view: number
      readonly digest: string
      readonly parent: string
      readonly stateRoot: string
      readonly verdictRoot: string
      /** Of the ledger block, in milliseconds since 1970. */
      readonly time: number
      /** Each batch is followed by the token blocks that it has answered. */
      readonly records: readonly string[]
      readonly verdicts: Readonly<Record<Verdict, number>>
    }
  /** A record in a final block, with its signer. `role` is `none` if the signer was not a member at that height. */
  | {
      readonly type: 'record'
      readonly digest: string
      readonly kind: string
      readonly signer: string
      readonly role: string
      readonly number: number
      readonly height: number
      readonly refusal: string | undefined
      /** Its tokens by verdict. */
      readonly verdicts?: Readonly<Record<Verdict, number>>
      /** Serials that the record consumed, as a node's own ledger has it. */
      readonly consumed?: readonly string[] | undefined
      /**
       * Serials judged duplicates, although the record that the verdict names as their first use had not consumed them.
       */
      readonly unfounded?: readonly string[] | undefined
      readonly channel?: ChannelStep | undefined
      /** Of a publication with tokens: the ledger refuses its tokens after this, in milliseconds since 1970. */
      readonly expiry?: number | undefined
      /** Of a token block, also a refused one: the user's key in hex. Blocks are numbered for each user. */
      readonly user?: string | undefined
      /** Of a token block that was not refused: how much of it waited for the verdict, and what the user is charged for. */
      readonly block?: BlockSeen | undefined
    }
  /** Who validates after this height. Only a run with a change of validators has these, from epoch 0 on. */
  | {
      readonly type: 'epoch'
      readonly epoch: number
      readonly height: number
      readonly validators: readonly string[]
    }
  /** At the end of all faults: the `messages` and `bytes` between validators since the first payment, by kind of message. */
  | { readonly type: 'traffic'; readonly sent: Traffic }
  /**
   * A validator signed a vote or a proposal. Consensus alone records every one, also those of adversaries, once: when its
   * signer first tries to send it. Other runs record only the Notarize and Nullify votes that another validator shows
   * in a sample of its `/status`.
   */
  | {
      readonly type: 'signed'
      readonly node: string
      readonly view: number
      readonly kind: 'proposal' | 'notarize' | 'nullify' | 'finalize'
      /** Of the block; empty for a Nullify. */
      readonly digest: string
      /** The result of executing the block; empty for a Nullify or a proposal. */
      readonly outcome: string
    }
  /** In consensus alone: the first step of a variant that the proof's model forbids, and the rule. That fails no run. */
  | { readonly type: 'leftProof'; readonly node: string; readonly text: string }
  /** The first honest validator that gave up on a view at once, because of its leader. The view may succeed all the same. */
  | {
      readonly type: 'skipped'
      readonly node: string
      readonly view: number
      readonly leader: string
      readonly reason: SkipReason
    }
  /** How long a view may take at a node from now on, in milliseconds; before the first of these it is what genesis says. */
  | { readonly type: 'timeout'; readonly node: string; readonly timeoutMs: number }
  /**
   * A stopped validator got an empty store or an old copy. Its votes up to `keptView` may be in the new store, and those up to `lastView` in the
   * one that it lost. If it `isMarked`, `node rejoin` has suspended it before its next start.
   */
  | {
      readonly type: 'replaced'
      readonly node: string
      readonly keptView: number
      readonly lastView: number
      readonly isMarked?: boolean
    }
  /** The node `by` holds evidence that this validator signed two conflicting messages. */
  | { readonly type: 'accused'; readonly node: string; readonly by: string }
  /** The state of a process changed. */
  | {
      readonly type: 'life'
      readonly node: string
      readonly state: 'starts' | 'ready' | 'ends' | 'paused' | 'resumed' | 'suspended' | 'votes' | 'refuses'
      /** Stable code if it refuses to run or to vote. */
      readonly code: string | undefined
    }
  /** What a validator says of itself, with its memory, its open files and the records in its mempool. */
  | {
      readonly type: 'sample'
      readonly node: string
      readonly height: number
      readonly view: number
      readonly state: string
      readonly rssBytes: number | undefined
      readonly descriptors: number | undefined
      readonly pending: number | undefined
    }
  /**
   * A client submits a record that spends tokens. A repeat has the same bytes. The clients `probe-1` and `probe-2`
   * submit only to observe the ledger's answers.
   */
  | {
      readonly type: 'invoke'
      readonly call: number
      readonly client: string
      readonly record: string
      readonly tokens: readonly TokenSpent[]
    }
  /** The `invoke` with the same `call` has ended. It is `ok` if decided, `refused` if it had no effect, or else `unknown`. */
  | {
      readonly type: 'return'
      readonly call: number
      readonly result: CallResult
      readonly code: string | undefined
      readonly height: number | undefined
      readonly tokens: readonly TokenSpent[]
    }
  /** The final outcome of a scheduled purchase. */
  | {
      readonly type: 'payment'
      readonly user: string
      readonly vendor: string
      /** Undefined if nothing was signed. */
      readonly payment: string | undefined
      readonly tokens: number
      /** What was done: `honest`, `double-spend`, `altered`, `forged` or `replay`. */
      readonly behaviour: string
      readonly outcome: 'delivered' | 'declined' | 'unknown' | 'unsent'
      /** Why it was declined or not sent. */
      readonly reason: string | undefined
      /** The auditor held it back until the ledger had decided on its block. */
      readonly waited: boolean
      /** From the user's call to the final answer. */
      readonly latencyMs: number
      /** From the purchase's scheduled time to the user's call. Older histories lack this field. */
      readonly lateMs?: number
    }
  /** An auditor's token block was decided, `latencyMs` after its submission. */
  | { readonly type: 'verdict'; readonly auditor: string; readonly record: string; readonly latencyMs: number }
  /** Damaged bytes or a false answer were detected. With `served`, they went undetected and a node served them. */
  | {
      readonly type: 'damage'
      readonly node: string
      readonly file: string
      readonly found: 'at start' | 'on read' | 'by check' | 'harmless' | 'served'
      readonly text: string
    }
  /** At the end: what a node's own store holds, read from it after everything stopped. */
  | {
      readonly type: 'store'
      readonly node: string
      readonly height: number
      readonly stateRoot: string
      /** Digest of everything that equal nodes must have equal: chain, answers, state. */
      readonly content: string
      /** Digest of what pruning leaves of that: blocks, their roots, and each record's leaf. */
      readonly chain?: string
      /** How many records it has pruned; undefined for an archive. */
      readonly pruned?: number | undefined
      readonly check: 'sound' | 'damaged' | 'unread'
      /** It holds an operator's permission to rejoin, and has not used it yet. */
      readonly mayRejoin?: boolean
    }
  /** At the end: what a node answers for a record that some client had a certified answer to. */
  | {
      readonly type: 'read'
      readonly node: string
      readonly record: string
      /** Digest over verdict and transaction verdicts; undefined if the node does not have it. */
      readonly answer: string | undefined
      /** It says that it has pruned the record, and gives no answer. */
      readonly isPruned?: true
    }
  /** While the network was idle, a node went through `views` views in `ms` milliseconds, ending in `view`. */
  | {
      readonly type: 'rest'
      readonly node: string
      readonly view: number
      readonly views: number
      readonly ms: number
      readonly pending: number
    }
  /** A token block of a flood was submitted. */
  | { readonly type: 'flooded'; readonly record: string; readonly user: string; readonly number: number }
  /** What a client was given for a record, under a certificate that it verified. */
  | { readonly type: 'acknowledged'; readonly client: string; readonly record: string; readonly answer: string }
  /**
   * Before a crashed till, auditor or bank restarted, the run looked up `payments` payments in its store. `lacking`
   * lists what the party had confirmed to others but not stored.
   */
  | { readonly type: 'promised'; readonly node: string; readonly payments: number; readonly lacking: readonly string[] }
  /** At the end: what became of all tokens. */
  | { readonly type: 'money'; readonly money: MoneySeen }
  /**
   * A bank closed an expired publication and kept the remaining money. Auditors had `redemptionMs` after the expiry to
   * redeem spent tokens.
   */
  | {
      readonly type: 'kept'
      readonly bank: string
      readonly publication: number
      readonly time: number
      readonly redemptionMs: number
    }
  /** A user who made purchases, with its key in hex. Honest users run real wallets. */
  | { readonly type: 'user'; readonly user: string; readonly key: string; readonly isHonest: boolean }
  /** An auditor noticed something about a payment that may prove misconduct, named by its kind. `faults` are the reasons of invalid tokens. */
  | {
      readonly type: 'finding'
      readonly auditor: string
      readonly kind: string
      readonly payment: string
      readonly faults?: readonly string[] | undefined
    }
  /** The authority has the ledger's answer to a revocation. */
  | { readonly type: 'revoked'; readonly party: string }
  /** A thief has signed this record with the key of a bank or an auditor. */
  | { readonly type: 'stolen'; readonly record: string }
  /**
   * The outcome for a thief's accomplice: its user's key, what its vendor was paid after the revocation in minor units,
   * and how many transfers were frozen.
   */
  | { readonly type: 'accomplice'; readonly user: string; readonly paid: string; readonly frozen: number }
  /**
   * A thief prepared `offered` payments with the same tokens. After the revocation, a till delivered for `delivered` of
   * them.
   */
  | { readonly type: 'bait'; readonly offered: number; readonly delivered: number }
  /**
   * How a theft at its bank changed the balance of an uninvolved party, in minor units, and the number of findings
   * against that party.
   */
  | {
      readonly type: 'bystander'
      readonly party: string
      readonly isThiefs: boolean
      readonly gain: string
      readonly findings: number
    }
  /**
   * A thief answered a request of the party `to`. `route` is its method and path, and `payments` are those that it
   * asked about.
   */
  | { readonly type: 'lie'; readonly to: string; readonly route: string; readonly payments: readonly string[] }
  /** An operator has paid for a payment that a lost store had approved under a retired key. Its tokens go into no block. */
  | { readonly type: 'doubted'; readonly payment: string }
  /** At the end: work that should have finished and did not. */
  | { readonly type: 'unfinished'; readonly what: string; readonly isShutdown?: true }
  /** The auditor's insurance book at the end, in minor units as decimal strings. */
  | {
      readonly type: 'insurance'
      readonly auditor: string
      readonly loss: string
      readonly withheld: string
      readonly deficit: string
    }
  /** A client and the till agreed on a channel. Money in minor units as decimal strings, here and below. */
  | {
      readonly type: 'channel'
      readonly channel: string
      readonly client: string
      readonly till: string
      readonly clientIs: ClientBehaviour
      readonly tillIs: VendorBehaviour
      /** Payments that the client makes before it has their units. */
      readonly ahead: number
      readonly unit: string
      readonly paymentsMax: number
      /** A `crowd` keeps the till busy, so the channel's time may run out before its last payment. */
      readonly isCrowded?: true
      /** The bank that holds its money, if the experiment names one. */
      readonly bank?: string
    }
  /** A channel's status, as certified by the ledger. */
  | {
      readonly type: 'channelStatus'
      readonly channel: string
      readonly state: ChannelState
      readonly by: SettledBy
      readonly index: number
      readonly paid: string
      readonly returned: string
      readonly contestedAt: number | undefined
    }
  /** `by` refused a request of a channel's party with this error code. */
  | {
      readonly type: 'denied'
      readonly channel: string
      readonly party: string
      readonly by: string
      readonly code: string
    }
  /** At the end: the last payment that the client made, the last unit that arrived there, and the last one that the till delivered. */
  | {
      readonly type: 'service'
      readonly channel: string
      readonly made: number
      readonly arrived: number
      readonly delivered: number
    }
  /**
   * At the end, from the bank's books: a channel's escrow, the parts paid to the vendor and returned to the client, and
   * the rest.
   */
  | {
      readonly type: 'escrow'
      readonly channel: string
      readonly escrowed: string
      readonly paid: string
      readonly returned: string
      readonly held: string
    }
  /** At the end, from the bank: the initial deposit, the balance and the reputation of a channel's party. */
  | {
      readonly type: 'account'
      readonly party: string
      readonly deposited: string
      readonly balance: string
      readonly reputation: number
    }
  /**
   * A failure that no checker can see from outside, such as a bug in a process's log or an exception in the consensus
   * core.
   */
  | {
      readonly type: 'bug'
      readonly node: string
      readonly text: string
      /** Set if the process only detected that this rule is broken, which some experiments expect. */
      readonly shows?: InvariantId
      /** With `shows`: the view in which the rule is broken, if that is known. */
      readonly view?: number | undefined
    }

/**
 * What was seen, and when: milliseconds since the run began (virtual ones in a simulation).
 * @example
 * const isOfV1 = (event: HistoryEvent) => event.type === 'final' && event.node === 'v1'
 */
export type HistoryEvent = { readonly at: number } & Seen

/**
 * A run to be checked. Checkers ignore what the nodes in `adversaries` report.
 * @example
 * const honest = (run: Run) => run.validators.filter(name => !run.adversaries.includes(name))
 */
export interface Run {
  readonly engine: 'simulated' | 'real'
  /** All that are validators or non-voting nodes at some time. */
  readonly validators: readonly string[]
  /** The validators that misbehave. What they report may be false. */
  readonly adversaries: readonly string[]
  /** Validators that were dead, damaged or removed for good when faults ended: they need not catch up. */
  readonly lost: readonly string[]
  /** The view timeout of genesis, in milliseconds. */
  readonly timeoutMs: number
  /** The longest pause between two dials, in milliseconds. */
  readonly redialCapMs: number
  /** The longest that a message takes between two validators on healthy links, in milliseconds. */
  readonly linkMs: number
  /** The links of `network.topology`. Undefined for a full mesh. */
  readonly graph?: Graph | undefined
  /** What a correct clock showed at time 0 of the history, in milliseconds since 1970. */
  readonly zeroTime?: number
  /** The events, in the order of time. */
  readonly history: readonly HistoryEvent[]
}

/** What a checker found. */
export interface Finding {
  readonly invariant: InvariantId
  /** The rule, for people. */
  readonly rule: string
  /** `idle`: nothing in the run put it to the test. */
  readonly verdict: 'holds' | 'broken' | 'idle'
  /** How many observations it looked at. */
  readonly checked: number
  /** The first few violations, or the evidence that the rule holds. */
  readonly evidence: readonly string[]
  /** Where a rule of consensus was first broken, as far as its checker knows. */
  readonly place?: Place
}

export interface Place {
  readonly nodes: readonly string[]
  readonly views: readonly number[]
}

/**
 * A check of your own. It returns its violations in words, or whether it holds. A check that throws fails.
 * @example
 * const quick: Check = ({ history }) =>
 *   history.flatMap(event => (event.type === 'verdict' && event.latencyMs > 500 ? `${event.record} was late` : []))
 */
export type Check = (run: Run) => boolean | readonly string[] | Promise<boolean | readonly string[]>

/** An independent checker of one rule: a pure function of the run's history. */
export type Checker = (run: Run) => Finding
