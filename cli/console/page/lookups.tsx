// What can be looked up: blocks, records, tokens and payments. What validators certified is verified before it is shown.
import type { TokenPayment } from '../../../node/auditor/reports/tokens.ts'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { counted } from '../../../proto/formatting.ts'
import { formatAmount } from '../../../proto/money.ts'
import { hasSerial, serialText } from '../../../proto/payment/serial.ts'
import type { ProvedBlock } from '../../../proto/proof.ts'
import { parseSerial } from '../../../proto/serial.ts'
import type { RecordVerdict, TokenVerdict } from '../../../proto/verdict.ts'
import type { Now, Purchase } from '../api.ts'
import type { ShownToken } from '../lookups.ts'
import { api } from './client.ts'
import { PurchaseTable } from './network.tsx'
import { Answered, Badge, Card, count, Facts, Gaps, Hex, nodesOf, Table, time, useAnswer, verdicts } from './parts.tsx'
import { RecordLink, Spread } from './spread.tsx'
import { type ShownRecord, type Trusted, trusted, type Verified, verifiedBlock, verifiedRecord } from './verify.ts'

/** Says of something that the page shows whether it was certified, by whom, and who says otherwise. */
function Proof({ by: { epochs }, of: { value, witnesses } }: { by: Trusted; of: Verified<ProvedBlock> }) {
  const { epoch, signers } = value
  const names = signers.map(signer => epochs.at(epoch)!.validators[signer]!.name).join(', ')
  const hasEnded = epochs.hasEnded(epoch)
  return (
    <div class="proof">
      <p>
        <Badge kind={hasEnded ? 'unknown' : 'pass'}>verified in this browser</Badge> certified by {names} in epoch{' '}
        {epoch}
        {hasEnded && ', which has ended: whoever has collected its keys could have forged this'}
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

/** The manual's words for those reasons of the verdict 00 that are not an unknown token. */
const lateWords: Partial<{ [Reason in TokenVerdict['reason']]: string }> = {
  expired: 'expired',
  payload_decided: 'in a payment that has already failed',
}

function TokenBadge({ by, token }: { by: Trusted; token: TokenVerdict }) {
  const { verdict, reason } = token
  const serial = serialText(by.members, token.bank, token.publication, token.index)
  const word = verdict === '00' ? (lateWords[reason] ?? 'unknown') : verdicts.find(([code]) => code === verdict)![1]
  return (
    <a
      class={`badge ${verdict === '11' ? 'pass' : 'fail'}`}
      href={`/tokens/${serial}`}
      title={`${reason.replaceAll('_', ' ')}${token.charged ? ', charged to the user' : ''}`}
    >
      {serial}: {verdict} {word}
    </a>
  )
}

type Record = { readonly by: Trusted; readonly record: Verified<ShownRecord> }

const recordOf = async (now: Now, digest: string): Promise<Record> => ({
  by: await trusted(),
  record: await verifiedRecord(nodesOf(now), digest),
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

/** The records of a block, or the token blocks of a batch. */
const Records = ({ by, of }: { by: Trusted; of: readonly RecordVerdict[] }) => (
  <Table
    head={['record', 'kind', 'signed by', 'holds', 'refused']}
    rows={of.map(({ record, kind, signer, transactions: held, refusal }) => [
      <RecordLink key="" digest={record} />,
      kind,
      by.members.ofCertificate(signer)?.name ?? <Hex of={signer} />,
      held === 0 ? '' : counted(count(held), kind === 'tokenBatch' ? 'token block' : 'payment'),
      refusal ?? '',
    ])}
  />
)

/** A record that is not decided yet has no verdict to show, but may have spread already. */
export const RecordView = ({ now, digest }: { now: Now; digest: string }) => (
  <>
    <DecidedRecord now={now} digest={digest} />
    <Spread now={now} record={digest} of="it" />
  </>
)

function DecidedRecord({ now, digest }: { now: Now; digest: string }) {
  const answer = useAnswer(() => recordOf(now, digest), [digest])
  return (
    <Answered answer={answer}>
      {({ by, record }) => {
        const { verdict, height, transactions, batch, blocks } = record.value
        const { kind, number, signer, refusal, user } = verdict
        return (
          <Card
            title={`${kind === 'tokenBatch' ? 'Batch' : `Record ${number}`} of ${by.members.ofCertificate(signer)?.name ?? 'the authority or a later member'}`}
            note={kind}
          >
            <Proof by={by} of={record} />
            <Facts
              of={[
                ['digest', <code key="">{digest}</code>],
                [
                  'block',
                  <a key="" href={`/blocks/${height}`}>
                    {count(height)}
                  </a>,
                ],
                ['batch', batch && <RecordLink digest={batch} />],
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
            {blocks.length > 0 && <Records by={by} of={blocks} />}
          </Card>
        )
      }}
    </Answered>
  )
}

export function BlockView({ now, height }: { now: Now; height: number }) {
  const names = nodesOf(now)
  const answer = useAnswer(async () => ({ by: await trusted(), block: await verifiedBlock(names, height) }), [height])
  return (
    <Answered answer={answer}>
      {({ by, block, block: { value } }) => (
        <Card title={`Block ${count(height)}`} note={time(value.time)}>
          <p class="pager">
            {height > 0 && <a href={`/blocks/${height - 1}`}>← block {count(height - 1)}</a>}{' '}
            <a href={`/blocks/${height + 1}`}>block {count(height + 1)} →</a>
          </p>
          <Proof by={by} of={block} />
          <Facts of={[['digest', <code key="">{value.block}</code>]]} />
          {value.records.length === 0 && <p class="note">No records: a block that shows that the network is alive.</p>}
          {value.records.length > 0 && <Records by={by} of={value.records} />}
        </Card>
      )}
    </Answered>
  )
}

const PaymentOf = ({ digest, user }: TokenPayment) => (
  <>
    with payment{' '}
    <a href={`/payments/${digest}`}>
      <Hex of={digest} />
    </a>{' '}
    of <a href={`/users/${user}`}>{/^[0-9a-f]{64}$/.test(user) ? <Hex of={user} /> : user}</a>
  </>
)

/** A use that a record has decided. `isConsuming` if a validator says that this one has consumed the token. */
type Decided = TokenPayment & { readonly record: string; readonly isConsuming?: boolean }

/** Returns the certified verdicts on a serial in one payment. Throws `bad_proof` if the record does not bear out the use. */
async function verdictsOn(now: Now, serial: string, { record: digest, digest: payment, isConsuming }: Decided) {
  const { by, record } = await recordOf(now, digest)
  const tokens = record.value.transactions
    .flatMap(({ payload, tokens }) => (payload === payment ? tokens : []))
    .filter(hasSerial(by.members, parseSerial(serial)))
  if (tokens.some(({ use }) => !isConsuming || use === 'consumed')) return { by, record, tokens }
  throw new MupibError('bad_proof', `the record ${digest} does not have the use of ${serial} that it was said to have`)
}

function DecidedUse({ now, serial, use }: { now: Now; serial: string; use: Decided }) {
  const answer = useAnswer(() => verdictsOn(now, serial, use), [serial, use.record, use.digest])
  return (
    <Answered answer={answer}>
      {({ by, record, tokens }) => {
        const { height, verdict, time: decidedAt } = record.value
        return (
          <>
            <strong>{verdict.user ? 'paid' : 'returned'}</strong>{' '}
            {verdict.user ? <PaymentOf {...use} /> : 'to its bank'}
            <p class="tokens">
              {tokens.map((token, at) => (
                <TokenBadge key={at} by={by} token={token} />
              ))}
              {tokens.some(({ use }) => use === 'consumed') ? 'consumed' : 'decided'} by record
              <RecordLink digest={use.record} /> in <a href={`/blocks/${height}`}>block {count(height)}</a>
              <small>{time(decidedAt)}</small>
            </p>
            <Proof by={by} of={record} />
          </>
        )
      }}
    </Answered>
  )
}

/** Returns the use that has consumed the token, and then all others that auditors know. */
function usesIn({ history, uses: { rows } }: ShownToken): (TokenPayment | Decided)[] {
  if (!history?.consumed) return [...rows]
  const { payload: digest, record, user } = history.consumed
  // The auditor may not have heard yet that its block is decided.
  const same = rows.find(use => use.digest === digest && (use.record ?? record) === record)
  return [{ digest, record, user: same?.user ?? user, isConsuming: true }, ...rows.filter(use => use !== same)]
}

export function TokenView({ now, serial }: { now: Now; serial: string }) {
  const answer = useAnswer(() => api<ShownToken>(`/tokens/${encodeURIComponent(serial)}`), [serial])
  return <Answered answer={answer}>{token => <Token now={now} serial={serial} token={token} />}</Answered>
}

function Token({ now, serial, token }: { now: Now; serial: string; token: ShownToken }) {
  const { history } = token
  const { state = 'never published', consumed, redemption } = history ?? {}
  const uses = usesIn(token)
  const isWaiting = state === 'unspent' && uses.some(({ record }) => record === undefined)
  return (
    <>
      <Card title={`Token ${serial}`} note={isWaiting ? 'paid, not decided yet' : state}>
        <Gaps of={token.uses.gaps} />
        <ol class="steps">
          {history && (
            <li>
              <strong>issued</strong> {time(history.issuedAt)} by {history.bank}, worth{' '}
              {formatAmount(history.value, now.currency)}; to be paid by {time(history.payBy)}
            </li>
          )}
          {uses.map(({ record, ...use }) => (
            <li key={`${record} ${use.digest}`}>
              {record ? (
                <DecidedUse now={now} serial={serial} use={{ ...use, record }} />
              ) : (
                <>
                  <strong>paid</strong> <PaymentOf {...use} />, by the auditor's word; not decided yet
                </>
              )}
            </li>
          ))}
          {redemption && (
            <li>
              <strong>redeemed</strong> {time(redemption.time)}: the bank paid the auditor with key{' '}
              <Hex of={redemption.auditor} />
            </li>
          )}
          {!consumed && !isWaiting && (
            <li>
              <strong>{state}</strong>{' '}
              {state === 'expired' ? time(history!.expiry) : "by the validators' word, which has no proof"}
            </li>
          )}
        </ol>
      </Card>
      {history && (
        <Spread now={now} record={`${history.bank}-${parseSerial(serial).publication}`} of="its publication" />
      )}
      {consumed && (
        <Spread
          now={now}
          record={consumed.record}
          of={consumed.kind === 'tokenBlock' ? 'its token block' : 'its return'}
        />
      )}
    </>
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
        <>
          <Card
            title={`${purchase.user} bought ${purchase.item} from ${purchase.vendor}`}
            note={time(purchase.takenAt)}
          >
            <PurchaseTable purchases={[purchase]} now={now} />
            {decided ? (
              <>
                <Proof by={decided.by} of={decided.record} />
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
          {purchase.record && <Spread now={now} record={purchase.record} of="its token block" />}
        </>
      )}
    </Answered>
  )
}
