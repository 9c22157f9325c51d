// The network now: its validators, what they decide and how fast, the newest blocks and purchases, and recent events.
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { quorumOf } from '../../../proto/chain.ts'
import { formatAmount } from '../../../proto/money.ts'
import { epochOfView, firstViewOf } from '../../../proto/views.ts'
import { type NewBlock, type Now, type Purchase, type Region, spanMs } from '../api.ts'
import { Chart, type Point } from './chart.tsx'
import { Card, count, lasting, milliseconds, recordsText, tokenCount, verdicts } from './parts.tsx'
import { bestInformed, Ring } from './ring.tsx'

/** Summarizes the network's state in a sentence. Its style is plain only while all watched validators vote. */
export function summaryOf({ validators, unwatched }: Now): { readonly style: string; readonly text: string } {
  const voting = validators.filter(({ state }) => state === 'voting')
  const quorum = quorumOf(validators.length + unwatched)
  const votes = `${voting.length} of ${validators.length}${unwatched > 0 ? ' watched' : ''} validators vote`
  const others = validators.filter(({ state }) => state !== 'voting').map(({ name, state }) => `${name} is ${state}`)
  if (voting.length + unwatched >= quorum) {
    const leader = bestInformed(validators)?.leader
    const lead = leader ? `, ${leader} leads` : ''
    return {
      style: others.length > 0 ? 'problem unknown' : '',
      text: `${votes}${lead}${others.length > 0 && others.length < 5 ? `; ${others.join(', ')}` : ''}`,
    }
  }
  return {
    style: 'problem',
    text: `Nothing can be decided: ${votes}, and ${quorum} are needed`,
  }
}

/**
 * Returns a value for each second of the span. A second without one counts as 0 if `fill` is set; otherwise it is
 * omitted.
 */
function pointsOf(
  { seconds, at: now }: Now,
  read: (second: Now['seconds'][number]) => number | undefined,
  fill: boolean,
): Point[] {
  const bySecond = new Map(seconds.map(second => [second.at, read(second)]))
  const points: Point[] = []
  // the current second is not complete yet
  const last = Math.floor(now / 1_000) - 1
  for (let at = Math.max(last - spanMs / 1_000, seconds[0]?.at ?? last); at <= last; at++) {
    const value = bySecond.get(at) ?? (fill ? 0 : undefined)
    if (value !== undefined) points.push({ at: at * 1_000, value })
  }
  return points
}

/** Shows the newest blocks as bars, the newest at the right as in the charts: how many tokens each decided, and how. */
function Chain({ blocks }: { blocks: readonly NewBlock[] }) {
  const most = Math.max(1, ...blocks.map(({ tokens }) => tokenCount(tokens)))
  return (
    <ol class="chain">
      {blocks.map(({ height, records, tokens }) => {
        const words = verdicts
          .filter(([verdict]) => tokens[verdict] > 0)
          .map(([verdict, name]) => `${tokens[verdict]} ${name} (${verdict})`)
        return (
          <li key={height}>
            <a
              href={`/blocks/${height}`}
              title={`block ${height}: ${recordsText(records)}${words.length > 0 ? `, tokens: ${words.join(', ')}` : ''}`}
            >
              {verdicts.map(([verdict, , colour]) => (
                <span key={verdict} class={colour} style={{ height: `${(tokens[verdict] / most) * 100}%` }} />
              ))}
            </a>
          </li>
        )
      })}
    </ol>
  )
}

const answers: Readonly<Record<string, string>> = { approved: 'pass', declined: 'fail' }

