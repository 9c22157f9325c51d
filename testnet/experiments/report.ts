// The JSON report of a run: what was done, the results, and how to repeat it. The HTML page is built from this alone.
// docs/reference/experiment-files.md shows the doc comments of `ExperimentReport` and `ConsensusFigures`.
import type { Environment } from '../shared/environment.ts'
import type { Recovery } from './checkers/healing.ts'
import type { Manifest } from './file/manifest.ts'
import type { Finding, Run } from './history.ts'

export const reportFormat = 'mupib-experiment/1'

export interface Percentiles {
  readonly count: number
  /** Reports of earlier versions lack this field. */
  readonly mean?: number
  readonly p50: number
  readonly p90: number
  readonly p99: number
  readonly max: number
}

export interface PurchaseCounts {
  /** Purchases that were due. */
  readonly offered: number
  /** Of these, payments that were signed and handed to a vendor. */
  readonly sent: number
  readonly delivered: number
  readonly declined: number
  readonly unanswered: number
}

/** The views of one leader. */
export interface LeaderFigures {
  readonly leader: string
  readonly views: number
  /** Views without a final block: those that no honest validator skipped, and those that one did. */
  readonly failed: number
  readonly skipped: number
  /** Views with a final block for which records waited half a timeout or more. */
  readonly slow: number
  /** How long records waited in its failed and slow views. */
  readonly lostMs: number
}

/** From the first payment to the end of all faults. */
export interface ConsensusFigures {
  /** Blocks that became final. */
  readonly blocks: number
  /**
   * The mean time from one final block to the next, with two synced writes. An idle network makes no blocks, so only a
   * load that keeps it busy shows the shortest period. The wait for the first block counts if it took a view timeout.
   */
  readonly blockPeriodMs: number | undefined
  /**
   * From a block's proposal until the run sees it final, over all blocks and honest validators, in milliseconds. It
   * includes four synced writes, and with the whole system the relay and the run's request. Blocks do not count once a
   * fault has set a clock wrong, nor for a validator that missed them while it was down or paused.
   */
  readonly finality: Percentiles | undefined
  /**
   * Messages between validators for each final block, counted once for each receiver; undefined for a network that was run
   * by hand. Blocks that are still in flight at the end add their messages, so a short run overstates the cost.
   */
  readonly messagesPerBlock: number | undefined
  /** The bytes of those messages, without the headers of their connections. */
  readonly bytesPerBlock: number | undefined
  /**
   * Messages and bytes for each block by kind of message, the most bytes first: `proposal`, `vote` and `certificate` of
   * consensus, `gossip` (records), `announcement` (digests of pending records), `notice` (whom the sender does not hear,
   * and reports of held votes), and `request` and `answer` (a fetch).
   */
  readonly kinds: readonly { readonly kind: string; readonly messages: number; readonly bytes: number }[]
  /**
   * The leaders with a view that `failed`, was `skipped`, or was `slow` (records waited half a timeout for its block).
   * `lostMs` is how long records waited in a leader's failed and slow views, whoever was to blame. Reports of earlier
   * versions lack this field and the next.
   */
  readonly leaders?: readonly LeaderFigures[]
  /** The longest time in which a record waited and no block became final, also if that lasted to the end of the run. */
  readonly longestStallMs?: number
}

/** What the trust model costs the users. */
export interface TrustFigures {
  /** The mean of the buyer's block size W at the end of each purchase, in tokens. A blocked user has 0. */
  readonly meanBlockSize: number
  /** The share of purchases that were held back for a verdict, without those of blocked users. */
  readonly waitedShare: number
  /** The latency of purchases that were held back, divided among all purchases except those of blocked users. */
  readonly meanWaitMs: number
}

export interface ReportedFault {
  readonly fault: number
  readonly action: string
  readonly text: string
  readonly nodes: readonly string[]
  readonly fromMs: number
  readonly toMs: number
  /** Those of `nodes` on which the fault acted for only a part of that time. */
  readonly short?: readonly { readonly node: string; readonly fromMs: number; readonly toMs: number }[]
  /** Why the fault had no effect: the engine cannot inject it, or it found nothing to act on. */
  readonly skipped: string | undefined
  /**
   * For a fault that cut links between validators and ended while no other was active: the time to the next verdict,
   * and its bound (I9).
   */
  readonly recovery?: Recovery
}

export interface ReportedNode {
  readonly name: string
  readonly role: 'honest' | 'adversary'
  readonly height: number
  readonly stateRoot: string
  /** In order; the last one lasts to the end. */
  readonly states: readonly { readonly fromMs: number; readonly state: string }[]
  /** Heights over time. */
  readonly heights: readonly { readonly atMs: number; readonly height: number }[]
}

export interface Expectation {
  readonly text: string
  readonly holds: boolean
}

/** A row of a sequence diagram: a validator sends a message, or makes a block final. */
export interface DiagramStep {
  readonly atMs: number
  readonly node: string
  readonly kind: 'proposal' | 'vote' | 'certificate' | 'final'
  readonly view: number
  /** The block's digest; empty for a nullification. */
  readonly block: string
  readonly text: string
  /** The sender has signed another message that conflicts with this one. */
  readonly isEvidence: boolean
  /** The receivers, each with the time of arrival; undefined if the message was lost. Empty if the sender had no link. */
  readonly to: readonly { readonly node: string; readonly atMs: number | undefined }[]
}

