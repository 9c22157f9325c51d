// `bank last-statement`: what a bank has paid from and into an auditor's account, as a file that outlasts the bank.
// It reads only the store, because validators no longer answer a bank that has ended.
import { appendFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { AccountStore } from '../../node/bank/accounts/account-store.ts'
import type { AccountId } from '../../node/bank/accounts/accounts.ts'
import { checkRecovered } from '../../node/bank/accounts/books.ts'
import { statementOf } from '../../node/bank/accounts/statements.ts'
import { rowToJson } from '../../node/bank/api/json.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { withStore } from '../../node/extensions/bank.ts'
import { lastStatementFile } from '../../node/party/party-home.ts'
import { removeFile } from '../../node/platform/runtime/files.ts'
import { syncPath } from '../../node/platform/runtime/folders.ts'
import { statementToText } from '../../proto/payment/authorization.ts'
import { outputFile } from '../terminal/output-paths.ts'

const line = (value: object): string => `${JSON.stringify(value)}\n`

/** Yields the lines of an account's rows, page by page. A transfer's line has the `order` that the auditor signed. */
async function* pagesOf(accounts: AccountStore, account: AccountId): AsyncGenerator<string[]> {
  const page = (after: number) => statementOf({ accounts }, account, { after })
  for (let rows = await page(0); rows.length > 0; rows = await page(rows.at(-1)!.entry))
    yield rows.map(row => {
      const order = row.payee && statementToText(accounts.transfer(account, row.reference)!.signed)
      return line({ ...rowToJson(row), order })
    })
}

/**
 * Writes the file into the folder `out`, as JSON lines: a heading, the rows, and their number. It has no rows if the
 * auditor has no account. Throws `usage`, `not_admitted`, and like `withStore` and `checkRecovered`.
 */
export async function writeLastStatement(dir: string, auditor: string, out: string) {
  const home = openBankHome(dir)
  const { name: bank, network, members } = home
  const file = outputFile(lastStatementFile(out, bank))
  const draft = `${file}.tmp`
  return withStore(home, async context => {
    const { accounts } = context
    checkRecovered(context)
    members.named('auditor', auditor)
    const account = accounts.accountNamed('auditor', auditor)
    let rows = 0
    try {
      writeFileSync(draft, line({ network, bank, auditor, time: Date.now() }), { mode: 0o600 })
      for await (const lines of account ? pagesOf(accounts, account) : []) {
        appendFileSync(draft, lines.join(''))
        rows += lines.length
      }
      appendFileSync(draft, line({ rows }))
      syncPath(draft)
      renameSync(draft, file)
    } finally {
      removeFile(draft)
    }
    syncPath(dirname(file))
    return { file, rows, hasAccount: account !== undefined }
  })
}
