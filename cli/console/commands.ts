// `console`: shows a network in the browser.
import { aborted, interruptible } from '../../node/platform/runtime/interrupt.ts'
import { parseAddresses, validatorsOption } from '../node/address-options.ts'
import { pairs } from '../terminal/output.ts'
import { type Command, wholeNumber } from '../terminal/program.ts'
import type { WatchedValidator } from './watch.ts'

interface Options {
  readonly node?: readonly string[]
  readonly genesis?: string
  readonly port: number
}

/** Returns the validators with these addresses, or those in a directory. Throws `usage`, `bad_config`. */
export async function validatorsOf(dir: string, nodes: readonly string[]): Promise<WatchedValidator[]> {
  const { readStatus, validatorsIn } = await import('../node/status.ts')
  if (nodes.length === 0) return validatorsIn(dir)
  const asked = await Promise.all(
    parseAddresses(nodes).map(async http => {
      // one that is down is watched all the same
      const told = await readStatus(http, {}).catch(() => undefined)
      return { name: typeof told?.name === 'string' ? told.name : new URL(http.url).host, http }
    }),
  )
  // names are the validators' own word, and the page looks them up by name
  const reported = asked.map(({ name }) => name)
  return asked.map(({ name, http }, at) => {
    const isShared = reported.indexOf(name) !== reported.lastIndexOf(name)
    while (isShared && reported.includes(name)) name += `-${at + 1}`
    return { name, http: () => http }
  })
}

/** Adds `console`. */
export function addConsoleCommand(program: Command): void {
  program
    .command('console')
    .description('a network in the browser: watch it, look anything up, verify what validators say')
    .option(...validatorsOption('--node'))
    .option('--genesis <file>', 'genesis file to verify by (default: that of --dir)')
    .option('--port <port>', 'port of the page (default: the system chooses)', wholeNumber(1, 65_535), 0)
    .addHelpText(
      'after',
      "\nWith --node, name the file with the validator's metrics.token, or the page shows only its status.\n" +
        "If --dir holds an auditor's key, the search also finds payments, users and vendors.\n" +
        'To watch from another machine, give --port 4100, and run "ssh -L 4100:127.0.0.1:4100 SERVER" there.\n' +
        'Load the page only while this command runs: another user of the machine could take its port.',
    )
    .examples(
      'mupib console',
      'mupib console --node https://a.example.org=a.token --node https://b.example.org=b.token --genesis genesis.json',
      'mupib console --node http://127.0.0.1:4080 --dir auditor',
    )
    .does(async (output, { node = [], genesis, port }: Options) => {
      const { openConsole } = await import('./console.ts')
      const { validatorsIn } = await import('../node/status.ts')
      const { genesisFileOf } = await import('../../node/platform/runtime/files.ts')
      // the default folder may hold another network than that of these validators
      const dir = node.length === 0 || program.opts().dir !== undefined ? output.dir : undefined
      const genesisFile = genesis ?? (dir === undefined ? undefined : genesisFileOf(dir))
      await interruptible(async signal => {
        const validators = await validatorsOf(output.dir, node)
        const isByAddress = node.length > 0
        const rescan = isByAddress ? undefined : () => validatorsIn(output.dir)
        const { url, close } = await openConsole({ validators, rescan, genesisFile, dir, isByAddress, port })
        output.result({ console: url }, () => pairs([['console', url]]))
        output.progress('open this address in a browser on this machine; Ctrl-C ends it')
        await aborted(signal)
        await close()
      })
    })
}
