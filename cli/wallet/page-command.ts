// The command `user page`.
import { resolve } from 'node:path'
import type { WalletSettings } from '../../node/wallet/home.ts'
import { pairs } from '../terminal/output.ts'
import { outputFolder } from '../terminal/output-paths.ts'
import type { Command } from '../terminal/program.ts'

type PageOptions = Partial<WalletSettings> & { readonly out: string; readonly topUp?: string }

export function addPage(user: Command): void {
  user
    .command('page')
    .description('write a wallet for browsers as static files; whoever serves them can take the keys')
    .requiredOption('--out <dir>', 'where the files go; an earlier page there is replaced', outputFolder)
    .option('--bank <name>', 'where newcomers open their accounts (default: the first that was not removed)')
    .option('--auditor <name>', 'who takes their payments (default: the first that was not removed)')
    .option(
      '--top-up <amount>',
      "what a browser takes from its account at once (default: 100 of the bank's smallest tokens)",
    )
    .examples('mupib user page --out /var/www/wallet', 'mupib user page --out wallet --top-up 2EUR')
    .does(async (output, { out, ...chosen }: PageOptions) => {
      const { pageSettings, writePage } = await import('./page-files.ts')
      const settings = pageSettings(output.dir, chosen)
      const gzipBytes = await writePage(out, settings)
      const written = { folder: resolve(out), bank: settings.bank, auditor: settings.auditor }
      output.result({ ...written, gzipBytes }, () => {
        const facts = pairs([...Object.entries(written), ['with gzip', `${Math.ceil(gzipBytes / 1_000)} kB`]])
        return `${facts}\n\nServe the folder over HTTPS, under a host name of its own that never changes.`
      })
    })
}
