// Watches a running service's certificate: logs that it ends, and takes a renewed one from its file. The key stays the
// same, so nothing that the service has signed or stored changes.
import type { Certificate } from '../../../proto/certificates.ts'
import { isoTime } from '../../../proto/time.ts'
import type { ServerLog } from '../../platform/http/tls.ts'
import { statOf } from '../../platform/runtime/files.ts'
import { expiryOf } from '../own-certificate.ts'
import { checkRenewal, type PartyHome, readCertificateFile } from '../party-home.ts'

/** In milliseconds. */
const lookEveryMs = 5_000
const dayMs = 86_400_000
/** As in the alert `MupibCertificateExpires`. */
const warningMs = 14 * dayMs

export interface WatchOptions {
  /** A bank or an auditor signs under a certificate only once the ledger has it. */
  readonly mayUse?: (certificate: Certificate) => boolean
  readonly onRenewal?: () => void
}

/** Watches until the returned function is called. Keeps no process alive. */
export function watchCertificate(home: PartyHome, log: ServerLog, options: WatchOptions = {}): () => void {
  const { mayUse = () => true, onRenewal } = options
  const warnedAt = new Map<string, number>()
  const warnDaily = (event: string, message: string): void => {
    if (Date.now() - (warnedAt.get(message) ?? 0) < dayMs) return
    warnedAt.set(message, Date.now())
    log.warn({ event }, message)
  }

  /** The state of the file whose certificate is in use, or is older than that. */
  let settled: string | undefined
  const takeRenewed = (): void => {
    const stats = statOf(home.certificateFile)
    const stamp = `${stats?.ino} ${stats?.size} ${stats?.mtimeMs}`
    if (stamp === settled) return
    const certificate = readCertificateFile(home.certificateFile)
    const { fingerprint, notBefore, notAfter } = certificate.facts
    if (home.roots.replaces(certificate, home.certificate)) {
      checkRenewal(home, certificate)
      if (Date.now() < notBefore) throw new Error(`it is valid only from ${isoTime(notBefore)}`)
      if (!mayUse(certificate)) throw new Error('the ledger does not have it yet; "mupib authority admit" submits it')
      Object.assign(home, { certificate, fingerprint })
      log.info({ event: 'certificate_renewed' }, `the new certificate is valid until ${isoTime(notAfter)}`)
      onRenewal?.()
    } else if (settled !== undefined && fingerprint !== home.fingerprint)
      throw new Error('it ends no later; restart the service to use it all the same')
    settled = stamp
  }

  const look = (): void => {
    try {
      takeRenewed()
    } catch (error) {
      warnDaily(
        'certificate_not_taken',
        `the old certificate stays in use instead of ${home.certificateFile}: ${(error as Error).message}`,
      )
    }
    const { notAfter } = home.certificate.facts
    const expired = expiryOf(home)
    if (expired) warnDaily('certificate_expired', `${expired.message}, so all payments fail (${expired.hint})`)
    else if (home.roots.isFormer(home.certificate))
      warnDaily('certificate_ending', `the certificate of ${home.name} is of an authority that was replaced; renew it`)
    else if (notAfter - Date.now() < warningMs)
      warnDaily('certificate_ending', `the certificate of ${home.name} expires at ${isoTime(notAfter)}; renew it`)
  }
  const timer = setInterval(look, lookEveryMs).unref()
  return () => clearInterval(timer)
}
