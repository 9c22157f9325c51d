// The page's settings. `pageFiles` puts them at the head of the script, so the two cannot be of different ages in a cache.
import { parseCertificate } from '../../../proto/certificates.ts'
import { genesisHash, parseGenesis } from '../../../proto/genesis.ts'
import type { PageSettings } from '../page-files.ts'

declare const bundledSettings: PageSettings

export const settings: PageSettings = bundledSettings
export const genesis = parseGenesis(settings.genesis)
export const network = genesisHash(genesis)
export const roots = genesis.roots.map(({ der }) => parseCertificate(der))
