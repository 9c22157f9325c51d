// The commands `user join` and `vendor join`, and what they print.
import type { CustomerRole } from '../../proto/joining/application.ts'
import { pairs } from '../terminal/output.ts'
import type { Command } from '../terminal/program.ts'
import type { JoinOptions, JoinResult } from './join.ts'

/** Draws two rows of modules in each line. Light ones are drawn, which suits a dark terminal. */
function drawn(modules: readonly (readonly boolean[])[]): string {
  const line = (top: number): string =>
    modules[top]!.map((isDark, x) => '█▄▀ '[Number(isDark) + 2 * Number(modules[top + 1]?.[x] ?? true)]).join('')
  return Array.from({ length: Math.ceil(modules.length / 2) }, (_, row) => line(2 * row)).join('\n')
}

function nextStep({ state, role, replaces, iban }: JoinResult): string {
  const repeat = "Repeat this command after the bank's next round, usually within a day."
  if (state === 'admitted') {
    const use =
      role === 'user' ? 'mupib user withdraw --amount 500' : 'mupib vendor paywall for a site, or mupib vendor serve'
    return `You are admitted.${iban ? ' Transfers with this reference go to your account.' : ''} Next: ${use}`
  }
  if (replaces)
    return `Tell the bank's operator this reference.${role === 'user' && state === 'unpaid' ? ' Transfer any amount with it, from the account with which you first joined.' : ''}\n${repeat}`
  if (role === 'vendor')
    return `Tell the bank's operator this reference, and ask for approval. You need not pay.\n${repeat}`
  return state === 'paid'
    ? `Your transfer has arrived. ${repeat}`
    : `Transfer any amount with this reference; it becomes your balance.\n${repeat}`
}

/** Adds `join` to the group of a role. */
export function addJoin(group: Command, role: CustomerRole): void {
  const description =
    role === 'user'
      ? 'make a wallet in --dir, and print how to pay in by bank transfer; repeat it to get the certificate'
      : "make a vendor in --dir, and apply to a bank's operator; repeat it to get the certificate"
  const join = group
    .command('join <url>')
    .description(description)
    .option('--network <hash>', 'the hash of genesis, from the operator; needed unless the URL is HTTPS or loopback')
    .option(
      '--replace <name>',
      'after a lost key: ask for the account with this name, or with this first payment reference',
    )
  if (role === 'vendor')
    join.option('--name <name>', 'the name that buyers see (default: one that follows from the key)')
  const own = role === 'user' ? '--dir ~/wallet' : '--dir ~/shop --name shop'
  join
    .examples(`mupib ${role} join https://bank.example.org ${own}`)
    .does(async (output, url: string, options: JoinOptions) => {
      const [{ joinBank }, { qrModules }] = await Promise.all([
        import('./join.ts'),
        import('../../proto/joining/transfer.ts'),
      ])
      const joined = await joinBank(output.dir, role, url, options)
      const qr = joined.epc && drawn(qrModules(joined.epc))
      output.result({ ...joined, qr }, ({ name, state, bank, holder, iban, bic, reference, payto }) => {
        const isWaiting = role === 'vendor' ? state !== 'admitted' : state === 'paid'
        const shown = isWaiting
          ? { name, state: role === 'vendor' ? 'waiting for approval' : state, bank, reference }
          : { name, state, bank, 'pay to': holder, IBAN: iban, BIC: bic, reference, link: payto }
        const facts = pairs(Object.entries(shown))
        return [facts, ...(qr && role === 'user' && !isWaiting ? [qr] : []), nextStep(joined)].join('\n\n')
      })
    })
}