/** What validators did in the views of the first violation of a rule of consensus, and in the views next to those. */
export interface ViolationDiagram {
  readonly invariant: Finding['invariant']
  readonly text: string
  readonly views: readonly number[]
  readonly lanes: readonly {
    readonly name: string
    readonly isAdversary: boolean
    /** The validators that hold evidence against it at some time of the run. */
    readonly accusedBy: readonly string[]
  }[]
  readonly steps: readonly DiagramStep[]
  /** How many did not fit. */
  readonly leftOut: { readonly validators: number; readonly steps: number }
}

/**
 * The report of a run, as `report.json` holds it.
 * @example
 * const broken = (report: ExperimentReport) => report.findings.filter(({ verdict }) => verdict === 'broken')
 */
export interface ExperimentReport {
  /** Always `mupib-experiment/1`. */
  readonly format: typeof reportFormat
  /** `simulated` or `real`. */
  readonly engine: 'simulated' | 'real'
  /** The seed from which the run drew its choices. */
  readonly seed: number
  /** `pass`, `fail` or `unknown`. */
  readonly outcome: 'pass' | 'fail' | 'unknown'
  /** Why the outcome is not `pass`; empty if it is. */
  readonly reasons: readonly string[]
  /**
   * What a reader should know even if the run passed, the gravest first: a halted validator, an unexpected stall, a load
   * that was not reached, or unfinished work. Reports of earlier versions lack this field.
   */
  readonly warnings?: readonly string[]
  /** The experiment, with its defaults filled in and its times in milliseconds. */
  readonly manifest: Manifest
  /** True for a network that a user runs by hand, which has no experiment file, and so no load or phases. */
  readonly isByHand?: boolean
  /** The command that repeats the run. */
  readonly command: string
  /** When a real run began, by the wall clock; undefined for a simulation. */
  readonly startedAt: string | undefined
  /** How long the run lasted. */
  readonly durationMs: number
  /** The machine and the program that made the run. */
  readonly environment: Environment
  /** For a simulation: a hash that is the same on every machine for the same seed. */
  readonly traceHash: string | undefined
  /** What a check knows of the run besides its history. Reports of earlier versions lack this field. */
  readonly run?: Omit<Run, 'history'>
  /** The result of each rule: `holds`, `broken` or `idle`, with evidence. */
  readonly findings: readonly Finding[]
  /** The lanes and steps of `violation.svg`, if a simulation broke a rule of consensus. */
  readonly diagram?: ViolationDiagram | undefined
  /** Work that should have finished and did not. Reports of earlier versions lack this field. */
  readonly unfinished?: readonly string[]
  /** In consensus alone: the first step of a variant that the proof's model forbids, and the rule. */
  readonly leftProof?: string | undefined
  /** Each expectation of the file, and whether it holds. */
  readonly expectations: readonly Expectation[]
  /** When each phase began. */
  readonly phases: readonly { readonly phase: string; readonly atMs: number }[]
  /** When each fault began and ended, and whom it hit. One without effect has the reason in `skipped`, and one that cut links has a `recovery` of its own. */
  readonly faults: readonly ReportedFault[]
  /**
   * Each validator's states and heights over time. Starts, stops and pauses have their exact times; in between, the run
   * asks for the validator's status twice a second. `silent` means no answer within 400 ms, and `refuses` that the process
   * did not start or ended with an error. With consensus alone, or by hand, `stalled` means only a lack of links.
   */
  readonly nodes: readonly ReportedNode[]
  /** Counts and latencies, with one value for each interval of `everyMs`. */
  readonly series: {
    readonly everyMs: number
    /** Purchases. */
    readonly delivered: readonly number[]
    readonly tokens: readonly number[]
    readonly blocks: readonly number[]
    /** Views used up for each final block. */
    readonly viewsPerBlock: readonly (number | undefined)[]
    /** From proposal to finality. Reports of earlier versions lack this field. */
    readonly finalityP50?: readonly (number | undefined)[]
    /** Of purchases. */
    readonly latencyP50: readonly (number | undefined)[]
    readonly latencyP99: readonly (number | undefined)[]
    readonly verdictP50: readonly (number | undefined)[]
    readonly verdictP99: readonly (number | undefined)[]
  }
  /** Purchases `offered`, `sent`, `delivered`, `declined` and `unanswered`; undefined if the run had none. */
  readonly load: PurchaseCounts | undefined
  /** Mean and percentiles of the time from when a purchase was due to its delivery, in milliseconds. */
  readonly latency: Percentiles | undefined
  /** The same for the purchases that were held back for a verdict. */
  readonly waiting: Percentiles | undefined
  /**
   * The same for the time from an auditor's submission of a token block to its verified verdict, which starts anew if the
   * auditor restarts. It covers the whole run, including the time to settle.
   */
  readonly verdictLatency: Percentiles | undefined
  /** The figures of consensus, from the first payment to the end of all faults; undefined if no block became final then. */
  readonly consensus?: ConsensusFigures | undefined
  /** Tokens that purchases spent, by verdict: those of probes are left out. */
  readonly verdicts: Readonly<Record<string, number>>
  /** Block sizes and waiting; undefined if no purchase was sent. */
  readonly trust?: TrustFigures | undefined
  /** Each auditor's loss, withholding and deficit. */
  readonly insurance: readonly {
    readonly auditor: string
    readonly loss: string
    readonly withheld: string
    readonly deficit: string
  }[]
  /**
   * The time from the end of all faults, when the fault phase is over and every process is back, to the next verdict; and
   * the longest that I9 allows. That bound is the longest pause between two dials, plus view timeouts at the length to
   * which they have grown: two, one for each dead leader in a row, one for each turn that a running leader loses to a
   * penalty (at most f + 1), and f + 2 more while a timeout is shorter than four link delays.
   */
  readonly recovery: Recovery | undefined
}
