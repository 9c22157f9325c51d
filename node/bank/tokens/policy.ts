// Decides who gets tokens: anybody with an account and the money, or only those whom an auditor trusts.

import { MupibError } from '../../../proto/errors.ts'
import { identityOf } from '../../party/party-home.ts'
import { auditorRequests } from '../../party/requests/auditor.ts'
import { serviceNamed } from '../../party/services.ts'
import { passOnFrom, replyBytes, signedCall } from '../../platform/http/client.ts'
import type { CertificateChecks } from '../../platform/http/identity.ts'
import { SingleFlight } from '../../platform/runtime/mutex.ts'
import type { AccountId } from '../accounts/accounts.ts'
import type { BankHome } from '../home.ts'

/** Asked before tokens are issued for a new order. */
export interface IssuePolicy {
  /** Returns why this account gets no tokens, or undefined. */
  refusalOf(account: AccountId): Promise<MupibError | undefined>
}

export const openPolicy: IssuePolicy = { refusalOf: () => Promise.resolve(undefined) }

/**
 * Users get tokens while an auditor trusts them with blocks of at least this size. If the auditor does not answer,
 * they get none.
 */
export function createTrustPolicy(
  home: BankHome,
  checks: CertificateChecks,
  { auditor, minimumBlockSize }: { readonly auditor: string; readonly minimumBlockSize: number },
): IssuePolicy {
  const caller = { identity: identityOf(home), checks, replyBytesMax: replyBytes.short }
  // Concurrent orders of a user share one question. All questions count against the bank's rate limit at the auditor,
  // and a refused order costs the user nothing.
  const questions = new SingleFlight<AccountId, number | MupibError>()
  return {
    async refusalOf(account) {
      const blockSize = await questions.run(account, () => askBlockSize(account))
      if (blockSize instanceof MupibError) return blockSize
      if (blockSize >= minimumBlockSize) return undefined
      return new MupibError('blocked', `${auditor} trusts this user with blocks of ${blockSize} tokens only`, {
        blockSize,
        minimumBlockSize,
      })
    },
  }

  async function askBlockSize(account: AccountId): Promise<number | MupibError> {
    try {
      const peer = serviceNamed(home.servicesFile, auditor, 'auditor')
      const asked = signedCall<{ blockSize?: unknown }>(caller, peer, ...auditorRequests.trust({ user: account }))
      const { blockSize } = await asked.catch(passOnFrom(auditor))
      if (typeof blockSize === 'number' && Number.isSafeInteger(blockSize)) return blockSize
      throw new MupibError('refused', `${auditor} did not say how far it trusts this user`)
    } catch (error) {
      if (!(error instanceof MupibError)) throw error
      return new MupibError(error.code, `no tokens without the word of ${auditor}: ${error.message}`, {
        hint: error.hint ?? `the bank's policy asks ${auditor}; try again when it answers`,
        cause: error,
      })
    }
  }
}

/** Creates the policy from a bank's config. */
export const issuePolicyOf = (home: BankHome, checks: CertificateChecks): IssuePolicy => {
  const { policy } = home.own
  return policy === undefined ? openPolicy : createTrustPolicy(home, checks, policy)
}
