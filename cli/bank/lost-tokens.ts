// Finds out who holds the tokens that a lost store had issued. The ledger has only their hashes, but the bank can
// sign the tokens again, and only the right holder yields the published hash. The holder pays at once from what the
// old copy has in the account, and later from what is booked again. Otherwise the same money would buy tokens twice.
import { randomBytes } from 'node:crypto'
import { setImmediate } from 'node:timers/promises'
import { stoppedError } from '../../node/turn.ts'
import { bytesEqual, bytesOfHex, toHex } from '../../proto/bytes.ts'
import { type SigningKey, signatureBytes } from '../../proto/keys.ts'
import { createAmount } from '../../proto/money.ts'
import { groupDigest, signToken, TokenHasher } from '../../proto/token.ts'
import { type AccountId, lostPriceEvent, lostRefundEvent } from './accounts.ts'
import type { Context } from './context.ts'
import { signedAtOnce } from './issuing.ts'
import { orderBytes } from './rules.ts'
import type { Issued } from './store.ts'

type Share = Omit<Issued['shares'][number], 'order'>

/**
 * Finds shares of these holders among the unassigned tokens, and puts the tokens' signatures into `issued`. Among the
 * tokens of strangers, it may try only one in `stepMax`.
 */
async function findShares(
  { books }: Context,
  { record: { record }, shares, signatures }: Issued,
  accounts: readonly AccountId[],
  key: SigningKey,
  stepMax: number,
): Promise<Share[]> {
  const { network, signer: bank, number: publication, value, issuedAt, payBy, expiry, hashes } = record
  const shared = { bank, publication, value, issuedAt, payBy, expiry }
  // made when they are needed: a search ends at the right one
  const holders: { readonly holder: Uint8Array; readonly digest: Uint8Array }[] = []
  const candidateOf = (holder: Uint8Array) => ({
    holder,
    digest: groupDigest(bytesOfHex(network), { ...shared, holder }),
  })
  const hasher = new TokenHasher()
  let signed = 0
  const holds = async ({ digest }: (typeof holders)[number], index: number): Promise<boolean> => {
    if (++signed % signedAtOnce === 0) await setImmediate()
    if (books.isClosed) throw stoppedError()
    const signature = signToken(digest, index, key)
    hasher.group(digest)
    const isPublished = bytesEqual(hasher.hash(index, signature), hashes.subarray(index * 32, index * 32 + 32))
    if (isPublished) signatures.set(signature, index * signatureBytes)
    return isPublished
  }
  const holderAt = async (index: number) => {
    for (const [at, account] of accounts.entries()) {
      holders[at] ??= candidateOf(bytesOfHex(account))
      if (await holds(holders[at], index)) return holders[at]
    }
    return undefined
  }
  const found: Share[] = []
  let from = 0
  for (const known of [...shares, { start: hashes.length / 32, count: 0 }]) {
    for (let at = from, step = 1; at < known.start; ) {
      const holder = await holderAt(at)
      if (!holder) {
        // tokens of somebody without an account; with many accounts, only some tokens of each larger share are tried
        at += step
        step = Math.min(2 * step, stepMax)
        continue
      }
      let [start, end] = [at, at + 1]
      while (start > from && (await holds(holder, start - 1))) start -= 1
      while (end < known.start && (await holds(holder, end))) end += 1
      found.push({ holder: holder.holder, start, count: end - start })
      from = end
      at = end
      step = 1
    }
    from = known.start + known.count
  }
  return found
}

/** Returns the key with which the bank itself has signed a publication, if it still has it. */
function keyOf({ home, tokens }: Context, publication: number): SigningKey | undefined {
  const { publicKey } = home.members.certificate(tokens.tokenUse(publication)!.bank)!
  const former = home.own.formerKeys.flatMap(({ key, upTo }) => (publication <= upTo ? [key] : []))
  return [home.key, ...former].find(own => bytesEqual(own.publicKey, publicKey))
}

/**
 * Assigns lost tokens to those who hold them, as orders still to be paid. With `opened`, the keys of one owner, tries
 * every token for those, and looks only into publications in which they have a share. During a recovery, tokens may be
 * those of an open order. This may take long, so call it in no turn of `books`.
 */
