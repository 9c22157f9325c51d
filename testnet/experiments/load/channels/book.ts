// Reads how the bank accounts for channels at the end of a run.
import { Books } from '../../../../node/bank/accounts/books.ts'
import { type StatementOfJson, wholeStatement } from '../../../../node/bank/api/json.ts'
import { booksCalls } from '../../../../node/bank/api/operations.ts'
import type { FullContext } from '../../../../node/extensions/bank.ts'
import { readCertificateFile } from '../../../../node/party/party-home.ts'
import { toMupibError } from '../../../../node/platform/runtime/errors.ts'
import { toHex } from '../../../../proto/bytes.ts'
import type { Digest } from '../../../../proto/crypto/hash.ts'
import { type Operator, statementAt } from '../../../load/network-client.ts'
import type { Actor } from '../../../network/folders.ts'
import type { EventOf } from '../../checkers/inquiry.ts'
import type { Seen } from '../../history.ts'

type Status = Omit<EventOf<'channelStatus'>, 'type' | 'at'>

/** What a bank has on channels and accounts. */
export interface ChannelBooks {
  /** Undefined for a channel that was never opened. */
  status(channel: Digest): Promise<Status | undefined>
  statement(key: string): Promise<StatementOfJson>
  reputation(key: string): Promise<{ readonly reputation: number }>
}

/** Asks a running bank. */
export const booksAt = (bank: Operator): ChannelBooks => ({
  status: channel =>
    bank<{ status?: Status }>('GET', `/channels/${channel}`).then(
      ({ status }) => status,
      error => (toMupibError(error).code === 'not_found' ? undefined : Promise.reject(error)),
    ),
  statement: key => statementAt(bank, key),
  reputation: key => bank('GET', `/reputation/${key}`),
})

/** Reads the store of a stopped bank. */
export const booksIn = (context: FullContext): ChannelBooks => ({
  async status(channel) {
    const status = context.channels.file(channel)?.status
    return status && { ...status, paid: `${status.paid}`, returned: `${status.returned}` }
  },
  statement: key => wholeStatement(after => booksCalls(new Books(context)).statement({ key, after })),
  reputation: key => context.reputations.of(key),
})

/** Reports how the channels ended, their escrow, and the parties' balances and reputations. Throws if the bank does not answer. */
export async function readChannelBooks(
  bank: ChannelBooks,
  parties: readonly Actor[],
  channels: readonly Extract<Seen, { type: 'channel' }>[],
  see: (seen: Seen) => void,
): Promise<void> {
  for (const { channel } of channels) {
    const status = await bank.status(channel)
    if (!status) continue
    const { state, by, index, paid, returned, contestedAt } = status
    see({ type: 'channelStatus', channel, state, by, index, paid, returned, contestedAt })
  }
  const statements = new Map<string, StatementOfJson>()
  for (const { name, certificateFile } of parties) {
    const key = toHex(readCertificateFile(certificateFile).facts.publicKey)
    const statement = await bank.statement(key)
    const { reputation } = await bank.reputation(key)
    statements.set(name, statement)
    const deposited = String(BigInt(sumOf(statement, 'deposit')) + BigInt(sumOf(statement, 'debit')))
    see({ type: 'account', party: name, deposited, balance: statement.account.balance, reputation })
  }
  for (const { channel, client, till } of channels) {
    const escrowed = -BigInt(sumOf(statements.get(client)!, 'escrow', channel))
    if (escrowed === 0n) continue
    const returned = sumOf(statements.get(client)!, 'settle', channel)
    const paid = sumOf(statements.get(till)!, 'settle', channel)
    const hasLeft = [client, till].some(name =>
      statements.get(name)!.rows.some(({ kind, reference }) => kind === 'settle' && reference === channel),
    )
    const held = hasLeft ? '0' : `${escrowed}`
    see({ type: 'escrow', channel, escrowed: `${escrowed}`, paid, returned, held })
  }
}

const sumOf = ({ rows }: StatementOfJson, kind: string, reference?: string): string =>
  rows
    .filter(row => row.kind === kind && (reference === undefined || row.reference === reference))
    .reduce((sum, { amount }) => sum + BigInt(amount), 0n)
    .toString()