export const PurchaseTable = ({ purchases, now }: { purchases: readonly Purchase[]; now: Now }) => (
  <div class="scroll">
    <table>
      <thead>
        <tr>
          <th>user</th>
          <th>vendor</th>
          <th class="roomy">item</th>
          <th class="number">price</th>
          <th>result</th>
          <th class="number roomy">took</th>
          <th class="number">ago</th>
        </tr>
      </thead>
      <tbody>
        {purchases.map(({ digest, user, vendor, item, price, answer, reason, takenAt, answeredAt }) => (
          <tr key={digest}>
            <td>
              <a href={`/users/${user}`}>{user}</a>
            </td>
            <td>
              <a href={`/vendors/${vendor}`}>{vendor}</a>
            </td>
            <td class="roomy">{item}</td>
            <td class="number">{formatAmount(price, now.currency)}</td>
            <td>
              <a class={`badge ${answers[answer] ?? 'unknown'}`} href={`/payments/${digest}`}>
                {answer}
              </a>{' '}
              <small>{reason.replaceAll('_', ' ')}</small>
            </td>
            <td class="number roomy">{milliseconds(Math.max(0, answeredAt - takenAt))}</td>
            <td class="number">{lasting(now.at - answeredAt)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  </div>
)

/** Shows who is in which region, and the round trips from each region to those in the columns. */
const RegionTable = ({ regions }: { regions: readonly Region[] }) => (
  <div class="scroll">
    <table>
      <thead>
        <tr>
          <th>region</th>
          <th>validators</th>
          {regions.map(({ name }) => (
            <th key={name} class="number">
              {name}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {regions.map(({ name, validators, roundTripsMs }) => (
          <tr key={name}>
            <td>{name}</td>
            <td>{validators.join(' ')}</td>
            {regions.map((other, at) => (
              <td key={other.name} class="number">
                {roundTripsMs[at]}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  </div>
)

const tokensPerSecond = (value: number): string => count(Math.round(value))

/** Acts on the validators that are chosen in the ring. */
export type ControlsView = (props: { readonly now: Now; readonly chosen: readonly string[] }) => ComponentChildren

const reportersOf = (by: readonly string[]): string =>
  by.length > 4 ? `say ${by.length} validators` : `say${by.length === 1 ? 's' : ''} ${by.join(', ')}`

/** Faults and what validators tell, newest first: effects stand above their cause. */
function toldOf({ happenings, faults = [] }: Now) {
  const given = faults.map(({ text, from, to }) => ({
    at: from,
    text,
    note: to === undefined ? 'by hand, still so' : to - from < 100 ? 'by hand' : `by hand, for ${lasting(to - from)}`,
    isFault: true,
  }))
  const seen = happenings.map(({ at, text, by }) => ({ at, text, note: reportersOf(by), isFault: false }))
  return [...given, ...seen].sort((a, b) => b.at - a.at)
}

export function Network({ now, Controls }: { now: Now; Controls: ControlsView | undefined }) {
  const [clicked, setClicked] = useState<readonly string[]>([])
  // A validator that has left the ring cannot be clicked again, so it is chosen no more.
  const chosen = new Set(clicked.filter(name => now.validators.some(validator => validator.name === name)))
  const choose = (name: string): void =>
    setClicked(before => (before.includes(name) ? before.filter(other => other !== name) : [...before, name]))
  const best = bestInformed(now.validators)
  // charts are drawn anew once in a second, not with every answer
  const to = Math.floor(now.at / 1_000) * 1_000
  const from = to - spanMs
  const decided = pointsOf(now, ({ tokens }) => tokenCount(tokens), true)
  const faults = (now.faults ?? []).filter(fault => (fault.to ?? to) > from)
  const axis = { from, to, shades: faults }
  const told = toldOf(now)
  return (
    <>
      <div class="halves">
        <Card
          title="Validators"
          note={
            best?.height === undefined
              ? ''
              : `block ${count(best.height)}, view ${count(best.view! - firstViewOf(epochOfView(best.view!)))}`
          }
        >
          <Ring validators={now.validators} regions={now.regions} chosen={chosen} onChoose={choose} />
          <p class="legend">
            <span class="leads" /> leads <span class="voted" /> has voted <span class="cut" /> no link
          </p>
          {now.bandwidth && <p class="note">Each validator sends at most {now.bandwidth}/s.</p>}
          {now.epoch && (
            <p class="note">
              Epoch {now.epoch.number}, protocol version {now.epoch.rules}, non-voting nodes:{' '}
              {now.epoch.standbys.join(', ') || 'none'}
            </p>
          )}
          <ul class="reasons">
            {[...now.validators, ...now.others]
              .filter(
                ({ name, reason, state }) =>
                  chosen.has(name) || reason !== undefined || !['voting', 'standby'].includes(state),
              )
              .map(({ name, state, reason }) => (
                <li key={name}>
                  <strong>{name}</strong> is {state}
                  {reason && `: ${reason}`}
                </li>
              ))}
          </ul>
          {Controls && <Controls now={now} chosen={[...chosen]} />}
        </Card>
        <div>
          <Card title="Tokens decided in a second" note={count(decided.at(-1)?.value ?? 0)}>
            <Chart label="Tokens decided in each second" points={decided} format={tokensPerSecond} {...axis} />
          </Card>
          <Card title="Time to a verdict" note="median of each second, as auditors see it">
            <Chart
              label="Median time to a verdict"
              points={pointsOf(now, ({ verdictMs }) => verdictMs, false)}
              format={milliseconds}
              gapMs={5_000}
              isLogarithmic
              {...axis}
            />
          </Card>
          <Card title="Newest blocks" note={<a href="/blocks">all blocks</a>}>
            <Chain blocks={now.blocks} />
          </Card>
          <Card title="What happened">
            {told.length === 0 && <p class="note">Nothing worth a line since the console was started.</p>}
            <ul class="happenings">
              {told.slice(0, 40).map(({ at, text, note, isFault }) => (
                <li key={`${at} ${text}`} class={isFault ? 'broken' : ''}>
                  <time>{lasting(now.at - at)} ago</time> {text} <small>{note}</small>
                </li>
              ))}
            </ul>
          </Card>
        </div>
      </div>
      {now.regions && (
        <Card title="Regions" note="round trips in milliseconds">
          <RegionTable regions={now.regions} />
        </Card>
      )}
      {now.purchases.length > 0 && (
        <Card title="Newest purchases">
          <PurchaseTable purchases={now.purchases.slice(0, 12)} now={now} />
        </Card>
      )}
    </>
  )
}
