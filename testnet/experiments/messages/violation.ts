// Chooses what a sequence diagram shows of a run that broke a rule of consensus: the messages and final blocks of the
// views around the first violation, and which messages are evidence against their sender.
//
// It shows the views of the violation, and the one before and after, with at most 10 validators and 120 rows. For I9,
// it shows the view in which the faults ended, or that of the first block which a validator lacks.
import { leaderOf } from '../../../proto/chain.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import { agreement } from '../checkers/agreement.ts'
import { epochsFollow } from '../checkers/epochs.ts'
import { recoversAfterHealing } from '../checkers/healing.ts'
import { brief, eventsOf, honestFinals, withDetected } from '../checkers/inquiry.ts'
import { equalStateRoots } from '../checkers/stores.ts'
import { votesOnce } from '../checkers/votes.ts'
import type { Finding, Run } from '../history.ts'
import type { DiagramStep, ViolationDiagram } from '../report.ts'
import { type Content, copyKey, type Delivery, kindText } from './messages.ts'

/** I7, I1, I5, I15 and I9. If several are broken, the first of these is drawn, because it explains the others. */
const consensusCheckers = [votesOnce, agreement, equalStateRoots, epochsFollow, recoversAfterHealing]

export const consensusViolation = (run: Run): Finding | undefined =>
  consensusCheckers.map(checker => withDetected(run, checker(run))).find(({ verdict }) => verdict === 'broken')

/** More would not be legible. */
const lanesMax = 10
const stepsMax = 120

interface Message extends Delivery {
  readonly content: Content
  /** Whose vote or proposal it is said to be; undefined for a certificate. */
  readonly signer: string | undefined
}

function consensusMessages(run: Run, deliveries: readonly Delivery[]): Message[] {
  const epochs = [...eventsOf(run, 'epoch')]
  return deliveries.flatMap(({ content, ...delivery }) => {
    if (!content) return []
    const { validators } = epochs.find(({ epoch }) => epoch === epochOfView(content.view)) ?? run
    const signer = validators[content.signer ?? leaderOf(content.view, validators.length)]
    return { ...delivery, content, signer: delivery.kind === 'certificate' ? undefined : signer }
  })
}

/** Returns what validators signed while they had no link to send it on. Such a message goes from its signer to itself. */
function unsentMessages(run: Run, sent: readonly Message[]): Message[] {
  const keyOf = ({ from, content }: Message): string =>
    copyKey({ from, to: '', content: { ...content, signer: undefined } })
  const keys = new Set(sent.filter(({ signer, from }) => signer === from).map(keyOf))
  const signed = eventsOf(run, 'signed').map(({ at, node, view, kind, digest, outcome }): Message => {
    const content = { view, ballot: kind === 'proposal' ? undefined : kind, digest, outcome, signer: undefined }
    const route = { from: node, to: node, signer: node, sentAt: at, arrivedAt: undefined }
    return { ...route, kind: content.ballot ? 'vote' : 'proposal', bytes: 0, content }
  })
  return [...signed.filter(message => !keys.has(keyOf(message)))]
}

/** Rule 9 of consensus, for two messages of one signer and view. */
function conflict({ content: one }: Message, { content: other }: Message): boolean {
  if (one.ballot === other.ballot) return one.digest !== other.digest || one.outcome !== other.outcome
  return [one.ballot, other.ballot].sort().join() === 'finalize,nullify'
}

/** Returns the messages that conflict with another of their sender. What it sends in another's name may be forged. */
function evidenceIn(messages: readonly Message[]): Set<Message> {
  const signed = messages.filter(({ signer, from }) => signer === from)
  const groups = Map.groupBy(signed, ({ from, content }) => `${from} ${content.view}`)
  const evidence = groups.values().flatMap(own => {
    // An adversary may send one vote thousands of times, so each message is compared with one copy of the others.
    const distinct = [...new Map(own.map(message => [copyKey({ ...message, to: '' }), message])).values()]
    return own.filter(one => distinct.some(other => conflict(one, other)))
  })
  return new Set(evidence)
}

/** Returns the views of a violation. Where its checker knows none, the evidence tells, or else the last message. */
function viewsOf(finding: Finding, messages: readonly Message[], evidence: ReadonlySet<Message>): number[] {
  const { views = [], nodes = [] } = finding.place ?? {}
  if (views.length > 0) return [...new Set(views)]
  const first = messages.find(message => evidence.has(message) && message.from === nodes[0]) ?? messages.at(-1)
  return first ? [first.content.view] : []
}

