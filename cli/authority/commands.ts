// The commands `authority …`: certificates and membership.

import { Option } from 'commander'
import type { AdmitOptions, Asking, IssueOptions, RenewOptions } from '../../node/authority/authority.ts'
import type { AuthorityPlace } from '../../node/authority/home.ts'
import { parseCurrency } from '../../proto/money.ts'
import { references, skippedText } from '../bank/round-commands.ts'
import { confirm } from '../node/confirm.ts'
import { timeIn } from '../terminal/durations.ts'
import { type Output, pairs } from '../terminal/output.ts'
import { checkNotInput, followLinks, outputFile, outputFolder } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'
import type { CertifyOptions } from './certify.ts'

const authorityModule = () => import('../../node/authority/authority.ts')

const shown = (result: object): string => pairs(Object.entries(result))

interface PlaceOptions {
  readonly genesis?: string
  readonly peers?: string
  readonly passphraseFile?: string
  /** Seconds. */
  readonly timeout: number
}

function placed(command: Command): Command {
  return command
    .option('--genesis <file>', "genesis file (default: in the authority's folder, or above it)")
    .option('--peers <file>', "the validators' addresses (default: beside genesis)")
    .option('--passphrase-file <file>', 'the passphrase of an encrypted key (default: ask for it)')
    .option('--timeout <seconds>', 'how long to wait for the ledger', timeIn('s', 1, 86_400), 60)
}

async function placeOf({ dir }: Output, options: PlaceOptions): Promise<AuthorityPlace> {
  const { authorityKeyFile } = await import('../../node/authority/home.ts')
  const { passphraseOf } = await import('../key/ask-passphrase.ts')
  const { genesis, peers } = options
  return {
    dir,
    ...(genesis === undefined ? {} : { genesis }),
    ...(peers === undefined ? {} : { peers }),
    passphrase: await passphraseOf(authorityKeyFile(dir), options),
  }
}

const asking = async (output: Output, options: PlaceOptions): Promise<Asking> => ({
  ...(await placeOf(output, options)),
  limitMs: options.timeout * 1000,
  progress: line => output.progress(line),
})

/** Adds `authority` with its subcommands. */
export function addAuthorityCommands(program: Command): void {
  const authority = program
    .command('authority')
    .description('certificates and membership: issue, admit, renew, end, revoke, take over')
  authority.examples('mupib authority revoke auditor --reason "key lost"', 'mupib authority renew bank')
  addRevoke(authority)
  addMembership(authority)
  addCertificates(authority)
  addCertify(authority)
  addTakeOver(authority)
}

function addTakeOver(authority: Command): void {
  placed(authority.command('take-over [earlier]'))
    .description("begin as the new authority that a charter has named, with the earlier one's folder or a backup of it")
    .examples('mupib authority take-over ./old-authority --dir ./new-authority')
    .does(async (output, earlier: string | undefined, options: PlaceOptions) => {
      const { takeOver } = await import('./take-over.ts')
      const taken = await takeOver(await asking(output, options), earlier)
      output.result(taken, ({ unknownRecords, unfinished, renew, ...rest }) =>
        [
          shown({ ...rest, renew: renew.join(', ') || 'nobody' }),
          ...unknownRecords.map(record => `not in the earlier folder: ${record}`),
          ...unfinished.map(file => `repeat what the earlier folder has left in ${file}`),
        ].join('\n'),
      )
    })
}

function addRevoke(authority: Command): void {
  placed(authority.command('revoke <certificate>'))
    .description('revoke a key, named by a PEM file, its party, or the fingerprint of a member')
    .requiredOption('--reason <text>', 'why, in words; it stands on the ledger')
    .examples(
      'mupib authority revoke auditor --reason "key lost"',
      'mupib authority revoke vendor.pem --reason "sold twice"',
    )
    .does(async (output, certificate: string, options: PlaceOptions & { reason: string }) => {
      await confirm(output, `Revoke ${certificate} for good? Its holder can then use its money only with a new key.`)
      const { revoke } = await authorityModule()
      const revoked = await revoke(await asking(output, options), certificate, options.reason)
      output.result(revoked, shown)
      output.progress(`if ${revoked.name} still runs with this key, have its operator stop it`)
    })
}

