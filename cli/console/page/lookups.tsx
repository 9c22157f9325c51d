// What can be looked up: blocks, records, tokens, payments, users and vendors. What validators certified is verified before it is shown.
import type { ComponentChildren } from 'preact'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { hasSerial, placeOf, serialText } from '../../../proto/payment/serial.ts'
import type { ProvedAnswer } from '../../../proto/proof.ts'
import { parseSerial } from '../../../proto/serial.ts'
import type { TokenVerdict } from '../../../proto/verdict.ts'
import type { TokenHistory } from '../../token/show.ts'
import type { Gathered, Now, Purchase } from '../api.ts'
import { Chart, type Point } from './chart.tsx'
import { api } from './client.ts'
import { PurchaseTable } from './network.tsx'
import { Answered, Badge, Card, count, Facts, Gaps, Hex, Table, time, useAnswer } from './parts.tsx'
import { type Trusted, trusted, type Verified, verifiedBlock, verifiedRecord, type Witness } from './verify.ts'

/** Whether what is shown was certified, by whom, and who says otherwise. */
function Proof({ by, signers, witnesses }: { by: Trusted; signers: readonly number[]; witnesses: readonly Witness[] }) {
  const names = signers.map(signer => by.validators[signer]).join(', ')
  return (
    <div class="proof">
      <p>
        <Badge kind="pass">verified in this browser</Badge> certified by {names}
      </p>
      {witnesses
        .filter(({ says }) => says !== 'agrees')
        .map(({ name, says, why }) => (
          <p key={name}>
            <Badge
              kind={says === 'lies' ? 'fail' : 'unknown'}
            >{`${name} ${says === 'lies' ? 'shows something that nobody certified' : 'does not show it'}`}</Badge>{' '}
            {why}
          </p>
        ))}
    </div>
  )
}

function TokenBadge({ by, token }: { by: Trusted; token: TokenVerdict }) {
  const serial = serialText(by.members, token.bank, token.publication, token.index)
  const reason = token.reason === 'valid' ? 'valid' : token.reason.replaceAll('_', ' ')
  return (
    <a
      class={`badge ${token.verdict === '11' ? 'pass' : 'fail'}`}
      href={`/tokens/${serial}`}
      title={`${token.verdict}: ${reason}${token.charged ? ', charged to the user' : ''}`}
    >
      {serial} {token.verdict === '11' ? '' : reason}
    </a>
  )
}

type Record = { readonly by: Trusted; readonly record: Verified<ProvedAnswer> }

const recordOf = async (now: Now, digest: string): Promise<Record> => ({
  by: await trusted(),
  record: await verifiedRecord(
    now.validators.map(({ name }) => name),
    digest,
  ),
})

/** Payments of a record with the verdict on each token; one alone where it is named. */
const Payments = ({ by, record: { value }, only }: Record & { only?: string }) => (
  <Table
    head={['payment', 'tokens']}
    rows={value.transactions
      .filter(({ payload }) => only === undefined || payload === only)
      .map(({ payload, tokens }) => [
        <a key="" href={`/payments/${payload}`}>
          <Hex of={payload} />
        </a>,
        <span key="" class="tokens">
          {tokens.map(token => (
            <TokenBadge key={`${token.publication} ${token.index}`} by={by} token={token} />
          ))}
        </span>,
      ])}
  />
)

export function RecordView({ now, digest }: { now: Now; digest: string }) {
  const answer = useAnswer(() => recordOf(now, digest), [digest])
  return (
    <Answered answer={answer}>
      {({ by, record }) => {
        const { verdict, height, signers, transactions } = record.value
        const { kind, number, signer, refusal, user } = verdict
        return (
          <Card
            title={`Record ${number} of ${by.members.ofCertificate(signer)?.name ?? 'the authority or a later member'}`}
            note={kind}
          >
            <Proof by={by} signers={signers} witnesses={record.witnesses} />
            <Facts
              of={[
                ['digest', <code key="">{digest}</code>],
                [
                  'block',
                  <a key="" href={`/blocks/${height}`}>
                    {count(height)}
                  </a>,
                ],
                ['refused', refusal],
                [
                  'user',
                  user && (
                    <a href={`/users/${toHex(user.key)}`}>
                      <Hex of={toHex(user.key)} />
                    </a>
                  ),
                ],
                ['γ', user && `${user.gammaBefore} before, ${user.gammaAfter} after`],
              ]}
            />
            {transactions.length > 0 && <Payments by={by} record={record} />}
          </Card>
        )
      }}
    </Answered>
  )
}

export function BlockView({ now, height }: { now: Now; height: number }) {
  const names = now.validators.map(({ name }) => name)
  const answer = useAnswer(async () => ({ by: await trusted(), block: await verifiedBlock(names, height) }), [height])
  return (
    <Answered answer={answer}>
      {({ by, block: { value, witnesses } }) => (
        <Card title={`Block ${count(height)}`} note={time(value.time)}>
          <p class="pager">
            {height > 0 && <a href={`/blocks/${height - 1}`}>← block {count(height - 1)}</a>}{' '}
            <a href={`/blocks/${height + 1}`}>block {count(height + 1)} →</a>
          </p>
          <Proof by={by} signers={value.signers} witnesses={witnesses} />
          <Facts of={[['digest', <code key="">{value.block}</code>]]} />
          {value.records.length === 0 && <p class="note">No records: a block that shows that the network is alive.</p>}
          {value.records.length > 0 && (
            <Table
              head={['record', 'kind', 'signed by', 'payments', 'refused']}
              rows={value.records.map(({ record, kind, signer, transactions, refusal }) => [
                <a key="" href={`/records/${record}`}>
                  <Hex of={record} />
                </a>,
                kind,
                by.members.ofCertificate(signer)?.name ?? <Hex of={signer} />,
                transactions,
                refusal ?? '',
              ])}
            />
          )}
        </Card>
      )}
    </Answered>
  )
}

