// `bank serve`: runs the bank as a separate process.
import { peerIdOf } from '../../proto/peer-id.ts'
import { identityOf } from '../shared/actor-home.ts'
import { CertificateChecks } from '../shared/identity.ts'
import type { Output } from '../shared/output.ts'
import { openBankHome } from './home.ts'
import { issuePolicyOf } from './policy.ts'

/** See `BankOptions`. */
export interface ServeOptions {
  readonly recover?: boolean
  readonly spending: boolean
}

/** Runs the bank until SIGINT or SIGTERM. Throws `already_running`, and why it could not start or continue. */
export async function serveBank(output: Output, { recover = false, spending }: ServeOptions): Promise<void> {
  const home = openBankHome(output.dir)
  const [{ askingLedger, serveMember }, { Bank }, { createBankServer }, { bankOperations }] = await Promise.all([
    import('../shared/serve.ts'),
    import('./bank.ts'),
    import('./service.ts'),
    import('./operations.ts'),
  ])
  await serveMember(home, output, async (log, signal) => {
    const checks = new CertificateChecks(home.roots, home.members)
    const policy = issuePolicyOf(home, checks)
    const { idleMs } = home.genesis.timing
    const bank = await askingLedger(output, log => Bank.open({ home, policy, recover, spending, log, signal }), {
      recover,
      idleMs,
      log,
    })
    return {
      title: 'the bank',
      state: () => String(bank.status().state),
      server: createBankServer(bank, bankOperations(bank, checks), { identity: identityOf(home), checks }),
      peerId: peerIdOf(home.key.publicKey),
      client: bank.client,
      failed: bank.failed,
      close: () => bank.close(),
    }
  })
}
