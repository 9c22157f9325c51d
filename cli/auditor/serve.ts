// `auditor serve`: runs the auditor as a separate process.

import { openAuditorHome } from '../../node/auditor/home.ts'
import { identityOf } from '../../node/party/party-home.ts'
import type { PartyLog } from '../../node/party/party-log.ts'
import { shutDown } from '../../node/platform/runtime/shut-down.ts'
import { peerIdOf } from '../../proto/crypto/peer-id.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Output } from '../terminal/output.ts'

/** Runs the auditor until SIGINT or SIGTERM. Throws `already_running`, and why it could not start or continue. */
export async function serveAuditor(
  output: Output,
  recover: boolean,
  without: readonly string[],
  standby = false,
): Promise<void> {
  if (without.length > 0 && !recover) throw new MupibError('usage', '--without needs --recover')
  const home = openAuditorHome(output.dir)
  const [
    { askingLedger },
    { serveMember },
    { Auditor },
    { createAuditorServer },
    { measureAuditor },
    { auditorExtensions },
  ] = await Promise.all([
    import('../terminal/serve.ts'),
    import('../terminal/serve-member.ts'),
    import('../../node/auditor/auditor.ts'),
    import('../../node/auditor/service.ts'),
    import('../../node/auditor/reports/metrics.ts'),
    import('../../node/extensions/auditor.ts'),
  ])
  await serveMember(home, output, { recover, standby }, async ({ log, ...start }) => {
    const { idleMs } = home.genesis.timing
    const open = (log: PartyLog) =>
      Auditor.open({ home, extensions: auditorExtensions, recover, without, log, ...start })
    const auditor = await askingLedger(output, open, { recover, idleMs, log })
    const options = { identity: identityOf(home), checks: auditor.checks }
    return {
      title: 'the auditor',
      server: createAuditorServer(auditor, options),
      measure: registry => measureAuditor(registry, auditor),
      peerId: peerIdOf(home.key.publicKey),
      client: auditor.client,
      afterRenewal: () => auditor.flush(),
      failed: auditor.failed,
      close: () =>
        shutDown(
          () => auditor.flushSoon(),
          () => auditor.close(),
        ),
    }
  })
}
