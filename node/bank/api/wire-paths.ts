// Where a running bank offers the operations on its real account. Each takes its argument as the body of a POST.
import type { WireOperations } from '../wires/operations.ts'

export const wirePaths: Readonly<Record<keyof WireOperations, string>> = {
  realAccount: '/wires/account',
  history: '/wires/history',
  list: '/wires/list',
  addDetails: '/wires/details',
  importPart: '/wires/import',
  waiting: '/wires/waiting',
  decisions: '/wires/decisions',
  decide: '/wires/decide',
  setPayee: '/payouts/payee',
  planBatch: '/payouts/plan',
  bookBatch: '/payouts/book',
  payouts: '/payouts/list',
}

/** Returns the operations as calls of a running bank. */
export const remoteWires = (call: (method: 'POST', path: string, body: unknown) => Promise<unknown>): WireOperations =>
  Object.fromEntries(
    Object.entries(wirePaths).map(([name, path]) => [name, (body: unknown = {}) => call('POST', path, body)]),
  ) as unknown as WireOperations