/** Joins the copies that a validator sent at once, and leaves out repeats of what has arrived. */
function messageSteps(messages: readonly Message[], evidence: ReadonlySet<Message>): DiagramStep[] {
  const steps = new Map<string, DiagramStep>()
  const arrived = new Set<string>()
  for (const message of messages) {
    const { from, to, kind, content, sentAt, arrivedAt, signer = from } = message
    if (arrived.has(copyKey(message))) continue
    if (arrivedAt !== undefined) arrived.add(copyKey(message))
    const key = `${Math.round(sentAt)} ${copyKey({ from, to: '', content })}`
    const step = steps.get(key) ?? {
      atMs: sentAt,
      node: from,
      kind: kind as DiagramStep['kind'],
      view: content.view,
      block: content.digest,
      text: [kindText(message), brief(content.digest), signer === from ? '' : `of ${signer}`].filter(Boolean).join(' '),
      isEvidence: evidence.has(message),
      to: [],
    }
    steps.set(key, to === from ? step : { ...step, to: [...step.to, { node: to, atMs: arrivedAt }] })
  }
  return [...steps.values()]
}

const finalSteps = (run: Run): DiagramStep[] =>
  honestFinals(run).map(({ at, node, view, digest, height }) => {
    const text = `makes ${brief(digest)} final at height ${height}`
    return { atMs: at, node, kind: 'final', view, block: digest, text, isEvidence: false, to: [] }
  })

/** A view as people read it: its number within its epoch. */
export function viewText(view: number): string {
  const epoch = epochOfView(view)
  return epoch === 0 ? String(view) : `${epoch}.${view - firstViewOf(epoch)}`
}

/** Returns undefined if no rule of consensus is broken. */
export function diagramOf(run: Run, deliveries: readonly Delivery[]): ViolationDiagram | undefined {
  const finding = consensusViolation(run)
  if (!finding) return undefined
  const sent = consensusMessages(run, deliveries)
  const messages = [...sent, ...unsentMessages(run, sent)]
  const evidence = evidenceIn(messages)
  const views = viewsOf(finding, messages, evidence)
  const distance = (view: number): number => Math.min(...views.map(own => Math.abs(own - view)))
  const near = messages.filter(({ content }) => distance(content.view) <= 1)
  const involved = finding.place?.nodes ?? []
  // The conflict that breaks the rule must not be cut: one receiver of each of its messages gets a lane, and its steps
  // rank first.
  const isCause = (node: string, view: number): boolean => involved.includes(node) && views.includes(view)
  const causes = near.filter(message => evidence.has(message) && isCause(message.from, message.content.view))
  const receivers = [...Map.groupBy(causes, cause => copyKey({ ...cause, to: '' })).values()].map(
    ([first]) => first!.to,
  )
  const proposers = near.filter(({ kind }) => kind === 'proposal').map(({ from }) => from)
  const wanted = new Set([...involved, ...receivers, ...proposers, ...run.adversaries, ...run.validators])
  const names = run.validators.filter(name => [...wanted].indexOf(name) < lanesMax)
  const shown = near.filter(({ from, to }) => names.includes(from) && names.includes(to))
  const finals = finalSteps(run).filter(({ node, view }) => names.includes(node) && distance(view) <= 1)
  const steps = [...messageSteps(shown, evidence), ...finals]
  const rank = ({ node, view, kind, isEvidence }: DiagramStep): number =>
    isEvidence && isCause(node, view) ? -1 : 2 * distance(view) + (kind === 'final' ? 0 : 1)
  const kept = new Set(steps.toSorted((a, b) => rank(a) - rank(b)).slice(0, stepsMax))
  const accusations = [...eventsOf(run, 'accused')]
  return {
    invariant: finding.invariant,
    text: finding.evidence[0]!,
    views,
    lanes: names.map(name => ({
      name,
      isAdversary: run.adversaries.includes(name),
      accusedBy: accusations.filter(({ node }) => node === name).map(({ by }) => by),
    })),
    steps: steps.filter(step => kept.has(step)).sort((a, b) => a.atMs - b.atMs),
    leftOut: { validators: run.validators.length - names.length, steps: steps.length - kept.size },
  }
}
