// Finds new lines that may hold the money of a booked wire in another shape, so that the two cannot pair (BW11). No I/O.
// One export may show a collective entry where another shows its parts, or may lack the field that names the customer.
import { paymentReferencesIn } from '../../../../proto/joining/payment-reference.ts'
import { isBare } from '../details.ts'
import type { Booked, Line } from './pairing.ts'

/** Returns whether a line may be a collective entry that includes the other line. */
const mayContain = (sum: Line, { amount }: Line): boolean =>
  isBare(sum.wire) && (amount > 0n ? amount < sum.amount : amount > sum.amount)

const namesCustomerOf = ({ wire }: Line, { customer }: Line): boolean =>
  [wire.reference, wire.text, wire.note, wire.endToEndId].some(field => paymentReferencesIn(field).includes(customer))

function mayShareMoney(line: Line, wire: Booked): boolean {
  // The real bank may have moved a credit into a sum of another day.
  if (line.day !== wire.day) return line.amount > 0n && mayContain(line, wire)
  if (line.amount !== wire.amount) return mayContain(line, wire) || mayContain(wire, line)
  return line.customer !== wire.customer && (namesCustomerOf(line, wire) || namesCustomerOf(wire, line))
}

/** The bank names at most this many rivals of a line to the operator. */
const namedMax = 3

/** BW12. Returns for each new line that may share money with lacking wires the ids of those wires. */
export function matchRegrouped(newLines: readonly Line[], lacking: readonly Booked[]): Map<Line, string> {
  const rivals = new Map<Line, string>()
  for (const line of newLines) {
    const ids = lacking.filter(wire => mayShareMoney(line, wire)).map(({ id }) => id)
    if (ids.length > 0) rivals.set(line, ids.slice(0, namedMax).join(' or '))
  }
  return rivals
}
