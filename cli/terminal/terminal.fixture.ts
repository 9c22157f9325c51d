// A command that ends once its terminal is closed.
import { setTimeout as pause } from 'node:timers/promises'
import { isatty } from 'node:tty'
import { outliveOutput } from '../../node/platform/runtime/interrupt.ts'

outliveOutput()
process.stdout.write('ready\n')
while (isatty(0)) await pause(10)
