// The console's views of users and vendors.
import { counted } from '../../../proto/formatting.ts'
import { formatAmount } from '../../../proto/money.ts'
import type { Gathered, Now, Purchase } from '../api.ts'
import { Chart, type Point } from './chart.tsx'
import { api } from './client.ts'
import { PurchaseTable } from './network.tsx'
import { Answered, Card, count, Facts, Gaps, Hex, Table, useAnswer } from './parts.tsx'

interface Exposure {
  readonly tokens: number
  readonly amount: string
  readonly below: { readonly tokens: number }
}

interface UserRow {
  readonly auditor: string
  readonly user: string
  readonly name?: string
  readonly gamma: number
  readonly blockSize: number
  readonly exposure: Exposure
  readonly risk: string
}

export function UsersView({ now }: { now: Now }) {
  const answer = useAnswer(() => api<Gathered<UserRow>>('/users'), [])
  return (
    <Answered answer={answer}>
      {({ rows: users, gaps }) => (
        <Card
          title="Users"
          note={`${users.length}; γ counts invalid tokens, and W is how many may be spent before the ledger is asked`}
        >
          <Gaps of={gaps} />
          <Table
            head={['user', 'auditor', 'γ', 'W', 'not verified yet', "the auditor's result"]}
            rows={users
              .toSorted((a, b) => b.gamma - a.gamma || (a.name ?? '').localeCompare(b.name ?? ''))
              .map(({ user, name, auditor, gamma, blockSize, exposure, risk }) => [
                <a key="" href={`/users/${name ?? user}`}>
                  {name ?? <Hex of={user} />}
                </a>,
                auditor,
                gamma,
                blockSize === 0 ? 'blocked' : blockSize,
                `${exposure.tokens} of ${exposure.below.tokens} tokens`,
                `${Number(risk) > 0 ? 'lost' : 'earned'} ${formatAmount(risk.replace('-', ''), now.currency)}`,
              ])}
          />
          <p class="note">
            The result is the auditor's fees less what it has paid for invalid tokens, in decided blocks.
          </p>
        </Card>
      )}
    </Answered>
  )
}

interface Step {
  readonly block: number
  readonly beta: number
  readonly gamma: number
  readonly trust: string
  readonly blockSize: number
  readonly height: number
  readonly time: string
  readonly record: string
}

interface User extends Omit<UserRow, 'exposure' | 'risk'> {
  readonly trust: string
  readonly model: string
  readonly w0: number
  readonly history: readonly Step[]
  readonly risk?: {
    readonly exposure: Exposure
    readonly history: readonly { readonly record: string; readonly tokens: number }[]
  }
}

interface CurveProps {
  readonly title: string
  readonly of: readonly Step[]
  /** Before the first verdict. */
  readonly first: number
  readonly read: (step: Step) => number
  readonly now: number
}

/** What each verdict changed, over time. */
function Curve({ title, of, first, read, now }: CurveProps) {
  const from = Date.parse(of[0]!.time) - Math.max(5_000, (now - Date.parse(of[0]!.time)) / 20)
  const points: Point[] = [{ at: from, value: first }]
  for (const step of of) {
    const at = Date.parse(step.time)
    points.push({ at, value: points.at(-1)!.value }, { at, value: read(step) })
  }
  points.push({ at: now, value: points.at(-1)!.value })
  const format = (value: number): string => value.toLocaleString('en', { maximumFractionDigits: 2 })
  return (
    <Card title={title}>
      <Chart label={`${title} over time`} points={points} from={from} to={now} format={format} least={1} />
    </Card>
  )
}

export function UserView({ now, name }: { now: Now; name: string }) {
  const answer = useAnswer(() => api<User>(`/users/${encodeURIComponent(name)}`), [name])
  return (
    <Answered answer={answer}>
      {({ user, name: own, gamma, trust, blockSize, w0, model, history, risk }) => {
        const tokens = new Map(risk?.history.map(({ record, tokens: spent }) => [record, spent]))
        return (
          <>
            <Card title={own ?? 'User'} note={<Hex of={user} />}>
              <Facts
                of={[
                  ['invalid tokens (γ)', gamma],
                  ['trust', trust],
                  [
                    'may spend before the ledger is asked (W)',
                    blockSize === 0
                      ? 'nothing: blocked'
                      : `${blockSize} of at first ${counted(w0, 'token')}, ${model} model`,
                  ],
                  [
                    'not verified yet',
                    risk &&
                      `${counted(risk.exposure.tokens, 'token')}, worth ${formatAmount(risk.exposure.amount, now.currency)}`,
                  ],
                ]}
              />
            </Card>
            {history.length > 0 && (
              <div class="quarters">
                <Curve title="γ" of={history} first={0} read={step => step.gamma} now={now.at} />
                <Curve
                  title="Trust"
                  of={history}
                  first={(w0 + 1) / (w0 + 2)}
                  read={step => Number(step.trust)}
                  now={now.at}
                />
                <Curve title="W" of={history} first={w0} read={step => step.blockSize} now={now.at} />
                <Curve
                  title="Spent before each verdict"
                  of={history}
                  first={0}
                  read={step => tokens.get(step.record) ?? 0}
                  now={now.at}
                />
              </div>
            )}
            <Card title="Verdicts behind it" note="newest first">
              <Table
                head={['block', 'ledger block', 'invalid', 'γ', 'trust', 'W', 'record']}
                rows={history
                  .toReversed()
                  .slice(0, 200)
                  .map(step => [
                    step.block,
                    <a key="" href={`/blocks/${step.height}`}>
                      {step.height}
                    </a>,
                    step.beta,
                    step.gamma,
                    step.trust,
                    step.blockSize,
                    <a key="" href={`/records/${step.record}`}>
                      <Hex of={step.record} />
                    </a>,
                  ])}
              />
            </Card>
          </>
        )
      }}
    </Answered>
  )
}

/** What one auditor's books say of a vendor's key. */
interface Vendor {
  readonly auditor: string
  readonly key: string
  readonly payments: number
  readonly worth: string
  readonly due: string
  readonly paid: string
  readonly open: string
}

export function VendorView({ now, name }: { now: Now; name: string }) {
  const answer = useAnswer(() => api<Gathered<Vendor>>(`/vendors/${encodeURIComponent(name)}`), [name])
  const newest = useAnswer(() => api<Gathered<Purchase>>(`/purchases?vendor=${encodeURIComponent(name)}`), [name])
  return (
    <Answered answer={answer}>
      {({ rows, gaps }) => (
        <>
          <Card title={name}>
            <Gaps of={gaps} />
            <Table
              head={['auditor', 'key', 'delivered', 'due to it', 'paid to it', 'on its way']}
              rows={rows.map(({ auditor, key, payments, worth, due, paid, open }) => [
                auditor,
                <Hex key="" of={key} />,
                `${counted(count(payments), 'payment')}, worth ${formatAmount(worth, now.currency)}`,
                ...[due, paid, open].map(amount => formatAmount(amount, now.currency)),
              ])}
            />
          </Card>
          <Card title="Newest purchases">
            <Gaps of={newest.value?.gaps ?? []} />
            <Answered answer={newest}>
              {({ rows: all }) => <PurchaseTable purchases={all.toSorted((a, b) => b.takenAt - a.takenAt)} now={now} />}
            </Answered>
          </Card>
        </>
      )}
    </Answered>
  )
}
