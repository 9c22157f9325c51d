// A vendor's config.json, in addition to what all services have: {"bank", "auditors"?, "checkTokens"?, "prices"?,
// "refuseUnlisted"?, "trustFloor"?, "responses"?, "channels"?}.

import type { FieldReader } from '../../proto/field-reader.ts'
import { limits } from '../../proto/limits.ts'
import { parseAmount } from '../../proto/money.ts'
import { informationLimits } from '../../proto/payment/information.ts'
import { currencyIn } from '../common/party/currency-note.ts'
import { openServiceHome, type PartyHome, partyConfigFile, type ServiceHome } from '../common/party/party-home.ts'
import { toMupibError } from '../common/runtime/errors.ts'
import { type ChannelSettings, readChannelSettings } from './channels/channel-settings.ts'

export interface VendorSettings {
  /** Name of the bank that has its account. */
  readonly bank: string
  /** Names of the auditors that it accepts. */
  readonly auditors: readonly string[]
  /** Whether to verify each token's bank signature before asking an auditor. */
  readonly checkTokens: boolean
  /** Catalogue: prices of items in minor units. */
  readonly prices: ReadonlyMap<string, bigint>
  /** Whether to refuse items that the catalogue does not list. Otherwise the buyer sets their price. */
  readonly refuseUnlisted: boolean
  /** How long a paywall keeps a response for repeats of its request, and how many bytes of them in all. */
  readonly responses: { readonly keepSeconds: number; readonly storeBytes: number }
  /** Smallest block size W of users whose payments it accepts; undefined if it does not ask. */
  readonly trustFloor: number | undefined
}

export type TillHome = PartyHome & { readonly own: VendorSettings }

/** A vendor's settings, including those for channels. */
export interface VendorOwn extends VendorSettings {
  /** Undefined if it accepts no channels. */
  readonly channels: ChannelSettings | undefined
}

export type VendorHome = ServiceHome & { readonly own: VendorOwn }

interface RawSettings extends Omit<VendorOwn, 'auditors'> {
  readonly auditors: readonly string[] | undefined
}

/** Most sales in one reply of the till: about 3 MB. */
export const salesPageMax = 10_000

/** Most items in a catalogue. */
const itemsMax = 10_000

/** Reads minor units in quotes, or an amount with its unit, such as "19.99EUR". */
function readPrice(listed: FieldReader, item: string, { dir }: PartyHome): bigint {
  const text = listed.raw(item)
  if (typeof text !== 'string' || !/[A-Za-z]/.test(text)) return listed.amount(item, limits.amount)
  try {
    return parseAmount(text, currencyIn(dir))
  } catch (error) {
    const { message, hint } = toMupibError(error)
    return listed.fail(item, `a price (${[message, hint].filter(Boolean).join('; ')})`)
  }
}

function readPrices(config: FieldReader, home: PartyHome): ReadonlyMap<string, bigint> {
  const listed = config.object('prices')
  const items = listed.names()
  if (items.length > itemsMax) config.fail('prices', `at most ${itemsMax} items`)
  if (items.some(item => Buffer.byteLength(item) > informationLimits.textBytes))
    config.fail('prices', `items of at most ${informationLimits.textBytes} bytes each`)
  const prices = new Map(items.map(item => [item, readPrice(listed, item, home)] as const))
  listed.end()
  return prices
}

function readResponses(fields: FieldReader): VendorSettings['responses'] {
  const keepSeconds = fields.integer('keepSeconds', 1, 365 * 86_400, 86_400)
  const storeBytes = fields.integer('storeBytes', 1, Number.MAX_SAFE_INTEGER, 256 * 1024 * 1024)
  fields.end()
  return { keepSeconds, storeBytes }
}

const readOwn = (config: FieldReader, home: PartyHome): RawSettings => ({
  bank: config.text('bank'),
  auditors: config.has('auditors')
    ? config.texts('auditors', limits.members, 'a list of at least one name')
    : undefined,
  checkTokens: config.boolean('checkTokens', true),
  prices: readPrices(config, home),
  refuseUnlisted: config.boolean('refuseUnlisted', false),
  responses: readResponses(config.object('responses')),
  trustFloor: config.has('trustFloor') ? config.integer('trustFloor', 1, limits.blockTokens) : undefined,
  channels: readChannelSettings(config),
})

/**
 * Opens a vendor's home: `dir` is its own folder, or a network's with the vendor's `name`. Throws like
 * `openServiceHome`.
 */
export function openVendorHome(dir: string, name?: string): VendorHome {
  const file = partyConfigFile(dir, 'vendor', vendorFolder(name))
  const home = openServiceHome(file, 'vendor', readOwn)
  const { members, own } = home
  // By default, the till accepts the auditors of genesis. It accepts one that was admitted later only if the config
  // lists it.
  const auditors = own.auditors ?? members.all('auditor').map(({ name }) => name)
  return { ...home, own: { ...own, auditors } }
}

/** Returns a vendor's folder within a network's. */
export const vendorFolder = (name: string | undefined): string => (name === undefined ? 'vendor' : `vendors/${name}`)
