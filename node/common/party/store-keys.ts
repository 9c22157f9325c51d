// Keys in the stores of banks, auditors, tills and wallets, with all their prefixes. Those below 0x10 belong to the
// store itself (node/common/storage/keys.ts). Old stores of banks may have rows under 0x3a and 0x3b.

import { bytesOfHex } from '../../../proto/bytes.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import type { KeyRange } from '../storage/keys.ts'

/** prefix // key → value. Numbers in keys are big-endian. Each party has its own store. */
export const actorPrefixes = {
  publication: 0x10, // number (8) → a publication of the bank with its tokens' signatures
  publicationAnswer: 0x11, // number (8) → the ledger's answer to it
  return: 0x12, // number (8) → a return record of the bank
  returnAnswer: 0x13, // number (8) → the ledger's answer to it
  publishUpTo: 0x14, // nothing → number up to which publications are to be submitted
  account: 0x15, // public key (32) → a party that has an account at the bank
  accountByName: 0x16, // role (8), name → public key
  balance: 0x17, // public key (32) or name of an own account → its balance
  entry: 0x18, // number (8) → entry of the bank's journal
  posting: 0x19, // public key (32), number (8) → nothing; the entry changes the account's balance
  entryByReference: 0x1a, // kind (8), public key (32) or nothing, reference → number of the entry
  order: 0x1b, // public key (32), order (16) → tokens that were paid for
  openOrder: 0x1c, // number (8) of the entry that paid for it → public key, order: it is in no publication yet
  tokenUse: 0x1d, // publication (8) → what its tokens share, and what has happened to them
  expiring: 0x1e, // expiry (8), publication (8) → nothing; its unspent tokens are not booked as expired yet
  returnByPayload: 0x1f, // payload digest (32) → number of the return
  redemption: 0x30, // record digest (32) → what was paid for a token block
  transfer: 0x31, // auditor's public key (32), payload digest (32) → the signed transfer and the number of its entry
  lastEntry: 0x32, // nothing → number of the journal's last entry
  heldChannel: 0x33, // channel digest (32) → terms, signatures and status of a channel, at a bank also when it is due
  channelDue: 0x34, // time (8), channel digest (32) → nothing; when the bank asks the ledger about the channel
  unclaimed: 0x35, // publication (8) → nothing; a lost store issued it, and holders of its tokens are unknown
  channelProof: 0x36, // channel digest (32), state (8) → the ledger's answer with which the channel reached the state
  channelsHeight: 0x37, // nothing → height up to which the ledger's channel records are known
  debt: 0x38, // public key (32) → what an account owes for tokens that a lost store had issued to it
  heir: 0x90, // public key (32) → the key of the account that has replaced it
  misconduct: 0x3c, // public key (32), kind (8), channel digest (32) → when the bank learnt about a client's misconduct
  bankStarted: 0x39, // time (8) at which the bank was started → time of the last entry in its books then, whether it recovered
  channelNews: 0x3d, // public key (32), height (8), place in the block (8), channel digest (32) → the state that a party's channel reached there
  channelUnbacked: 0x3e, // channel digest (32) → nothing; a channel of a lost store for whose escrow the books lack the client's money
  unbackedByParty: 0x91, // public key (32), channel digest (32) → nothing; the same, for its client and for its vendor
  ledgerSpent: 0x92, // nothing → how much of a day's budget on the ledger the customers of a bank or an auditor had used, and when
  refusedUpTo: 0x93, // public key (32) → when it signed the newest booking that the bank refused
  recalledUpTo: 0x94, // auditor's public key (32) → the time up to which only the auditor itself may bring its transfers
  channelsRecovered: 0x3f, // nothing → time of the last recovery; the store was an old copy once, and takes over channels of the lost one

  user: 0x20, // user (32) → the auditor's state for a user: terms, last own block
  openPayment: 0x21, // user (32), sequence (8) → payload digest of a payment that no block has decided, with what the queue needs
  authorization: 0x22, // payload digest (32) → the auditor's last signed authorization
  block: 0x23, // user (32), number (8) → a token block and the payments in it
  blockAnswer: 0x24, // user (32), number (8) → the ledger's answer to it
  blockByPublication: 0x25, // bank (32), publication (8), user (32), number (8) → nothing; the block has tokens of the publication
  presented: 0x26, // payload digest (32) → a payment as it was presented, with the vendor's presentation and both certificates
  trust: 0x27, // user (32) → γ and W after the user's blocks of all auditors
  trustStep: 0x28, // user (32), number over all auditors (8) → the ledger's certified answer to that block
  settlement: 0x29, // payload digest (32) → what the vendor is paid for it
  vendorTotals: 0x2a, // vendor's public key (32) → what it is due, and what was paid
  openTransfer: 0x2b, // number (8) → the payment of a transfer that the bank has to confirm, and whether it had before
  openRedemption: 0x2c, // number (8) → user, number of a block and bank: consumed tokens that the bank has not paid for
  redeemed: 0x2d, // user (32), number (8), name of a bank → what it paid for a block's tokens
  blockBooks: 0x2e, // user (32), number (8) → books and risk of a decided block
  finding: 0x2f, // SHA-256 of it (32) → something that may prove misconduct
  verdictsHeight: 0x40, // nothing → height up to which trust is known
  person: 0x41, // user (32) → the name in the user's certificate, and the keys that this one replaces
  paymentByUser: 0x43, // user (32), time of signing (8), payload digest (32) → the user's signature
  lostBlock: 0x44, // user (32), number (8) → digest of an own token block that the ledger holds and this store does not
  recovery: 0x45, // nothing → when the auditor continued without what an earlier store held, and whether that is finished; a bank has it only meanwhile
  bankStart: 0x46, // name of a bank → when it last started, in milliseconds
  bankLoss: 0x48, // user (32), number (8), name of a bank → what was delivered for tokens in the block that the bank had signed and not published
  uncheckedSince: 0x49, // nothing → since when the auditor has run without its bank's word that the store is no old copy
  vouched: 0x4a, // user (32) → the recovery after which the user was told that tokens are unused
  confirmed: 0x4b, // name of a bank, 0, time (8), payload digest (32) or user (32) and number (8) → a transfer or a redemption that it confirmed then
  awaitsSales: 0x4c, // nothing → nothing; since its last recovery, the auditor has not served for as long as tills have to bring sales back
  staleBooks: 0x4d, // user (32), number (8) → nothing; a payment of this block was restored after its books were made
  bankRevocations: 0x4e, // name of a bank → how many of its certificates were revoked when all orders were last repeated
  strayTransfer: 0x4f, // payload digest (32), name of a bank → a transfer under a revoked key that it has paid, and that no settlement orders
  doubtedApproval: 0xa0, // payload digest (32) → the vendor that has shown an approval of it under a retired key, and whether that was cancelled
  unrepeated: 0xa1, // name of a bank → from and before when it confirmed the orders that have yet to be opened again
  unaskedBank: 0xa2, // name of a bank → the time up to which it has not told whom it has paid
  accusation: 0x42, // SHA-256 of a finding (32) → the evidence made from it

  sale: 0x50, // payload digest (32) → an accepted payment, with the presentation that the vendor signed
  saleStatus: 0x51, // payload digest (32) → the sale's status: authorization and receipt
  openSale: 0x52, // payload digest (32) → nothing; the sale is still open
  saleByNumber: 0x53, // number (8) → payload digest
  loss: 0x54, // name of an auditor or a bank → when it last lost its store, or may have; it got back what auditors had signed before
  paidAt: 0x55, // name of a bank → nothing; an auditor has ordered a transfer to this vendor there
  newestAuthorization: 0x56, // name of an auditor → its newest authorization

  walletToken: 0x60, // bank (32), publication (8), index (8) → a token that a user holds, and whether it is free
  walletGroup: 0x61, // bank (32), publication (8) → what the user's tokens of a publication share, with the publication's proof
  walletEntry: 0x62, // number (8) → a withdrawal, payment or return of the user
  openWalletEntry: 0x63, // number (8) → nothing; the entry is still open
  walletTotals: 0x64, // nothing → total numbers of tokens received and gone
  restoration: 0x65, // nothing → when the wallet was restored, and whom it has to ask
  refusedOrder: 0x66, // name of an order (16) → nothing; the bank refused it
  writeOff: 0x67, // name of a bank, 0, its revoked certificates then (8), first token (48) → tokens that ended on its word
  lastAuditor: 0x68, // nothing → the auditor that the wallet named at its last payment, or when it got its first tokens

  channel: 0x80, // channel (32) → terms of a channel, with the client's secrets or the vendor's signature
  channelProgress: 0x81, // channel (32) → the channel's progress, and the claim that ends it
  channelPayment: 0x82, // channel (32), index (8) → a payment
  channelMisconduct: 0x83, // channel (32) → two payments that prove a client's misconduct
  channelRelease: 0x84, // channel (32) → the signature that opens all locks
  channelCertified: 0x85, // channel (32) → the ledger's newest answer about it
  channelTold: 0x86, // own key (32), name of a bank or auditor → height up to which it has reported on that key's channels
  channelClient: 0x87, // public key (32) → fingerprint of the certificate with which that client last offered a channel
  unsettledChannel: 0x88, // channel (32) → nothing; the ledger is not known to have settled it
  unsettledListed: 0x89, // nothing → nothing; the rows above are complete, which they are not in stores of earlier versions

  authorityRecord: 0x70, // kind (1), number (8) → a membership or revocation record, and the ledger's answer to it
  authorityHeight: 0x71, // nothing → height up to which a follower of the ledger knows all of them
} as const

