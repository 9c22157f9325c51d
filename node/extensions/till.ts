// The till of every shipped program: the core, with channels, tabs and the settings of a paywall. Every command of a
// vendor imports this file, so the heavy modules load only when they are needed.

import type { FastifyInstance } from 'fastify'
import { bytesEqual } from '../../proto/bytes.ts'
import { MupibError } from '../../proto/errors.ts'
import { channelsFolder, identityOf } from '../party/party-home.ts'
import { CertificateChecks } from '../platform/http/identity.ts'
import { addOperationRoutes } from '../platform/http/operation.ts'
import type { ServerOptions, Service } from '../platform/http/server.ts'
import { statOf } from '../platform/runtime/files.ts'
import { object, optional, type Values } from '../platform/runtime/settings/table.ts'
import { abandon, shutDown } from '../platform/runtime/shut-down.ts'
import { openTillHome, tillSettings, type VendorHome } from '../till/home.ts'
import type { TillCore, TillOptions } from '../till/till.ts'
import { channelSettings } from './channels/seller/channel-settings.ts'
import type { VendorChannels, VendorChannelsOptions } from './channels/seller/channels.ts'
import type { StreamChannels } from './channels/seller/streams.ts'
import { paywallSettings } from './paywall/seller/paywall-settings.ts'
import { tabOperations } from './tabs/seller/operations.ts'
import { TillTabs } from './tabs/seller/tabs.ts'

export const vendorSettings = {
  ...tillSettings,
  ...paywallSettings,
  channels: optional(
    object(channelSettings),
    'the till accepts none',
    'terms for [channels](../specification/protocol.md#channels)',
  ),
}

type FullHome = VendorHome & { readonly own: Values<typeof vendorSettings> }

/** Opens a vendor's home with all its settings. Throws like `openTillHome`. */
export const openVendorHome = (dir: string, name?: string): FullHome => openTillHome(dir, name, vendorSettings)

/** All that a vendor runs. */
export interface OpenVendor {
  readonly home: FullHome
  readonly till: TillCore
  /** Undefined unless the config has channels. */
  readonly channels: StreamChannels | undefined
  /** Closing them closes `channels` too. */
  readonly tabs: TillTabs
}

type Options = Pick<VendorChannelsOptions, 'log' | 'step'> & Pick<TillOptions, 'database'>

/** Opens a vendor with its routes, which do not listen yet. Throws like `openVendor`. */
export async function openVendorService(home: FullHome, options: Options): Promise<Service & OpenVendor> {
  // The routes load first, so that loading them neither delays resumed sales nor fails while the till is open.
  await Promise.all([import('../till/service.ts'), import('./channels/seller/routes.ts')])
  const vendor = await openVendor(home, options)
  const { till, tabs } = vendor
  const checks = new CertificateChecks(home.roots, home.members)
  return {
    ...vendor,
    server: await createVendorServer(vendor, { identity: identityOf(home), checks }),
    peerId: '',
    failed: Promise.race([till.failed, tabs.failed]),
    close: () =>
      shutDown(
        () => tabs.close(),
        () => till.close(),
      ),
  }
}

/** Creates the routes of a till and its tabs, and those for channels if it accepts them. */
export async function createVendorServer(vendor: OpenVendor, options: ServerOptions): Promise<FastifyInstance> {
  const { till, channels, tabs } = vendor
  const { createTillServer } = await import('../till/service.ts')
  const { addChannelRoutes, channelHooks } = await import('./channels/seller/routes.ts')
  const server = createTillServer(till, options, channels && channelHooks(channels))
  if (channels) addChannelRoutes(server, channels)
  addOperationRoutes(server, tabOperations, tabs)
  return server
}

/**
 * Opens a till and its channels. The channels resume before the sales, because a dispute window may be running. Throws
 * what opening either throws.
 */
export async function openVendor(home: FullHome, options: Options): Promise<OpenVendor> {
  const { TillCore } = await import('../till/till.ts')
  let channels: VendorChannels | undefined
  const tabs = new TillTabs(home, () => openChannels(home, options))
  const first = async (): Promise<void> => {
    if (home.own.channels || (await hasOnlyTabs(home))) channels = await tabs.openChannels()
  }
  const till = await TillCore.open({ home, ...options, first }).catch(error => abandon(error, tabs))
  return { home, till, channels: channels?.streams, tabs }
}

/**
 * Opens a vendor's channels, and loads their modules only then. Throws `bad_config`, and what
 * opening them throws.
 */
async function openChannels(home: FullHome, options: Options): Promise<VendorChannels> {
  const { VendorChannels } = await import('./channels/seller/channels.ts')
  return VendorChannels.open({ home, settings: home.own.channels, ...options })
}

/**
 * For a till whose config has no channels: returns whether it has ever accepted a tab. Throws `bad_config` if it still
 * has money to claim in other channels.
 */
async function hasOnlyTabs(home: VendorHome): Promise<boolean> {
  if (!statOf(channelsFolder(home))) return false
  // If this short use finds damage, its read throws.
  const store = await (await import('./channels/store.ts')).openChannelStore(home, () => {})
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
