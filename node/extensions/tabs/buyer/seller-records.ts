// What a wallet remembers of sellers who have abused a tab. Otherwise one could close every tab after a single call, and
// take the unused credit, or the rounding, again and again.
//
// A wallet can take an honest vendor for one who has abused a tab, and then opens no more tabs there until
// `tab.forgive` names the vendor. This happens if the wallet is an old copy, or if another server relays the tab and
// misreports its charges. It also happens if the till stops during a stream, and a proxy passes the cut body on as a
// whole one.
import { MupibError } from '../../../../proto/errors.ts'
import { codec, column, table } from '../../../party/table.ts'
import type { Database } from '../../../platform/storage/database.ts'

interface SellerRecord {
  /** It has claimed more than the wallet's own sum (TB5). */
  readonly hasOverclaimed: boolean
  /** How many tabs in a row it has ended long before their expiry. */
  readonly earlyCloses: number
}

/** By the vendor's name, in the channel store. */
const sellers = table(0x8b, [column.text], codec.json<SellerRecord>())

const earlyClosesMax = 3
const clean: SellerRecord = { hasOverclaimed: false, earlyCloses: 0 }

export class SellerRecords {
  readonly #database: Database
  /** The records that have been read or changed. */
  readonly #known = new Map<string, SellerRecord>()

  constructor(database: Database) {
    this.#database = database
  }

  #of(vendor: string): SellerRecord {
    if (!this.#known.has(vendor)) this.#known.set(vendor, sellers.get(this.#database, [vendor]) ?? clean)
    return this.#known.get(vendor)!
  }

  /** Throws `blocked` if a vendor gets no more credit. */
  check(vendor: string): void {
    const { hasOverclaimed, earlyCloses } = this.#of(vendor)
    if (!hasOverclaimed && earlyCloses < earlyClosesMax) return
    const what = hasOverclaimed ? 'has claimed more of a tab than was spent' : `has closed ${earlyCloses} tabs early`
    throw new MupibError('blocked', `${vendor} ${what}, so this wallet keeps no tab there`, {
      hint: `to risk another, set tab: { forgive: ['${vendor}'] }`,
      vendor,
    })
  }

  /** Notes how a tab has been settled. */
  note(vendor: string, tab: { readonly isOverclaimed: boolean; readonly isEarly: boolean }): Promise<void> {
    const before = this.#of(vendor)
    const hasOverclaimed = before.hasOverclaimed || tab.isOverclaimed
    const record = { hasOverclaimed, earlyCloses: tab.isEarly ? before.earlyCloses + 1 : 0 }
    this.#known.set(vendor, record)
    return this.#database.write([sellers.put([vendor], record)])
  }
}
