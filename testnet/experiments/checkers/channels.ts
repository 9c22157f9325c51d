// Checks channels against the ledger's certified results, the parties' own records and the bank's books.
// - I6: a channel's escrow equals what was paid, plus what was returned, plus what is still held. The bank paid out
//   what the ledger certified, and every balance matches exactly.
// - F1, fair exchange: an honest party loses at most one unit, or, for a client that pays ahead, the units paid ahead.
//   A client's loss is the money that it spent, or cannot get back, for units that never arrived. A till's loss is what
//   it delivered without being paid.

import { counted } from '../../../proto/formatting.ts'
import type { Checker, Run } from '../history.ts'
import { brief, type EventOf, eventsOf, Inquiry, revokedIn } from './inquiry.ts'

interface ChannelSeen {
  readonly agreed: EventOf<'channel'>
  readonly settled: EventOf<'channelStatus'> | undefined
  readonly arrived: bigint
  readonly delivered: bigint
  /** All 0 if the bank never put money in escrow for the channel. */
  readonly escrow: Readonly<Record<'escrowed' | 'paid' | 'returned' | 'held', bigint>>
}

function channelsOf(run: Run): ChannelSeen[] {
  const settled = new Map<string, EventOf<'channelStatus'>>()
  for (const event of eventsOf(run, 'channelStatus')) if (event.state === 'settled') settled.set(event.channel, event)
  const services = new Map([...eventsOf(run, 'service')].map(event => [event.channel, event]))
  const escrows = new Map([...eventsOf(run, 'escrow')].map(event => [event.channel, event]))
  return [...eventsOf(run, 'channel')].map(agreed => {
    const { channel } = agreed
    const { arrived = 0, delivered = 0 } = services.get(channel) ?? {}
    const { escrowed = '0', paid = '0', returned = '0', held = '0' } = escrows.get(channel) ?? {}
    return {
      agreed,
      settled: settled.get(channel),
      arrived: BigInt(arrived),
      delivered: BigInt(delivered),
      escrow: { escrowed: BigInt(escrowed), paid: BigInt(paid), returned: BigInt(returned), held: BigInt(held) },
    }
  })
}

const most = (a: bigint, b: bigint): bigint => (a > b ? a : b)

/** Compares each channel's escrow with the ledger's certified amounts and with the parties' balances (I6). */
export function checkChannelMoney(inquiry: Inquiry, run: Run): void {
  const channels = channelsOf(run)
  const isRecovered = [...eventsOf(run, 'fault')].some(
    ({ action, nodes }) =>
      ['oldSnapshot', 'wipe', 'stealKey'].includes(action) && nodes.some(node => node.startsWith('bank')),
  )
  for (const { agreed, settled, escrow } of channels) {
    const { channel, unit, paymentsMax } = agreed
    const { paid, held } = escrow
    // If a channel was settled before its bank recovered from a lost store or a theft, the bank books only the paid
    // amount.
    const unbooked = isRecovered && settled && escrow.escrowed === paid ? BigInt(settled.returned) : 0n
    const [escrowed, returned] = [escrow.escrowed + unbooked, escrow.returned + unbooked]
    const name = `channel ${brief(channel)}`
    inquiry.checked += 1
    if (escrowed !== 0n && escrowed !== BigInt(unit) * BigInt(paymentsMax))
      inquiry.broken(`${name}: ${escrowed} put aside for ${paymentsMax} payments of ${unit}`)
    if (escrowed !== paid + returned + held)
      inquiry.broken(`${name}: ${escrowed} put aside, ${paid} paid, ${returned} gone back, ${held} still there`)
    if (!settled) continue
    if (BigInt(settled.paid) !== BigInt(unit) * BigInt(settled.index))
      inquiry.broken(
        `${name}: the ledger certified ${settled.paid} for ${counted(settled.index, 'payment')} of ${unit}`,
      )
    if (BigInt(settled.paid) !== paid || BigInt(settled.returned) !== returned)
      inquiry.broken(
        `${name}: ${settled.paid} and ${settled.returned} certified, the bank paid ${paid} and gave ${returned} back`,
      )
  }
  for (const { party, deposited, balance } of eventsOf(run, 'account')) {
    let expected = BigInt(deposited)
    for (const { agreed, escrow } of channels) {
      if (agreed.client === party) expected += escrow.returned - escrow.escrowed
      if (agreed.till === party) expected += escrow.paid
    }
    inquiry.checked += 1
    if (BigInt(balance) !== expected)
      inquiry.broken(`${party} has ${balance} at the bank, by its channels it should be ${expected}`)
  }
  if (channels.length > 0) inquiry.restsOn(`${counted(channels.length, 'channel')} conserved to the unit`)
}

interface Loss {
  readonly party: string
  readonly channel: string
  readonly bearable: bigint
  readonly loss: bigint
}

function lossesOf({ agreed, arrived, delivered, escrow }: ChannelSeen): Loss[] {
  const { channel, client, till, clientIs, tillIs } = agreed
  const unit = BigInt(agreed.unit)
  const ofClient = { bearable: unit * BigInt(agreed.ahead), loss: most(0n, escrow.paid + escrow.held - arrived * unit) }
  const ofTill = { bearable: unit, loss: most(0n, delivered * unit - escrow.paid) }
  return [
    ...(clientIs === 'honest' ? [{ party: client, channel, ...ofClient }] : []),
    ...(tillIs === 'honest' ? [{ party: till, channel, ...ofTill }] : []),
  ]
}

/** Checks the losses of honest parties: in each channel, and by their balances over all their channels. */
export const channelsFair: Checker = run => {
  const inquiry = new Inquiry('F1')
  const channels = channelsOf(run)
  const isRevoked = revokedIn(run).includes(channels[0]?.agreed.bank ?? 'bank')
  // The ledger cannot make a revoked bank release its escrow. A revoked bank with an old store has no books to check.
  const isFrozen = ({ escrow }: ChannelSeen): boolean => isRevoked && escrow.held > 0n
  if (isRevoked && [...eventsOf(run, 'service')].length === 0) return inquiry.finding()
  const judged = channels.filter(channel => !isFrozen(channel))
  let worst = 0n
  for (const { party, channel, bearable, loss } of judged.flatMap(lossesOf)) {
    inquiry.checked += 1
    worst = most(worst, loss)
    if (loss > bearable)
      inquiry.broken(`${party} lost ${loss} in channel ${brief(channel)}, where ${bearable} were at risk`)
  }
  for (const { party, deposited, balance } of eventsOf(run, 'account')) {
    const own = channels.filter(
      ({ agreed: { client, till, clientIs, tillIs } }) =>
        (client === party && clientIs === 'honest') || (till === party && tillIs === 'honest'),
    )
    if (own.length === 0 || own.some(isFrozen)) continue
    // A till should have gained the price of what it delivered, and a client spent the price of what arrived.
    const worth = own.reduce((sum, { agreed: { client, unit }, arrived, delivered }) => {
      const units = client === party ? arrived : -delivered
      return sum + units * BigInt(unit)
    }, 0n)
    const bearable = own.reduce((sum, { agreed: { unit, ahead } }) => sum + BigInt(unit) * BigInt(ahead), 0n)
    const loss = BigInt(deposited) - BigInt(balance) - worth
    inquiry.checked += 1
    if (loss > bearable)
      inquiry.broken(
        `${party} had ${deposited} at the bank, has ${balance}, and lost ${loss} in ${counted(own.length, 'channel')}`,
      )
  }
  if (inquiry.checked > 0) inquiry.restsOn(`${counted(judged.length, 'channel')}, at most ${worst} lost in one of them`)
  return inquiry.finding()
}
