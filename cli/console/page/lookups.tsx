// What can be looked up: blocks, records, tokens and payments. What validators certified is verified before it is shown.
import type { ComponentChildren } from 'preact'
import { toHex } from '../../../proto/bytes.ts'
import { MupibError } from '../../../proto/errors.ts'
import { counted } from '../../../proto/formatting.ts'
import { formatAmount } from '../../../proto/money.ts'
import { hasSerial, placeOf, serialText } from '../../../proto/payment/serial.ts'
import type { ProvedBlock } from '../../../proto/proof.ts'
import { parseSerial } from '../../../proto/serial.ts'
import type { RecordVerdict, TokenVerdict } from '../../../proto/verdict.ts'
import type { TokenHistory } from '../../token/show.ts'
import type { Gathered, Now, Purchase } from '../api.ts'
import { api } from './client.ts'
import { PurchaseTable } from './network.tsx'
import { Answered, Badge, Card, count, Facts, Gaps, Hex, Table, time, useAnswer } from './parts.tsx'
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

type Record = { readonly by: Trusted; readonly record: Verified<ShownRecord> }

/** A standby may be an archive, which has what the validators have pruned. */
const nodesOf = ({ validators, others }: Now): string[] => [...validators, ...others].map(({ name }) => name)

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
    <Spread record={digest} of="it" />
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
    const uses = await api<Gathered<Purchase>>(`/uses/${encodeURIComponent(serial)}`)
    return { token, uses, use: token.consumed && (await consumptionOf(now, serial, token.consumed.record)) }
  }, [serial])
  return (
    <Answered answer={answer}>
      {({ token, uses, use }) => {
        const { redemption } = token
        const { consumed, decided } = use ?? {}
        const height = decided?.record.value.height
        const steps: [string, ComponentChildren][] = [
          [
            'issued',
            `${time(token.issuedAt)} by ${token.bank}, worth ${formatAmount(token.value, now.currency)}; to be paid by ${time(token.payBy)}`,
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
        const others = uses.rows.filter(({ digest }) => digest !== consumed?.payload)
        for (const { digest, user, answer: said } of others)
          steps.push([
            said === 'approved' ? (consumed ? 'spent twice' : 'paid') : 'offered',
            <>
              with payment{' '}
              <a href={`/payments/${digest}`}>
                <Hex of={digest} />
              </a>{' '}
              of <a href={`/users/${user}`}>{user}</a>, by the auditor's word: {said}
            </>,
          ])
        const isPaid = token.state === 'unspent' && others.some(one => one.answer === 'approved')
        if (isPaid)
          steps.push(['not decided yet', 'the validators asked know of no use on the ledger; that has no proof'])
        else if (!consumed)
          steps.push([
            token.state,
            token.state === 'expired' ? time(token.expiry) : 'the validators asked know of no use; that has no proof',
          ])
        return (
          <>
            <Card title={`Token ${serial}`} note={isPaid ? 'paid, not decided yet' : token.state}>
              <Gaps of={uses.gaps} />
              <ol class="steps">
                {steps.map(([what, words], at) => (
                  <li key={at}>
                    <strong>{what}</strong> {words}
                  </li>
                ))}
              </ol>
              {decided && <Proof by={decided.by} of={decided.record} />}
              {decided && consumed && <Payments {...decided} only={consumed.payload} />}
            </Card>
            <Spread record={`${token.bank}-${parseSerial(serial).publication}`} of="its publication" />
            {consumed && (
              <Spread record={consumed.record} of={consumed.user === undefined ? 'its return' : 'its token block'} />
            )}
          </>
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
          {purchase.record && <Spread record={purchase.record} of="its token block" />}
        </>
      )}
    </Answered>
  )
}
