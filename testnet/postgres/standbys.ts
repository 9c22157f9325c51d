// Standbys in a local network whose banks and auditors keep their stores in PostgreSQL.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { getText } from '../../node/platform/http/exchange.ts'
import { readJson } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Actor, editConfig, type NetworkFiles, writeJson } from '../network/folders.ts'
import { reservePorts } from '../network/port-blocks.ts'
import type { Listening } from '../network/ports.ts'
import { holdsWithin } from '../shared/waiting.ts'

/** How `startProcess` starts a bank or an auditor as a standby. */
export const asStandby = { options: ['--standby'] } as const

export function addressOf({ configFile }: Actor): string {
  return `http://127.0.0.1:${(readJson(configFile, 'bad_config') as Listening).http.port}`
}

/**
 * Makes a second folder for a bank or an auditor, as its operator would on a second machine, and lists both addresses.
 * Returns the actor of that folder, which is not started. Safe to repeat.
 */
export async function addSecondMachine(network: NetworkFiles, first: Actor): Promise<Actor> {
  const folder = `${first.folder}-standby`
  const moved = (file: string): string => path.join(folder, path.basename(file))
  const second: Actor = {
    ...first,
    folder,
    configFile: moved(first.configFile),
    keyFile: moved(first.keyFile),
    certificateFile: moved(first.certificateFile),
    runFile: moved(first.runFile),
    logFile: moved(first.logFile),
    command: [first.kind, 'serve', '--dir', path.relative(network.dir, folder)],
  }
  const port = fs.existsSync(folder)
    ? Number(new URL(addressOf(second)).port)
    : (await reservePorts(network.dir, 1))[0]!
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 })
  for (const file of [first.keyFile, first.certificateFile]) fs.copyFileSync(file, moved(file))
  const config = readJson(first.configFile, 'bad_config') as Listening
  writeJson(second.configFile, { ...config, http: { ...config.http, port } })
  editConfig(network.servicesFile, () => ({ [first.name]: [first, second].map(addressOf) }))
  return second
}

export const isOwner = (actor: Actor): Promise<boolean> =>
  getText('/health', addressOf(actor), 1_000).then(
    () => true,
    () => false,
  )

/** Resolves when this process serves. Throws `timeout`. */
export async function untilOwner(actor: Actor, limitMs: number): Promise<void> {
  if (await holdsWithin(limitMs, 100, () => isOwner(actor))) return
  throw new MupibError('timeout', `${actor.name} has not taken over in ${actor.folder}`, {
    hint: `see ${actor.logFile}`,
  })
}
