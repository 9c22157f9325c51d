// Bugs in the code that several parties share.
import { bug, change, type PlantedBug } from './change.ts'

export const commonBugs: readonly PlantedBug[] = [
  bug(
    'revoked-reply-believed',
    'tills and wallets believe the replies of a key that they know to be revoked',
    change(
      'node/common/http/client.ts',
      'verifyReply(checks, peer,',
      "verifyReply(BUG && peer.role !== 'vendor' && ['user', 'vendor'].includes(identity.certificate.role) ? new CertificateChecks(identity.roots) : checks, peer,",
    ),
  ),
  bug(
    'revoked-user-served',
    'tills and auditors go on serving a user who was revoked',
    change(
      'node/common/http/identity.ts',
      '=> members.isDead(fingerprint))',
      "=> members.isDead(fingerprint) && !(role === 'user' && BUG))",
    ),
  ),
  bug(
    'claims-relayed-unchecked',
    'banks and auditors submit whatever claim anybody hands them',
    change(
      'node/common/channel/escrow/tracker.ts',
      'if (refusal) throw refusedError',
      'if (refusal && !BUG) throw refusedError',
    ),
  ),
  bug(
    'one-validator-asked',
    'a client asks one validator for an answer, and waits seconds for it',
    change(
      'node/common/ledger-client/submission.ts',
      'size <= this.context.faults',
      'size <= (BUG ? 0 : this.context.faults)',
    ),
  ),
  bug(
    'newcomer-unknown',
    'wallets and tills know only the banks and auditors in genesis',
    change(
      'node/common/party/members/member-news.ts',
      'const news = new MemberNews(',
      `if (['user', 'vendor'].includes(options.home.certificate.role)) Object.assign(members, { isWalletOrTill: true })
    const news = new MemberNews(`,
    ),
    change(
      'proto/payment/members.ts',
      'if (certificateDer) this.#admitted.set(',
      `if ('isWalletOrTill' in this && !this.#members.has(name) && BUG) return
    if (certificateDer) this.#admitted.set(`,
    ),
  ),
]
