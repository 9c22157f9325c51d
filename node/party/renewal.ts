// Lets wallets and tills fetch their next certificate from their bank, and puts it into their folder. A running party
// uses it at once: the key is the same, so nothing that it has signed or stored changes.
import { certificateToPem } from '../../proto/certificates.ts'
import { MupibError } from '../../proto/errors.ts'
import { type AskBank, fetchRenewal, isRenewalDue } from '../../proto/joining/applicant.ts'
import { limits } from '../../proto/limits.ts'
import { exchangeWithOwner } from '../platform/http/failover.ts'
import { parseBounded } from '../platform/runtime/bounded-json.ts'
import { writeAtomic } from '../platform/runtime/files.ts'
import { fetchedCertificateFile, type PartyHome } from './party-home.ts'
import { serviceNamed } from './services.ts'

/** Returns how an applicant reaches the bank at an address. Throws like `exchange`, and `rate_limited`. */
export const askingAt =
  (base: string, limitMs: number): AskBank =>
  async (method, path) => {
    const request = { method, url: new URL(path, base), headers: {}, body: new Uint8Array(), signal: undefined }
    const { status, body } = await exchangeWithOwner({ ...request, limitMs, replyBytesMax: limits.genesisChars })
    if (status === 429) throw new MupibError('rate_limited', `the bank at ${base} is busy`, { hint: 'try again' })
    try {
      if (status === 200) return parseBounded(body, replyValuesMax)
    } catch {
      // refused below
    }
    throw new MupibError('unreachable', `${base} answers ${status}, and not as a bank that takes applications`, {
      hint: 'check the address, or try again later',
    })
  }

/** Elements and fields in a reply. The large parts of one are texts. */
const replyValuesMax = 1_024

/** How long a party waits for its bank, in milliseconds: briefly while it can do without the answer. */
const waitMs = { valid: 2_000, expired: 15_000 } as const
/** How often a running party looks whether its certificate is due, and then asks, in milliseconds. */
const lookEveryMs = 60_000

type CustomerHome = PartyHome & { readonly own: { readonly bank: string } }

/**
 * Asks the bank for a new certificate if the present one ends soon, has ended, or is of an earlier root. Never throws: if
 * that fails, the party goes on with the one that it has, and `checkUnexpired` tells what to do once that has ended.
 */
export async function renewIfDue(home: CustomerHome): Promise<void> {
  if (isRenewalDue(home.certificate, home.roots, Date.now())) await renewAt(home.own.bank, home)
}

/** Does the same whether or not it is due. */
export async function renewAt(bank: string, home: PartyHome): Promise<void> {
  try {
    const limitMs = waitMs[home.certificate.facts.notAfter < Date.now() ? 'expired' : 'valid']
    const ask = askingAt(serviceNamed(home.servicesFile, bank, 'bank').base, limitMs)
    const certificate = await fetchRenewal(ask, { ...home, bank })
    if (!certificate) return
    Object.assign(home, { certificate, fingerprint: certificate.facts.fingerprint })
    try {
      writeAtomic(home.certificateFile, certificateToPem(certificate))
    } catch {
      // The file lies on a read-only mount, and the operator's commands need the new certificate too.
      writeAtomic(fetchedCertificateFile(home.store), certificateToPem(certificate))
    }
  } catch {
    // The next command asks again, and so does a running party.
  }
}

/** Does `renewIfDue` from time to time, until the returned function is called. Keeps no process alive. */
export function keepRenewing(home: CustomerHome): () => void {
  const timer = setInterval(() => void renewIfDue(home), lookEveryMs).unref()
  return () => clearInterval(timer)
}
