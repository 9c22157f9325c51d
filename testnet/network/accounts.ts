// Opens the accounts of a local network's parties, acting as the banks' operator. Auditors also get their float.

import { openBankHome } from '../../node/bank/home.ts'
import { identityOf, readCertificateFile } from '../../node/party/party-home.ts'
import { serviceNamed } from '../../node/party/services.ts'
import { ownService } from '../../node/platform/http/client.ts'
import { certificateToText } from '../../proto/payment/certificate-text.ts'
import type { Actor, NetworkFiles } from './folders.ts'

/** What an auditor starts with, in minor units: it pays vendors before the bank pays it. */
const auditorFloat = 10n ** 12n

/** A deposit for an auditor. The bank books each reference once. */
type Float = Readonly<{ amount: bigint; reference: string }>

type Party = Pick<Actor, 'kind' | 'certificateFile'>

/** A bank's service, called as its operator. The default is the first bank. */
export function bankOperator(network: NetworkFiles, { name, folder } = network.bank): ReturnType<typeof ownService> {
  return ownService(identityOf(openBankHome(folder)), serviceNamed(network.servicesFile, name, 'bank').base)
}

/** Opens the parties' accounts at every bank; safe to repeat. */
export async function openAccounts(network: NetworkFiles, parties: readonly Party[], float?: Float): Promise<void> {
  for (const bank of network.banks) {
    const call = bankOperator(network, bank)
    for (const party of parties) await openAccount(call, party, float)
  }
}

async function openAccount(
  call: ReturnType<typeof ownService>,
  { kind, certificateFile }: Party,
  float?: Float,
): Promise<void> {
  const certificate = readCertificateFile(certificateFile)
  const opened = await call<{ account: { key: string } }>('POST', '/accounts', {
    certificate: certificateToText(certificate),
  })
  if (kind !== 'auditor') return
  // a member with a new key keeps the account of its first one
  const account = opened.account.key
  await call('POST', '/deposits', {
    account,
    amount: auditorFloat,
    reference: `float of ${certificate.name}`,
    ...float,
  })
}
