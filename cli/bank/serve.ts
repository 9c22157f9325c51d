// `bank serve`: runs the bank as a separate process.

import { openBankHome } from '../../node/bank/home.ts'
import { issuePolicyOf } from '../../node/bank/tokens/policy.ts'
import { accountWarnings } from '../../node/extensions/bank-files/warnings.ts'
import { identityOf } from '../../node/party/party-home.ts'
import { commandReachMs } from '../../node/party/reach-ledger.ts'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { atMost } from '../../node/platform/runtime/timers.ts'
import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import { counted } from '../../proto/formatting.ts'
import type { Output } from '../terminal/output.ts'

/** See `BankOptions`. */
export interface ServeOptions {
  readonly recover?: boolean
  readonly standby?: boolean
  readonly spending: boolean
}

/** Runs the bank until SIGINT or SIGTERM. Throws `already_running`, and why it could not start or continue. */
export async function serveBank(
  output: Output,
  { recover = false, standby = false, spending }: ServeOptions,
): Promise<void> {
  const home = openBankHome(output.dir)
  const [{ askingLedger }, { serveMember }, { Bank }, { bankExtensions }, { createBankServer }, { measureBank }] =
    await Promise.all([
      import('../terminal/serve.ts'),
      import('../terminal/serve-member.ts'),
      import('../../node/bank/bank.ts'),
      import('../../node/extensions/bank.ts'),
      import('../../node/bank/api/service.ts'),
      import('../../node/bank/metrics.ts'),
    ])
  await serveMember(home, output, { recover, standby }, async ({ log, ...start }) => {
    for (const message of accountWarnings(home)) log({ kind: 'config_warning', message })
    const checks = new CertificateChecks(home.roots, home.members)
    const policy = issuePolicyOf(home, checks)
    const { idleMs } = home.genesis.timing
    const bank = await askingLedger(
      output,
      log => Bank.open({ extensions: bankExtensions, home, policy, recover, spending, log, ...start }),
      {
        recover,
        idleMs,
        log,
      },
    )
    // BN11 in node/bank/notes/notary.ts. If a lost store's publication wins, `bank.failed` ends the service with `store_behind`.
    if (recover && spending) await atMost(commandReachMs, bank.fence()).catch(() => {})
    const { length } = await bank.missing()
    if (length > 0)
      output.progress(`nobody can spend while ${counted(length, 'item is', 'items are')} missing: mupib bank missing`)
    return {
      title: 'the bank',
      state: () => String(bank.status().state),
      server: createBankServer(bank, { identity: identityOf(home), checks }),
      measure: registry => measureBank(registry, bank),
      peerId: peerIdOf(home.key.publicKey),
      client: bank.client,
      afterRenewal: () => bank.afterRenewal(),
      failed: bank.failed,
      close: () => bank.close(),
    }
  })
}
