// Writes more than the queue and any reader's buffer hold, as a service does. At its exit, writes its metrics into the named file.
import { writeFileSync } from 'node:fs'
import { Registry } from '@prometheus-io/client'
import { createLog } from '../../validator/monitoring/events.ts'
import { measureProgram } from '../http/program-metrics.ts'
import { outliveOutput } from './interrupt.ts'
import { logStderr } from './log-output.ts'

outliveOutput()
logStderr()
const log = createLog('info', 'v1')
for (let line = 0; line < 2_000; line++) {
  log.info({ line }, 'x'.repeat(1_000))
  process.stderr.write(`${'y'.repeat(1_000)}\n`)
}
const registry = new Registry()
measureProgram(registry, { name: 'v1', role: 'validator', state: () => 'voting', storeBytes: async () => 0 })
const metric = await registry.getSingleMetricAsString('mupib_log_lines_dropped_total')
process.on('exit', code => writeFileSync(process.argv[2]!, `${metric}\nexit ${code}`))
