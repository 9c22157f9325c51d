// Sends itself SIGHUP during interruptible work and after it, and says what came of that.
import { setTimeout } from 'node:timers/promises'
import { aborted, interruptible, outliveOutput } from './interrupt.ts'

outliveOutput()
const reason = await interruptible(async signal => {
  const heard = new Promise(resolve => process.once('SIGHUP', resolve))
  process.kill(process.pid, 'SIGHUP')
  await heard
  process.emit('SIGTERM', 'SIGTERM')
  await aborted(signal)
  return signal.reason.message
})
process.stdout.write(`${reason}\n`)
process.kill(process.pid, 'SIGHUP')
await setTimeout(100)
process.stdout.write('alive\n')
