// A run whose result is JSON still tells its user what the page warns of.
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runProgram } from '../../shared/run-program.ts'

const stalling = `name: stalling
title: The timeout is far too short
network: { scope: consensus, validators: 4, delay: 300ms, timeout: 100ms }
load: { rate: 1 }
phases: { warmUp: 0s, faults: 10s, settle: 5s }
`

test('a stall is warned of in the JSON, and on stderr', { timeout: 120_000 }, async () => {
  const home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-warnings-'))
  onTestFinished(() => fs.rmSync(home, { recursive: true, force: true }))
  const file = path.join(home, 'stalling.yaml')
  fs.writeFileSync(file, stalling)
  const { errors, output } = await runProgram(['experiment', 'run', file, '--out', path.join(home, 'out')])
  expect(errors).toContain('warning: Nothing became final for')
  expect(JSON.parse(output)).toMatchObject({
    outcome: 'pass',
    warnings: [expect.stringContaining('Nothing became final for')],
  })
})
