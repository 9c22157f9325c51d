// Opens the accounts of a local network's parties, acting as the banks' operator. Auditors also get their float.

import { openBankHome } from '../../node/bank/home.ts'
import { ownService } from '../../node/common/http/client.ts'
import { identityOf, readCertificateFile } from '../../node/common/party/party-home.ts'
import { serviceNamed } from '../../node/common/party/services.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import type { Actor, NetworkFiles } from './folders.ts'

/** What an auditor starts with, in minor units: it pays vendors before the bank pays it. */
const auditorFloat = 10n ** 12n

type Party = Pick<Actor, 'kind' | 'certificateFile'>

/** A bank's service, called as its operator. The default is the first bank. */
export function bankOperator(network: NetworkFiles, { name, folder } = network.bank): ReturnType<typeof ownService> {
  return ownService(identityOf(openBankHome(folder)), serviceNamed(network.servicesFile, name, 'bank').base)
}

/** Opens the parties' accounts at every bank; safe to repeat. */
export async function openAccounts(network: NetworkFiles, parties: readonly Party[]): Promise<void> {
  for (const bank of network.banks) {
    const call = bankOperator(network, bank)
    for (const party of parties) await openAccount(call, party)
  }
}

async function openAccount(call: ReturnType<typeof ownService>, { kind, certificateFile }: Party): Promise<void> {
  const certificate = readCertificateFile(certificateFile)
  const opened = await call<{ account: { key: string } }>('POST', '/accounts', {
    certificate: certificateToText(certificate),
  })
  if (kind !== 'auditor') return
  // a member with a new key keeps the account of its first one
  const account = opened.account.key
  await call('POST', '/deposits', { account, amount: auditorFloat, reference: `float of ${certificate.name}` })
}
