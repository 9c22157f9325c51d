// The commands `fetch`, a curl that pays, and `user proxy`, which pays for any other program.
import { Option } from 'commander'
import { outputFile } from '../terminal/output-paths.ts'
import { type Command, wholeNumber } from '../terminal/program.ts'
import type { DataPart, FetchFlags } from './fetching.ts'
import { withLimitOptions } from './limit-options.ts'
import type { ProxyFlags } from './proxy.ts'

const proxyRules = `
Whoever has the base URL spends your money at that server. If the wallet does not pay, the program gets 402 with
{ "error": { "code", "message" } }. A failure that may be charged has "x-should-retry: false", so that the SDKs of
OpenAI and Anthropic do not repeat it. The proxy keeps the wallet open, so the user's other commands wait or fail.
Ctrl-C closes its tabs.`

const append = (value: string, before: readonly string[] = []): string[] => [...before, value]

/** Returns an option that adds a part to the body. All such options fill one list, so that the parts keep their order. */
function dataOption(flags: string, description: string, isRaw: boolean): Option {
  const add = (text: string, before: readonly DataPart[] = []): DataPart[] => [...before, { text, isRaw }]
  return Object.assign(new Option(flags, description).argParser(add), { attributeName: () => 'data' })
}

/** Adds `fetch`. */
export function addFetchCommand(program: Command): void {
  const fetch = program
    .command('fetch <url>')
    .description('call a URL, pay if it asks for that, and print the body')
    .option('--max-price <amount>', 'the most that the call may cost; needed unless it is a dry run')
    .option('--idempotency-key <key>', 'calls with the same key are paid once, and get the same response')
    .option('--dry-run', 'send the request without a payment, and show what it would cost')
    .option('-X, --request <method>', 'the method (default: GET, or POST with --data)')
    .option('-H, --header <header>', 'a header, as "Name: value"; may be repeated', append)
    .addOption(dataOption('-d, --data <data>', 'the body; @FILE reads it from a file, @- from stdin', false))
    .addOption(dataOption('--data-binary <data>', 'the same as --data, which keeps line breaks too', false))
    .addOption(dataOption('--data-raw <data>', 'the body, even if it begins with @', true))
    .option('-i, --include', 'print the status line and the headers before the body')
    .option('-o, --output <file>', 'write the body to this file; - is stdout', file =>
      file === '-' ? file : outputFile(file),
    )
  withLimitOptions(fetch)
    .repeatable('idempotencyKey')
    .examples(
      'mupib fetch http://127.0.0.1:3000/articles/1 --dry-run --user alice',
      'mupib fetch http://127.0.0.1:3000/articles/1 --max-price 5 --budget 500/day --top-up 200 --user alice',
      'mupib fetch http://127.0.0.1:3000/files/film.mp4 -o film.mp4 --max-price 50 --tab 500 --user alice',
      `mupib fetch http://127.0.0.1:3000/ask -H 'content-type: application/json' -d @question.json --max-price 20 --idempotency-key question-7 --user alice`,
    )
    // `--json BODY` leaves an excess argument, for which `runFetch` has a better hint than commander.
    .allowExcessArguments()
    .does(async (output, _url: string, flags: FetchFlags, command: Command) => {
      const hasJsonFlag = command.optsWithGlobals().json === true
      return (await import('./fetching.ts')).runFetch(output, command, { ...flags, hasJsonFlag })
    })
}

/** Adds `proxy` to the commands `user …`. */
export function addProxyCommand(user: Command): void {
  const proxy = user
    .command('proxy <url>')
    .description(
      'pay for the calls of any program to one server, until Ctrl-C; prints the base URL to give that program',
    )
    .requiredOption('--port <n>', 'where the proxy listens, on 127.0.0.1; 0 for any free port', wholeNumber(0, 65_535))
    .requiredOption('--max-price <amount>', 'the most that one call or stream may cost')
    .option('--secret-file <file>', "keeps the base URL's secret for the next start; is made if it is missing")
  withLimitOptions(proxy)
    .addHelpText('after', proxyRules)
    .examples(
      'mupib user proxy https://api.example.com --port 8403 --max-price 50 --budget 500/day --tab 500 --user alice',
    )
    .does(async (output, url: string, flags: ProxyFlags) => (await import('./proxy.ts')).serveProxy(output, url, flags))
}