type Prefix = (typeof actorPrefixes)[keyof typeof actorPrefixes]
type Part = Uint8Array | number | Digest

/** Creates a key, with digests as hex and numbers as 8 bytes. */
export function actorKey(prefix: Prefix, ...parts: readonly Part[]): Uint8Array {
  const encoded = parts.map(part => {
    if (typeof part === 'string') return bytesOfHex(part)
    if (typeof part !== 'number') return part
    const number = Buffer.alloc(8)
    number.writeBigUInt64BE(BigInt(part))
    return number
  })
  return new Uint8Array(Buffer.concat([Uint8Array.of(prefix), ...encoded]))
}

/** Returns the range of all keys with this beginning. */
export function actorRange(prefix: Prefix, ...parts: readonly Part[]): KeyRange {
  const gte = actorKey(prefix, ...parts)
  const lt = new Uint8Array(gte)
  for (let at = lt.length - 1; at >= 0; at--) {
    if (lt[at]! < 0xff) {
      lt[at]! += 1
      return { gte, lt: lt.subarray(0, at + 1) }
    }
  }
  return { gte, lt: Uint8Array.of(0xff) }
}

/** Returns the part of a range that follows the key with these parts. */
export const rangeAfter = ({ gte, lt }: KeyRange, ...parts: readonly Part[]): KeyRange => ({
  gte: Uint8Array.of(...actorKey(gte[0] as Prefix, ...parts), 0),
  lt,
})

/** Returns the number in the last eight bytes of a key. */
export const numberOfKey = (key: Uint8Array): number =>
  Number(Buffer.from(key.buffer, key.byteOffset, key.byteLength).readBigUInt64BE(key.length - 8))