/** Returns where a token was consumed, by the certified record alone. Throws `bad_proof` if it was not in this one. */
async function consumptionOf(now: Now, serial: string, digest: string) {
  const decided = await recordOf(now, digest)
  const { verdict, transactions } = decided.record.value
  const place = placeOf(transactions, hasSerial(decided.by.members, parseSerial(serial)))
  if (!place?.isConsumed) throw new MupibError('bad_proof', `a validator names a record that did not consume ${serial}`)
  const signer = decided.by.members.ofCertificate(verdict.signer)?.name ?? 'a certificate that is newer than genesis'
  const { payload } = transactions[place.transaction]!
  return { decided, consumed: { record: digest, by: signer, user: verdict.user && toHex(verdict.user.key), payload } }
}

export function TokenView({ now, serial }: { now: Now; serial: string }) {
  const answer = useAnswer(async () => {
    const token = await api<TokenHistory>(`/tokens/${encodeURIComponent(serial)}`)
    return { token, use: token.consumed && (await consumptionOf(now, serial, token.consumed.record)) }
  }, [serial])
  return (
    <Answered answer={answer}>
      {({ token, use }) => {
        const { redemption } = token
        const { consumed, decided } = use ?? {}
        const height = decided?.record.value.height
        const steps: [string, ComponentChildren][] = [
          [
            'issued',
            `${time(token.issuedAt)} by ${token.bank}, worth ${token.value}; to be paid by ${time(token.payBy)}`,
          ],
        ]
        if (consumed && decided)
          steps.push(
            consumed.user === undefined
              ? ['returned', 'to its bank']
              : [
                  'paid',
                  <>
                    with payment{' '}
                    <a href={`/payments/${consumed.payload}`}>
                      <Hex of={consumed.payload} />
                    </a>{' '}
                    of user{' '}
                    <a href={`/users/${consumed.user}`}>
                      <Hex of={consumed.user} />
                    </a>
                  </>,
                ],
            [
              'decided',
              <>
                in <a href={`/blocks/${height}`}>block {height}</a>,{' '}
                <a href={`/records/${consumed.record}`}>record of {consumed.by}</a>, {time(decided.record.value.time)}
              </>,
            ],
          )
        if (redemption)
          steps.push([
            'redeemed',
            <>
              {time(redemption.time)}: the bank paid the auditor with key <Hex of={redemption.auditor} />
            </>,
          ])
        if (!consumed)
          steps.push([
            token.state,
            token.state === 'expired' ? time(token.expiry) : 'one validator knows of no use; that has no proof',
          ])
        return (
          <Card title={`Token ${serial}`} note={token.state}>
            <ol class="steps">
              {steps.map(([what, words]) => (
                <li key={what}>
                  <strong>{what}</strong> {words}
                </li>
              ))}
            </ol>
            {decided && (
              <Proof by={decided.by} signers={decided.record.value.signers} witnesses={decided.record.witnesses} />
            )}
            {decided && consumed && <Payments {...decided} only={consumed.payload} />}
          </Card>
        )
      }}
    </Answered>
  )
}

export function PaymentView({ now, digest }: { now: Now; digest: string }) {
  const answer = useAnswer(async () => {
    const purchase = await api<Purchase & { serials: readonly string[]; record?: string }>(`/purchases/${digest}`)
    return { purchase, decided: purchase.record === undefined ? undefined : await recordOf(now, purchase.record) }
  }, [digest])
  return (
    <Answered answer={answer}>
      {({ purchase, decided }) => (
        <Card title={`${purchase.user} bought ${purchase.item} from ${purchase.vendor}`} note={time(purchase.takenAt)}>
          <PurchaseTable purchases={[purchase]} now={now.at} />
          {decided ? (
            <>
              <Proof by={decided.by} signers={decided.record.value.signers} witnesses={decided.record.witnesses} />
              <Payments {...decided} only={digest} />
            </>
          ) : (
            <>
              <p class="note">
                {['approved', 'pending'].includes(purchase.answer)
                  ? "The ledger has not decided it yet: it waits until the user's block is full, or the auditor sends it."
                  : 'The auditor has not taken it, so it does not go to the ledger.'}
              </p>
              <p class="tokens">
                {purchase.serials.map(serial => (
                  <a key={serial} class="badge unknown" href={`/tokens/${serial}`}>
                    {serial}
                  </a>
                ))}
              </p>
            </>
          )}
        </Card>
      )}
    </Answered>
  )
}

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

export function UsersView() {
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
            head={['user', 'auditor', 'γ', 'W', 'not verified yet', 'cost so far']}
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
                risk,
              ])}
          />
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
                    blockSize === 0 ? 'nothing: blocked' : `${blockSize} of at first ${w0} tokens, ${model} model`,
                  ],
                  ['not verified yet', risk && `${risk.exposure.tokens} tokens, worth ${risk.exposure.amount}`],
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
                `${count(payments)} payments, worth ${worth}`,
                due,
                paid,
                open,
              ])}
            />
          </Card>
          <Card title="Newest purchases">
            <PurchaseTable purchases={now.purchases.filter(({ vendor: of }) => of === name)} now={now.at} />
          </Card>
        </>
      )}
    </Answered>
  )
}
