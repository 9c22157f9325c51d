// A standby with TLS stops listening when it takes over, and listens again once its party is open.
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readRunFile } from '../../node/platform/runtime/run-file.ts'
import { eventually } from '../../node/testing/waiting.ts'
import { killUnder, pauseActor, restartActor, resumeActor, stopActor } from '../network/control.ts'
import { editConfig } from '../network/folders.ts'
import { upNetwork } from '../network/network.ts'
import { processesOf } from '../network/process-table.ts'
import { openScratch } from '../network/scratch.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { PostgresServer, postgresPrograms } from './server.ts'
import { addSecondMachine, asStandby } from './standbys.ts'

test.skipIf(!postgresPrograms())(
  'a takeover survives SIGHUP, and a renewal that has left unusable files',
  { timeout: 4 * failureLimitMs },
  async () => {
    const [server, scratch] = [await PostgresServer.open(), await openScratch('standby-tls')]
    let network
    onTestFinished(async () => {
      await killUnder(scratch.folder)
      await network?.stop()
      await scratch.remove()
      server.close()
    })
    network = await upNetwork(path.join(scratch.folder, 'net'), { validators: 1, postgres: server.url }, () => {})
    const { bank, validators } = network.files
    const standby = await addSecondMachine(network.files, bank)
    const request = 'req -x509 -newkey ed25519 -nodes -keyout tls.key -out tls.pem -subj /CN=bank'
    execFileSync('openssl', request.split(' '), { cwd: standby.folder, stdio: 'pipe' })
    editConfig(standby.configFile, ({ http }) => ({ http: { ...http, tls: { cert: 'tls.pem', key: 'tls.key' } } }))
    await restartActor(standby, asStandby)
    const { pid } = readRunFile(standby.runFile)
    const log = (): string => fs.readFileSync(standby.logFile, 'utf8')

    await pauseActor(validators[0])
    await stopActor(bank)
    await eventually(() => expect(log()).toContain('"event":"owner"'), failureLimitMs)
    fs.writeFileSync(path.join(standby.folder, 'tls.key'), '')
    process.kill(pid, 'SIGHUP')
    await resumeActor(validators[0])
    const isOver = (): boolean => log().includes('"event":"ready"') || processesOf(standby).length === 0
    await eventually(() => expect(isOver()).toBe(true), failureLimitMs)
    expect(log()).toMatch(/tls_not_reloaded.*"event":"ready"/s)
  },
)
