// `node start`: runs a validator as a separate process.
import { setFlagsFromString } from 'node:v8'
import { outliveHangUp, readTls } from '../../node/platform/http/tls.ts'
import { logStderr } from '../../node/platform/runtime/log-output.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { removeRunFile, writeRunFile } from '../../node/platform/runtime/run-file.ts'
import { shutDown } from '../../node/platform/runtime/shut-down.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import type { InjectedMachineFor } from '../../node/validator/replica/fault-injection.ts'
import type { RunningValidator } from '../../node/validator/validator.ts'

const stopSignals = ['SIGINT', 'SIGTERM'] as const

/** Resolves at the first signal to stop. The next one ends the process at once, as it would without this handler. */
function signalToStop(): { readonly stopped: Promise<void>; release(): void } {
  let release = (): void => {}
  const stopped = new Promise<void>(resolve => {
    const onSignal = (): void => {
      release()
      resolve()
    }
    release = () => {
      for (const name of stopSignals) process.removeListener(name, onSignal)
    }
    for (const name of stopSignals) process.on(name, onSignal)
  })
  return { stopped, release: () => release() }
}

/**
 * Runs the validator until SIGINT or SIGTERM. Throws why it could not start (`store_locked` if it already runs) or
 * continue.
 * @param injectedFor takes the core's place, in tests of a network
 */
export async function startNode(
  configFile: string,
  progress: (line: string) => void,
  injectedFor?: InjectedMachineFor,
): Promise<void> {
  logStderr()
  const { runFile, genesis, http } = readValidatorConfig(configFile)
  outliveHangUp(http.tls)
  // read first, so that errors in them appear before the network's libraries are loaded
  readGenesis(genesis)
  if (http.tls) readTls(http.tls)
  const { startValidator } = await import('../../node/validator/validator.ts')
  const { stopped, release } = signalToStop()
  try {
    const validator = await startValidator(configFile, injectedFor)
    // Records lie outside V8's small heap and would have it collected every second; this is V8's largest own step.
    // Not earlier: a changed flag makes Node compile its own modules anew.
    setFlagsFromString('--heap-growing-percent=300')
    await runUntil(stopped, validator, runFile, progress)
  } finally {
    release()
  }
}

async function runUntil(
  stopped: Promise<void>,
  validator: RunningValidator,
  runFile: string,
  progress: (line: string) => void,
): Promise<void> {
  const startedAt = new Date().toISOString()
  const describe = (): void => {
    const { peerId, multiaddrs, http } = validator
    writeRunFile(runFile, { pid: process.pid, startedAt, peerId, multiaddrs, http })
  }
  const run = async (): Promise<void> => {
    const { http, name } = validator
    describe()
    validator.onNewPeerId(describe)
    progress(`validator ${name} answers at ${http}; Ctrl-C stops it`)
    await Promise.race([stopped, validator.ended])
  }
  // what ended the node comes first, so it is reported rather than an error while stopping it
  await shutDown(
    run,
    () => validator.onNewPeerId(() => {}),
    () => removeRunFile(runFile),
    () => validator.stop(),
  )
}
