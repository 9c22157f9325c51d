// `vendor serve`: runs the till as a separate process.

import { join } from 'node:path'
import { CertificateChecks } from '../../node/common/http/identity.ts'
import { identityOf } from '../../node/common/party/party-home.ts'
import { statOf } from '../../node/common/runtime/files.ts'
import { abandon, shutDown } from '../../node/common/runtime/shut-down.ts'
import type { VendorChannels, VendorChannelsOptions } from '../../node/till/channels/channels.ts'
import { openVendorHome, type VendorHome } from '../../node/till/home.ts'
import type { TillOptions } from '../../node/till/till.ts'
import { bytesEqual } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Output } from '../terminal/output.ts'

/**
 * Runs the till until SIGINT or SIGTERM. `step`, if given, replaces the vendor's rules in channels. Throws
 * `already_running`, and why the till could not start or continue.
 */
export async function serveVendor(
  output: Output,
  name: string | undefined,
  step?: VendorChannelsOptions['step'],
): Promise<void> {
  const home = openVendorHome(output.dir, name)
  const [{ serveParty }, { createVendorServer }] = await Promise.all([
    import('../terminal/serve.ts'),
    import('../../node/till/service.ts'),
  ])
  await serveParty(home, output, async log => {
    const { till, channels } = await openVendor(home, { log, step })
    const options = { identity: identityOf(home), checks: new CertificateChecks(home.roots, home.members) }
    return {
      title: `the vendor ${home.name}`,
      server: createVendorServer(till, options, channels),
      peerId: '',
      failed: channels ? Promise.race([till.failed, channels.failed]) : till.failed,
      close: () =>
        shutDown(
          () => channels?.close(),
          () => till.close(),
        ),
    }
  })
}

type Options = Pick<VendorChannelsOptions, 'log' | 'step'> & Pick<TillOptions, 'database'>

/**
 * Opens a till and its channels. The channels resume before the sales, because a dispute window may be running. Throws
 * what opening either throws.
 */
export async function openVendor(home: VendorHome, options: Options) {
  const { Till } = await import('../../node/till/till.ts')
  let channels: VendorChannels | undefined
  const first = async (): Promise<void> => {
    channels = await openChannels(home, options)
  }
  const till = await Till.open({ home, ...options, first }).catch(error => abandon(error, channels))
  return { till, channels }
}

/**
 * Opens a vendor's channels if its config has them, and loads their modules only then. Throws `bad_config`, and what
 * opening them throws.
 */
async function openChannels(home: VendorHome, options: Options): Promise<VendorChannels | undefined> {
  const settings = home.own.channels
  if (!settings) return checkNoneOpen(home)
  const { VendorChannels } = await import('../../node/till/channels/channels.ts')
  return VendorChannels.open({ home, settings, ...options })
}

/** Throws `bad_config` if a till that takes no channels still has money to claim in some. */
async function checkNoneOpen(home: VendorHome): Promise<undefined> {
  if (!statOf(join(home.dir, 'channels'))) return
  const store = await (await import('../../node/common/channel/store.ts')).openChannelStore(home)
  try {
    const open = (await store.unsettled()).find(channel => {
      const status = store.certified(channel)?.status
      if (!status || status.state === 'settled' || Date.now() >= status.windowEnd) return false
      // Only a channel with something to claim counts. Otherwise a client could keep the till from starting by never
      // closing its channel.
      const isPaid = store.payment(channel, 1) && bytesEqual(store.channel(channel)!.terms.vendor, home.key.publicKey)
      return isPaid || store.progress(channel)?.claim
    })
    if (open)
      throw new MupibError('bad_config', `the config has no "channels", but channel ${open} is not settled`, {
        field: 'channels',
        hint: `put the settings back until all are closed: mupib channel close ${open} --vendor ${home.name}`,
      })
  } finally {
    await store.close()
  }
}
