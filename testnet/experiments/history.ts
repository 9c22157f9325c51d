// What was seen of a run, from outside: what nodes made final and answered, what clients asked for and were told, what was broken when. Checkers and
// reports look at this and at nothing else. Both engines write it; a file holds one event in each line.
import type { ChannelState, SettledBy, Use, Verdict } from '../../proto/verdict.ts'
import type { ClientBehaviour, VendorBehaviour } from '../load/dishonest/index.ts'
import type { ActionName, InvariantId } from './file/manifest.ts'

/** Money in tokens' worth, as the books of bank, auditors and vendors and the wallets have it when everything has settled. */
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
  readonly books: readonly {
    readonly name: string
    readonly left: string
    readonly right: string
    /** The first row that differs, also where the sums are equal. */
    readonly fault?: string | undefined
  }[]
}

/** A decided token block, as far as the auditor's trust goes. Numbers of tokens. */
export interface BlockSeen {
  readonly tokens: number
  /** Of the payment that waited for the verdict; 0 if none did. */
  readonly pending: number
  /** Value of the largest token that was delivered before the verdict, in minor units. */
  readonly largest?: string
  /** With verdict 01. */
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

/** A token that a client tried to spend, and what the ledger said of it. */
export interface TokenSpent {
  /** BANK-PUBLICATION-INDEX. */
  readonly serial: string
  /** Names the spending: two of the same token under one name are one and the same, repeated. */
  readonly payload: string
  /** Undefined where no answer came. */
  readonly verdict: Verdict | undefined
  /** Of an 11; left out, it is consumed. */
  readonly use?: Use | undefined
  /** Of a 10: the record that consumed it. */
  readonly firstUse?: string | undefined
  /** Why it got its verdict. */
  readonly reason?: string | undefined
}

/** `ok`: decided. `refused`: certainly without effect. `unknown`: no answer came; it may have happened, may happen yet, or never. */
export type CallResult = 'ok' | 'refused' | 'unknown'

export type Seen =
  | { readonly type: 'phase'; readonly phase: 'warmUp' | 'faults' | 'healed' | 'settled' | 'ends' }
  /** `lastsMs` if it is known before; a fault that this engine cannot give is `skipped`, with the reason in `text`. */
  | {
      readonly type: 'fault'
      readonly fault: number
      readonly action: ActionName
      readonly edge: 'begins' | 'ends' | 'skipped'
      readonly nodes: readonly string[]
      readonly text: string
    }
  /** A node made a block final (told of once for each node and height; again after a restart only if it differs). */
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
      readonly records: readonly string[]
      readonly verdicts: Readonly<Record<Verdict, number>>
    }
  /** A record in a final block: whose, and whether its signer was entitled at that height, by membership as the run knows it. */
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
      /** Serials that it calls duplicates although the record that it names had not consumed them. */
      readonly unfounded?: readonly string[] | undefined
      readonly channel?: ChannelStep | undefined
      /** Of a publication: the ledger refuses its tokens after this, in milliseconds since 1970. */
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
  /** A vote of a node, as another one holds it. */
  | {
      readonly type: 'signed'
      readonly node: string
      readonly view: number
      readonly kind: 'notarize' | 'nullify'
      readonly digest: string
      readonly outcome: string
    }
  /** How long a view may take at a node from now on, in milliseconds; before the first of these it is what genesis says. */
  | { readonly type: 'timeout'; readonly node: string; readonly timeoutMs: number }
  /**
   * A stopped validator got an empty store or an old copy. Its votes up to `keptView` may be in the new store, and those up to `lastView` in the
   * one that it lost.
   */
  | { readonly type: 'replaced'; readonly node: string; readonly keptView: number; readonly lastView: number }
  /** Somebody holds evidence that this validator signed two things of which it may sign one. */
  | { readonly type: 'accused'; readonly node: string; readonly by: string }
  | {
      readonly type: 'life'
      readonly node: string
      readonly state: 'starts' | 'ready' | 'ends' | 'paused' | 'resumed' | 'suspended' | 'votes' | 'refuses'
      /** Stable code if it refuses to run or to vote. */
      readonly code: string | undefined
    }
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
  /** A client hands a record with token spends to the ledger; one that only watches what comes of it is a `probe-1` or `probe-2`; the record's bytes are the same each time it is repeated. */
  | {
      readonly type: 'invoke'
      readonly call: number
      readonly client: string
      readonly record: string
      readonly tokens: readonly TokenSpent[]
    }
  | {
      readonly type: 'return'
      readonly call: number
      readonly result: CallResult
      readonly code: string | undefined
      readonly height: number | undefined
      readonly tokens: readonly TokenSpent[]
    }
  /** A purchase that was due: what came of it in the end. */
  | {
      readonly type: 'payment'
      readonly user: string
      readonly vendor: string
      /** Undefined if nothing was signed. */
      readonly payment: string | undefined
      readonly tokens: number
      readonly behaviour: string
      readonly outcome: 'delivered' | 'declined' | 'unknown' | 'unsent'
      /** Why it was declined or not sent. */
      readonly reason: string | undefined
      /** The auditor held it back until the ledger had decided on its block. */
      readonly waited: boolean
      /** From the user's call to the last word. */
      readonly latencyMs: number
      /** From when it was due to that call. Older histories lack it. */
      readonly lateMs?: number
    }
  /** An auditor's token block was decided: how long that took from handing it in. */
  | { readonly type: 'verdict'; readonly auditor: string; readonly record: string; readonly latencyMs: number }
  /** Bad bytes or a false answer were found (or, with `served`, were not: somebody was given them). */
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
      /** It holds an operator's permission to rejoin. */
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
  /** With nothing left to decide, a node went through so many views in so many milliseconds, up to `view`. */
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
  /** A till, an auditor or a bank that died is about to start again: so many payments of users were looked up in its store, and this is not there. */
  | { readonly type: 'promised'; readonly node: string; readonly payments: number; readonly lacking: readonly string[] }
  | { readonly type: 'money'; readonly money: MoneySeen }
  /** The bank kept what was left of a publication. Auditors have so long after its expiry to redeem what was spent. */
  | {
      readonly type: 'kept'
      readonly bank: string
      readonly publication: number
      readonly time: number
      readonly redemptionMs: number
    }
  /** Who made purchases, with the key in hex. Honest users have real wallets. */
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
  /** What a thief's vendor was paid after the revocation, in minor units, and how many transfers to it were frozen; and the key of its user. */
  | { readonly type: 'accomplice'; readonly user: string; readonly paid: string; readonly frozen: number }
  /** Payments with the same tokens that a thief had prepared, and for how many a till has delivered after the revocation. */
  | { readonly type: 'bait'; readonly offered: number; readonly delivered: number }
  /** What the account of somebody who has done nothing has gained by a theft at its bank, in minor units, and the findings against it. */
  | {
      readonly type: 'bystander'
      readonly party: string
      readonly isThiefs: boolean
      readonly gain: string
      readonly findings: number
    }
  /** A thief has answered a party's request, by method and path, which asked about these payments. */
  | { readonly type: 'lie'; readonly to: string; readonly route: string; readonly payments: readonly string[] }
  /** An operator has paid for a payment that a lost store had approved under a retired key. Its tokens go into no block. */
  | { readonly type: 'doubted'; readonly payment: string }
  /** At the end: what should have come to its end by then and did not. */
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
    }
  /** How the ledger certified that a channel stands. */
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
  /** A party of a channel was refused something, with the other's stable code. */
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
  /** At the end, by the bank's books: what was put aside for a channel, what left it to whom, and what is still there. */
  | {
      readonly type: 'escrow'
      readonly channel: string
      readonly escrowed: string
      readonly paid: string
      readonly returned: string
      readonly held: string
    }
  /** At the end, told by the bank: a party of channels, what it had at first and what it has, and what the bank thinks of it. */
  | {
      readonly type: 'account'
      readonly party: string
      readonly deposited: string
      readonly balance: string
      readonly reputation: number
    }
  /** A fault of the run itself that a checker cannot see from outside (a bug in a process's log, a core that threw). */
  | {
      readonly type: 'bug'
      readonly node: string
      readonly text: string
      /** The process only noticed that this rule is broken, which some experiments expect. */
      readonly shows?: InvariantId
    }

/** What was seen, and when: milliseconds since the run began (virtual ones in a simulation). */
export type HistoryEvent = { readonly at: number } & Seen

/** A run to be checked. Node names of adversaries are those whose word counts for nothing. */
export interface Run {
  readonly engine: 'simulated' | 'real'
  /** All that are validators or standbys at some time. */
  readonly validators: readonly string[]
  readonly adversaries: readonly string[]
  /** Validators that were dead, damaged or removed for good when faults ended: they need not catch up. */
  readonly lost: readonly string[]
  /** View timeout of genesis and the longest pause between two dials, in milliseconds. */
  readonly timeoutMs: number
  readonly redialCapMs: number
  /** The longest that a message takes on a healthy link between validators, in milliseconds. */
  readonly linkMs: number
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
  /** What is wrong, or on what it rests; the first few. */
  readonly evidence: readonly string[]
}

/** An independent checker of one rule: a pure function of what was seen. */
export type Checker = (run: Run) => Finding
