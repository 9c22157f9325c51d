// Runs an npm script of release 4c72fac as today's commands, and ends with the exit code that the script had.
import { main } from '../../cli/main.ts'
import { errorText, exitCodeOf, exitCodes } from '../../node/common/runtime/errors.ts'
import { formerExitCode, type ScriptName, translate } from './scripts.ts'

async function run(script: ScriptName, args: readonly string[]): Promise<number> {
  const translation = translate(script, args)
  if (args.includes('--real-keys')) process.stderr.write('--real-keys has no effect: the search chooses how it signs\n')
  for (const command of translation.commands) {
    process.stderr.write(`mupib ${command.join(' ')}\n`)
    await main([process.execPath, 'mupib', ...command])
    const code = formerExitCode(script, translation, Number(process.exitCode ?? exitCodes.done))
    if (code !== exitCodes.done) return code
  }
  return exitCodes.done
}

const [script, ...args] = process.argv.slice(2)
process.exitCode = await run(script as ScriptName, args).catch(error => {
  process.stderr.write(errorText(error, false))
  return exitCodeOf(error)
})
