// Reads how the bank accounts for channels at the end of a run.
import type { StatementOfJson } from '../../../cli/bank/json.ts'
import { readCertificateFile } from '../../../cli/shared/actor-home.ts'
import { toMupibError } from '../../../cli/shared/errors.ts'
import { toHex } from '../../../proto/bytes.ts'
import type { EventOf } from '../../experiments/checkers/inquiry.ts'
import type { Seen } from '../../experiments/history.ts'
import type { Actor } from '../../network/folders.ts'
import { type Operator, statementAt } from '../market.ts'

interface BankChannel {
  readonly status?: Omit<EventOf<'channelStatus'>, 'type' | 'at'>
}

/** Reports how the channels ended, their escrow, and the parties' balances and reputations. Throws if the bank does not answer. */
export async function readChannelBooks(
  bank: Operator,
  parties: readonly Actor[],
  channels: readonly Extract<Seen, { type: 'channel' }>[],
  see: (seen: Seen) => void,
): Promise<void> {
  for (const { channel } of channels) {
    try {
      const { status } = await bank<BankChannel>('GET', `/channels/${channel}`)
      if (!status) continue
      const { state, by, index, paid, returned, contestedAt } = status
      see({ type: 'channelStatus', channel, state, by, index, paid, returned, contestedAt })
    } catch (error) {
      // the bank refused to open it
      if (toMupibError(error).code !== 'not_found') throw error
    }
  }
  const statements = new Map<string, StatementOfJson>()
  for (const { name, certificateFile } of parties) {
    const key = toHex(readCertificateFile(certificateFile).facts.publicKey)
    const statement = await statementAt(bank, key)
    const { reputation } = await bank<{ reputation: number }>('GET', `/reputation/${key}`)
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
