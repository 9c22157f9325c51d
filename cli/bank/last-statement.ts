// `bank last-statement`: what a bank has paid from and into an auditor's account, as a file that outlasts the bank.
// It takes only the store, because validators no longer answer a bank that has ended.
import { appendFileSync, renameSync, writeFileSync } from 'node:fs'
import { syncPath } from '../../node/storage/folders.ts'
import { openLevelDatabase } from '../../node/storage/level-database.ts'
import { bytesOfHex } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { statementToText } from '../shared/authorization.ts'
import { removeFile } from '../shared/files.ts'
import { MemberBook } from '../shared/member-book.ts'
import { outputFile } from '../shared/output-paths.ts'
import { AccountStore } from './account-store.ts'
import type { AccountId } from './accounts.ts'
import { openBankHome } from './home.ts'
import { lastStatementFile, rowToJson } from './json.ts'
import { statementOf } from './statements.ts'
import { BankStore } from './store.ts'

const line = (value: object): string => `${JSON.stringify(value)}\n`

/** Yields the lines of an account's rows, page by page. That of a transfer has the `order` that the auditor signed. */
async function* pagesOf(accounts: AccountStore, account: AccountId): AsyncGenerator<string[]> {
  const page = (after: number) => statementOf({ accounts }, account, after)
  for (let rows = await page(0); rows.length > 0; rows = await page(rows.at(-1)!.entry))
    yield rows.map(row => {
      const order = row.payee && statementToText(accounts.transfer(account, row.reference)!.signed)
      return line({ ...rowToJson(row), order })
    })
}

/**
 * Writes the file into the folder `out`, as JSON lines: a heading, the rows, and their number. It has no rows if the
 * auditor has no account. Throws `usage`, `not_admitted`, `store_locked` while the bank runs, and `store_behind` if its
 * recovery has not finished.
 */
export async function writeLastStatement(dir: string, auditor: string, out: string) {
  const { name: bank, network, store, members } = openBankHome(dir)
  const file = outputFile(lastStatementFile(out, bank))
  const draft = `${file}.tmp`
  const database = await openLevelDatabase(store, { genesisHash: bytesOfHex(network), createIfMissing: false })
  try {
    if (new BankStore(database).isRecovering())
      throw new MupibError('store_behind', `the store of ${bank} is an old copy, and lacks some of what it has paid`)
    await (await MemberBook.open(members, database)).close()
    members.named('auditor', auditor)
    const accounts = new AccountStore(database)
    const account = accounts.accountNamed('auditor', auditor)
    let rows = 0
    writeFileSync(draft, line({ network, bank, auditor, time: Date.now() }))
    for await (const lines of account ? pagesOf(accounts, account) : []) {
      appendFileSync(draft, lines.join(''))
      rows += lines.length
    }
    appendFileSync(draft, line({ rows }))
    syncPath(draft)
    renameSync(draft, file)
    syncPath(out)
    return { file, rows, hasAccount: account !== undefined }
  } finally {
    await database.close()
    removeFile(draft)
  }
}
