// Opens all that a vendor runs: its till, its channels and their routes. The heavy modules load only when they are needed.

import { bytesEqual } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { CertificateChecks } from '../common/http/identity.ts'
import type { Service } from '../common/http/server.ts'
import { channelsFolder, identityOf } from '../common/party/party-home.ts'
import { statOf } from '../common/runtime/files.ts'
import { abandon, shutDown } from '../common/runtime/shut-down.ts'
import type { VendorChannels, VendorChannelsOptions } from './channels/channels.ts'
import type { VendorHome } from './home.ts'
import { TillTabs } from './tabs/tabs.ts'
import type { TillCore, TillOptions } from './till.ts'

type Options = Pick<VendorChannelsOptions, 'log' | 'step'> & Pick<TillOptions, 'database'>

/** Opens a vendor with its routes, which do not listen yet. Throws like `openVendor`. */
export async function openVendorService(
  home: VendorHome,
  options: Options,
): Promise<Service & { readonly till: TillCore; readonly tabs: TillTabs }> {
  const { createVendorServer } = await import('./service.ts')
  const { till, channels, tabs } = await openVendor(home, options)
  const checks = new CertificateChecks(home.roots, home.members)
  return {
    till,
    tabs,
    server: createVendorServer(till, { identity: identityOf(home), checks }, channels),
    peerId: '',
    failed: Promise.race([till.failed, tabs.failed]),
    close: () =>
      shutDown(
        () => tabs.close(),
        () => till.close(),
      ),
  }
}

/**
 * Opens a till and its channels. The channels resume before the sales, because a dispute window may be running. Throws
 * what opening either throws. `channels` is undefined unless the config has them. Closing `tabs` closes them too.
 */
export async function openVendor(home: VendorHome, options: Options) {
  const { TillCore } = await import('./till.ts')
  let channels: VendorChannels | undefined
  const tabs = new TillTabs(home, () => openChannels(home, options))
  const first = async (): Promise<void> => {
    if (home.own.channels || (await hasOnlyTabs(home))) channels = await tabs.openChannels()
  }
  const till = await TillCore.open({ home, ...options, first, tabs }).catch(error => abandon(error, tabs))
  return { till, channels: channels?.streams, tabs }
}

/**
 * Opens a vendor's channels, and loads their modules only then. Throws `bad_config`, and what
 * opening them throws.
 */
async function openChannels(home: VendorHome, options: Options): Promise<VendorChannels> {
  const { VendorChannels } = await import('./channels/channels.ts')
  return VendorChannels.open({ home, settings: home.own.channels, ...options })
}

/**
 * For a till whose config has no channels: returns whether it has ever accepted a tab. Throws `bad_config` if it still
 * has money to claim in other channels.
 */
async function hasOnlyTabs(home: VendorHome): Promise<boolean> {
  if (!statOf(channelsFolder(home))) return false
  // If this short use finds damage, its read throws.
  const store = await (await import('../common/channel/store.ts')).openChannelStore(home, () => {})
  try {
    const open = (await store.unsettled()).find(channel => {
      const status = store.certified(channel)?.status
      if (!status || store.tab(channel) || status.state === 'settled' || Date.now() >= status.windowEnd) return false
      // Only a channel with something to claim counts. Otherwise a client could keep the till from starting by never
      // closing its channel.
      const isPaid = store.payment(channel, 1) && bytesEqual(store.channel(channel)!.terms.vendor, home.key.publicKey)
      return isPaid || store.progress(channel)?.claim || store.spareClaim(channel)
    })
    if (open)
      throw new MupibError('bad_config', `the config has no "channels", but channel ${open} is not settled`, {
        field: 'channels',
        hint: `put the settings back until all are closed: mupib channel close ${open} --vendor ${home.name}`,
      })
    return await store.hasTabs()
  } finally {
    await store.close()
  }
}
