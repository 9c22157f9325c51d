// Accounts of a local network's parties at its bank, opened in the operator's name: for auditors with the money from which they pay vendors.

import { openBankHome } from '../../cli/bank/home.ts'
import { identityOf, readOwnCertificate } from '../../cli/shared/actor-home.ts'
import { ownService } from '../../cli/shared/http.ts'
import { certificateToText } from '../../cli/shared/identity.ts'
import { serviceNamed } from '../../cli/shared/services.ts'
import type { Actor, NetworkFiles } from './folders.ts'

/** What an auditor starts with, in minor units: it pays vendors before the bank pays it. */
const auditorFloat = 10n ** 12n

type Party = Pick<Actor, 'kind' | 'certificateFile'>

/** The bank's service, called as its operator. */
export function bankOperator(network: NetworkFiles): ReturnType<typeof ownService> {
  const { base } = serviceNamed(network.servicesFile, network.bank.name, 'bank')
  return ownService(identityOf(openBankHome(network.dir)), base)
}

/** Opens the parties' accounts; safe to repeat. */
export async function openAccounts(network: NetworkFiles, parties: readonly Party[]): Promise<void> {
  const call = bankOperator(network)
  for (const { kind, certificateFile } of parties) {
    const certificate = readOwnCertificate(certificateFile)
    const opened = await call<{ account: { key: string } }>('POST', '/accounts', {
      certificate: certificateToText(certificate),
    })
    if (kind !== 'auditor') continue
    // a member with a new key keeps the account of its first one
    const account = opened.account.key
    await call('POST', '/deposits', { account, amount: auditorFloat, reference: `float of ${certificate.name}` })
  }
}
