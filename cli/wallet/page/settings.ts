// The page's settings. `pageFiles` puts them at the head of the script, so the two cannot be of different ages in a cache.

import { Epochs } from '../../../proto/charter/epochs.ts'
import { parseGenesis } from '../../../proto/genesis.ts'
import type { PageSettings } from '../page-files.ts'

declare const bundledSettings: PageSettings

export const settings: PageSettings = bundledSettings
export const genesis = parseGenesis(settings.genesis)
/** Each action adds the stored charters, and those that it learns. */
export const epochs = new Epochs(genesis)
export const { network, roots } = epochs
