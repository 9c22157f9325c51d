// Clock faults. Every process of a local network except the fault proxy has its own clock, set through a file in its folder.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { toMupibError } from '../../../node/platform/runtime/errors.ts'
import { readJson, statOf } from '../../../node/platform/runtime/files.ts'
import { MupibError } from '../../../proto/errors.ts'
import { toJson } from '../../../proto/formatting.ts'
import type { Actor } from '../folders.ts'
import { processesOf } from '../process-table.ts'

/** How far a clock is from the machine's. */
export interface ClockShift {
  /** Milliseconds that it is ahead (or behind, below 0). */
  readonly offsetMs?: number
  /** How much faster it goes from now on: 0.01 gains 10 ms each second. */
  readonly driftRate?: number
}

const preload = new URL('preload.js', import.meta.url).href

const hasClock = ({ kind }: Actor): boolean => kind !== 'relay'

/** Returns the Node arguments that preload a process's own clock, and creates its clock file if that is missing. */
export function clockArguments(actor: Actor): string[] {
  if (!hasClock(actor)) return []
  if (statOf(actor.clockFile) === undefined) fs.writeFileSync(actor.clockFile, '{}\n')
  return ['--import', `${preload}?${new URLSearchParams({ file: path.relative(actor.dir, actor.clockFile) })}`]
}

/**
 * Sets a process's clock relative to the machine's, replacing any earlier shift; `{}` resets it. The shift survives
 * restarts. Throws `usage` for the fault proxy, and `refused` if the process was started without its own clock.
 */
export function setClock(actor: Actor, { offsetMs = 0, driftRate = 0 }: ClockShift): void {
  if (!hasClock(actor)) throw new MupibError('usage', `${actor.name} asks for no time`)
  if (processesOf(actor).some(({ node }) => !node.some(argument => argument.startsWith(preload))))
    throw new MupibError('refused', `${actor.name} was started without a clock of its own`, {
      hint: `"mupib testnet restart ${actor.name}" starts it with one`,
    })
  try {
    fs.writeFileSync(actor.clockFile, `${toJson({ offsetMs, driftRate, since: Date.now() })}\n`)
  } catch (error) {
    throw toMupibError(error)
  }
}

/** How far a process's clock was set wrong; undefined if it is right. */
export function clockShiftOf(actor: Actor): Required<ClockShift> | undefined {
  if (statOf(actor.clockFile) === undefined) return undefined
  const { offsetMs = 0, driftRate = 0 } = readJson(actor.clockFile, 'bad_config') as ClockShift
  return offsetMs === 0 && driftRate === 0 ? undefined : { offsetMs, driftRate }
}
