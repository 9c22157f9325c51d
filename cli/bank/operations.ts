// Runs a command's operations on a bank with all its extensions: at its running service, or in this process.
import { once } from 'node:events'
import { connect } from 'node:net'
import type { Books } from '../../node/bank/accounts/books.ts'
import { bankOperations, booksCalls } from '../../node/bank/api/operations.ts'
import { type BankHome, openBankHome } from '../../node/bank/home.ts'
import { issuePolicyOf } from '../../node/bank/tokens/policy.ts'
import { type WireBooks, type WireOperations, wireOperations } from '../../node/extensions/bank-files/operations.ts'
import { joining, joiningOperations } from '../../node/extensions/joining/bank.ts'
import { identityOf, runningService } from '../../node/party/party-home.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { type Calls, localCalls, remoteCalls } from '../../node/platform/http/operation.ts'
import type { Invocation } from '../../node/platform/runtime/invocation.ts'
import { atMost } from '../../node/platform/runtime/timers.ts'
import { MupibError } from '../../proto/errors.ts'

/** The operations that need no ledger. */
export type BooksOperations = ReturnType<typeof booksCalls> & { readonly wires: WireOperations }
type BankOperations = Calls<typeof bankOperations & typeof joiningOperations> & BooksOperations

const wireCalls = (books: Books): WireOperations => localCalls(wireOperations, books as WireBooks)

/** Throws a failure to open the store. A bank that holds its store and its port, and has no run.json, is starting. */
async function failToOpen({ name, http }: BankHome, error: MupibError): Promise<never> {
  if (error.code !== 'store_locked' || http.port === 0) throw error
  const socket = connect(http.port, http.host)
  const isListening = await atMost(1_000, once(socket, 'connect')).catch(() => false)
  socket.destroy()
  if (!isListening) throw error
  throw new MupibError(error.code, `${name} is starting, and takes no commands yet`, {
    hint: 'its log says what it waits for',
    cause: error,
  })
}

/**
 * Runs `work` on the bank in a directory: through its service if that runs, and otherwise in this process. Throws what
 * `work` throws.
 */
export async function withBank<T>(
  output: Invocation,
  work: (operations: BankOperations) => Promise<T>,
  advice = '',
): Promise<T> {
  const running = runningService(output.dir, 'bank')
  const home = openBankHome(output.dir)
  if (running) {
    const at = [identityOf(home), running.http] as const
    return work({
      ...remoteCalls({ ...bankOperations, ...joiningOperations }, ...at),
      wires: remoteCalls(wireOperations, ...at),
    })
  }
  const [{ Bank }, { bankExtensions: extensions }, { openPartyStore }] = await Promise.all([
    import('../../node/bank/bank.ts'),
    import('../../node/extensions/bank.ts'),
    import('../../node/party/party-store.ts'),
  ])
  const policy = issuePolicyOf(home, new CertificateChecks(home.roots, home.members))
  const database = await openPartyStore(home, { extensions }).catch(error => failToOpen(home, error))
  output.progress(`no bank runs: this command opens its store and waits for the validators${advice}`)
  const bank = await Bank.open({ home, extensions, database, policy, isForCommand: true })
  try {
    const joiningCalls = localCalls(joiningOperations, bank.part(joining))
    return await work({ ...localCalls(bankOperations, bank), ...joiningCalls, wires: wireCalls(bank) })
  } finally {
    await bank.close()
  }
}

/**
 * Like `withBank`, for operations that need no ledger. With `offline`, a stopped bank's store is opened without the
 * validators, which throws like `withStore`.
 */
export async function withBooks<T>(
  output: Invocation,
  { offline }: { readonly offline?: boolean },
  work: (operations: BooksOperations) => Promise<T>,
): Promise<T> {
  if (!offline || runningService(output.dir, 'bank')) return withBank(output, work, '; --offline does without them')
  const [{ Books }, { withStore }] = await Promise.all([
    import('../../node/bank/accounts/books.ts'),
    import('../../node/extensions/bank.ts'),
  ])
  return withStore(openBankHome(output.dir), async context => {
    if (context.tokens.isRecovering()) output.progress('this store is an old copy whose recovery has not finished')
    const { lastItem } = context.notes
    const books = new Books(context)
    const result = await work({ ...booksCalls(books), wires: wireCalls(books) })
    if (context.notes.lastItem > lastItem)
      output.progress('this booking is not noted on the ledger yet: until the bank starts, a restore would lose it')
    return result
  })
}