export function claimLostTokens(context: Context, opened?: readonly AccountId[], isRecovery = !opened): Promise<void> {
  return context.searches.run(async () => {
    const unclaimed = await context.tokens.unclaimed()
    const accounts = unclaimed.length === 0 ? [] : await context.accounts.accounts()
    const all = [...new Set([...accounts.map(({ key }) => key), ...(opened ?? [])])]
    // a store that was empty knows nobody yet
    if (all.length === 0) return
    for (const publication of unclaimed) {
      const key = keyOf(context, publication)
      if (!key) continue
      // the search skips tokens after those of a stranger, so each share that is found may uncover the next
      for (let among = opened ?? all; ; among = all) {
        const issued = context.tokens.publication(publication)!
        const found = await findShares(context, issued, among, key, among === all ? all.length : 1)
        if (found.length === 0) break
        await context.books.run(() => claimShares(context, issued, found, isRecovery))
      }
    }
  })
}

const isSearched = ({ tokens }: Context, holder: AccountId): boolean => tokens.searched(holder) >= tokens.lastLost()

/** Stores that every lost token was tried for a holder, so that it is not done again before the next recovery. */
export async function noteSearched(context: Context, holder: AccountId): Promise<void> {
  const { tokens } = context
  if (!isSearched(context, holder)) await context.write([tokens.putSearched(holder, tokens.lastLost())])
}

/**
 * Charges a holder for lost tokens that the search among all accounts has stepped over, once after each recovery. Call it
 * before the holder spends money or hears of its orders, and in no turn of `books`.
 */
export async function chargeLostTokens(context: Context, holder: AccountId): Promise<void> {
  const isDone = (): boolean => isSearched(context, holder) || !context.accounts.account(holder)
  if (isDone()) return
  await context.holders.run(holder, async () => {
    if (isDone()) return
    await claimLostTokens(context, context.accounts.keysOf(holder))
    await context.books.run(async () => {
      await collectDebts(context)
      await noteSearched(context, holder)
    })
  })
}

async function claimShares(
  context: Context,
  issued: Issued,
  found: readonly Share[],
  isRecovery: boolean,
): Promise<void> {
  const { tokens } = context
  const { number: publication, value, hashes } = issued.record.record
  const debts = await tokens.debts()
  // oldest first, as the lost store has published them; orders that are open after a recovery are new
  const open = isRecovery ? await tokens.openOrders() : []
  const draft = context.draft()
  const claimed = found.map(share => {
    const account = toHex(share.holder)
    const amount = value * BigInt(share.count)
    // the copy may have the order as paid but unpublished
    const at = open.findIndex(order => order.count === share.count && bytesEqual(order.holder, share.holder))
    const [paid] = at < 0 ? [] : open.splice(at, 1)
    const order = paid?.order ?? randomBytes(orderBytes).toString('hex')
    if (paid) {
      const occasion = { reference: `${account}/${order}`, time: Date.now(), amount: createAmount(amount) }
      draft.mustPost(lostPriceEvent(occasion, 'tokens'))
    } else {
      const debtor = context.accounts.heirOf(account)
      debts.set(debtor, (debts.get(debtor) ?? 0n) + amount)
    }
    draft.add(...tokens.putOrder({ entry: 0, ...paid, ...share, order, amount, publication, refusal: undefined }))
    return { ...share, order }
  })
  for (const [account, debt] of debts) draft.add(tokens.putDebt(account, debt))
  const shares = [...issued.shares, ...claimed].sort((a, b) => a.start - b.start)
  draft.add(tokens.putPublication({ ...issued, shares }))
  if (shares.reduce((sum, { count }) => sum + count, 0) === hashes.length / 32)
    draft.add(tokens.dropUnclaimed(publication))
  await context.write(draft.operations)
}

/**
 * Makes people pay what they owe for lost tokens, from the accounts of all their keys and as far as they can, and pays
 * them what they are owed. Call it only in a turn of `books`.
 */
export async function collectDebts(context: Context): Promise<void> {
  const { tokens, accounts } = context
  const draft = context.draft()
  for (const [account, debt] of await tokens.debts()) {
    if (!accounts.account(account)) continue
    const occasion = { reference: `after entry ${accounts.lastEntry()}, for ${account}`, time: Date.now() }
    if (debt < 0n) draft.mustPost(lostRefundEvent({ ...occasion, amount: createAmount(-debt) }, account))
    let left = debt > 0n ? debt : 0n
    for (const key of accounts.keysOf(account).filter(each => accounts.account(each))) {
      const balance = draft.balanceOf(key)
      const paid = left < balance ? left : balance
      if (paid > 0n) draft.mustPost(lostPriceEvent({ ...occasion, amount: createAmount(paid) }, key))
      left -= paid
    }
    if (left !== debt) draft.add(tokens.putDebt(account, left))
  }
  await context.write(draft.operations)
}
