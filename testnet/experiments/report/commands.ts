// `testnet report`: a page of what a network that runs (or ran) has done so far.

import * as path from 'node:path'
import { quoted } from '../../../cli/terminal/advice.ts'
import { pairs } from '../../../cli/terminal/output.ts'
import { outputFile, writeOutput } from '../../../cli/terminal/output-paths.ts'
import type { Command } from '../../../cli/terminal/program.ts'
import { sum } from '../../../node/common/runtime/lists.ts'
import { openNetwork } from '../../network/folders.ts'

/** Adds `report` to `testnet`. */
export function addReportCommand(testnet: Command): void {
  testnet
    .command('report')
    .description('a page of what the network has done so far, from its logs and from the validators that run')
    .option('--out <file>', 'where the page goes (default: report.html in its directory)', outputFile)
    .examples('mupib testnet report --out ./network.html')
    .does(async (output, options: { out?: string }) => {
      const network = openNetwork(output.dir)
      // Imported late: the chart library is slow to load, and no other command needs it.
      const [{ runningNetwork }, { buildReport }, { reportPage }] = await Promise.all([
        import('./running.ts'),
        import('./build.ts'),
        import('./page.ts'),
      ])
      const { manifest, run } = await runningNetwork(network)
      const report = buildReport(manifest, run, `mupib testnet report --dir ${quoted(network.dir)}`, { isByHand: true })
      const page = path.resolve(options.out ?? path.join(network.dir, 'report.html'))
      writeOutput(page, reportPage(report))
      const { outcome, reasons, series, verdicts } = report
      const tokens = sum(Object.values(verdicts))
      const blocks = sum(series.blocks)
      output.result({ page, outcome, reasons, blocks, tokens }, result =>
        pairs([
          ['page', result.page],
          ['outcome', result.outcome],
          ...result.reasons.map(reason => ['', reason] as const),
          ['blocks', result.blocks],
          ['tokens decided', result.tokens],
        ]),
      )
    })
}