function addMembership(authority: Command): void {
  placed(authority.command('admit <certificate>'))
    .description('admit a bank or an auditor by its certificate (PEM)')
    .option('--role <role>', 'bank or auditor, as a check: the certificate says it')
    .option('--name <name>', 'its name, as a check: the certificate says it')
    .option('--token-value <amount>', 'what a token of a new bank is worth, in minor units')
    .examples('mupib authority admit second-bank/certificate.pem --role bank --name second-bank --token-value 1')
    .does(async (output, certificate: string, options: PlaceOptions & AdmitOptions) => {
      const { admit } = await authorityModule()
      output.result(await admit(await asking(output, options), certificate, { ...options, yes: output.yes }), shown)
    })
  placed(authority.command('end <name>'))
    .description('end the membership of a bank or an auditor, for good')
    .examples('mupib authority end auditor')
    .does(async (output, name: string, options: PlaceOptions) => {
      await confirm(output, `End the membership of ${name} for good?`)
      const { end } = await authorityModule()
      output.result(await end(await asking(output, options), name), shown)
      output.progress(`${name} is no member any more: have its operator stop it`)
    })
}

const fromOldCopy = `
An old copy of the authority's folder, or a new authority without the earlier folder, has forgotten users, vendors and
revocations. So make sure yourself that a --public-key was never revoked, or certified for somebody else. Revoke forgotten
users and vendors by their certificate files. "revoke", "admit", "renew" and "end" fetch the ledger's records first.`

function addCertificates(authority: Command): void {
  const days = timeIn('d', 1, 36_500)
  placed(authority.command('renew <name>'))
    .description('issue a bank or an auditor a new certificate for its key, and put it on the ledger')
    .option('--days <n>', 'how long it is valid', days, 730)
    .option('--currency <code>', 'currency of a bank, such as EUR, or EUR:4 with other decimals', parseCurrency)
    .option('--out <file>', "where the certificate goes (default: the authority's folder)", followLinks)
    .examples('mupib authority renew bank --out .mupib/bank/certificate.pem')
    .does(async (output, name: string, options: PlaceOptions & RenewOptions) => {
      const { renew } = await authorityModule()
      output.result(await renew(await asking(output, options), name, { ...options, yes: output.yes }), shown)
    })
  const roles = ['bank', 'auditor', 'vendor', 'user', 'validator']
  placed(authority.command('issue <name>'))
    .description('issue a certificate into a folder, with a new key unless one is given; nothing goes to the ledger')
    .addOption(new Option('--role <role>', 'of whom').choices(roles).makeOptionMandatory())
    .requiredOption('--out <dir>', 'folder for certificate.pem and key.json', outputFolder)
    .option('--public-key <hex>', 'the Ed25519 key to certify')
    .option('--days <n>', 'how long it is valid', days, 730)
    .option('--currency <code>', 'currency of a bank, such as EUR, or EUR:4 with other decimals', parseCurrency)
    .addHelpText('after', fromOldCopy)
    .examples('mupib authority issue second-bank --role bank --out ./second-bank')
    .does(async (output, name: string, options: PlaceOptions & IssueOptions) => {
      const { issue } = await authorityModule()
      output.result(await issue(await placeOf(output, options), name, options), shown)
    })
}

function addCertify(authority: Command): void {
  placed(authority.command('certify <file>'))
    .description(
      'issue the certificates for what "bank applications" wrote: new users, renewals, and the vendors that you name',
    )
    .requiredOption('--out <file>', 'where the certificates go, for "bank admit"', outputFile)
    .option('--vendor <reference>', 'approve the vendor with this payment reference; repeat it for more', references)
    .option('--trust-batch', "also renew an earlier authority's certificates that the register lacks")
    .option('--days <n>', 'how long they are valid', timeIn('d', 1, 36_500), 730)
    .examples('mupib authority certify applications.json --out certificates.json')
    .does(async (output, file: string, options: PlaceOptions & CertifyOptions) => {
      checkNotInput([options.out], file)
      const { certify } = await import('./certify.ts')
      const certified = await certify(await placeOf(output, options), file, options, output.progress)
      output.result(
        certified,
        ({ skipped, vendors, ...counts }) =>
          shown({ ...counts, vendors: vendors.join(', ') || 0 }) + skippedText(skipped),
      )
    })
}
