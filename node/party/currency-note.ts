// currency.json: the network's currency for commands that open no store.
import { dirname, join } from 'node:path'
import { genesisHash } from '../../proto/genesis.ts'
import { type Currency, currencyText, parseCurrency } from '../../proto/money.ts'
import { Members } from '../../proto/payment/members.ts'
import { besideFile, genesisFileOf, readConfig, statOf, writeAtomic } from '../platform/runtime/files.ts'
import { writablePlace } from '../platform/runtime/folders.ts'
import { readGenesis } from '../platform/runtime/network-files.ts'
import { currencyOf, type Knowledge } from './currency.ts'

const noteBeside = (genesisFile: string): string => join(dirname(genesisFile), 'currency.json')

/** Returns the note of a network's directory, or of a party's folder, whose genesis file may be on a read-only mount. */
function noteOf(dir: string): string {
  const [usual, config] = [noteBeside(genesisFileOf(dir)), join(dir, 'config.json')]
  return statOf(config) ? writablePlace(usual, besideFile(config, readConfig(config).text('store', 'store'))) : usual
}

/** Returns the currency for a command that opens no store; undefined if there is none, or the folder has no genesis. */
export const currencyIn = (dir: string): Currency | undefined => currencyByGenesis(genesisFileOf(dir), noteOf(dir))

/** Does the same for a genesis file. */
export function currencyByGenesis(file: string, noteFile = noteBeside(file)): Currency | undefined {
  if (!statOf(file)) return undefined
  const genesis = readGenesis(file)
  const note = statOf(noteFile) && readConfig(noteFile)
  if (note?.text('network') !== genesisHash(genesis)) return currencyOf({ genesis, members: new Members(genesis) })
  return note.has('currency') ? parseCurrency(note.text('currency')) : undefined
}

/**
 * Notes beside the genesis file that the ledger has changed the currency, so that `currencyIn` finds it. Several parties
 * may share that file, so one that knows fewer membership records than the note's writer leaves it alone.
 */
export function noteCurrency(home: Knowledge & { readonly dir: string }, membership: number): void {
  const [now, noted] = [currencyOf(home), currencyIn(home.dir)].map(currency => currency && currencyText(currency))
  if (now === noted) return
  const [file, network] = [noteOf(home.dir), genesisHash(home.genesis)]
  const earlier = statOf(file) && readConfig(file)
  if (earlier?.text('network') === network && earlier.integer('membership', 1, Number.MAX_SAFE_INTEGER) > membership)
    return
  writeAtomic(file, `${JSON.stringify({ network, membership, currency: now }, undefined, 2)}\n`)
}
