// Makes a command that moves money safe to repeat. Before the command sends anything, it stores its attempt: a file with
// the handle by which the other party knows the work, such as a reference. The file stays until a result or a final
// refusal has been printed, and never expires. An equal command that finds it continues with the same handle.
//
// The file's name has the process that owns it. A command takes over only the attempt of a process that has ended, by
// renaming the file, so that two commands never finish the same attempt.
//
// Limit: Attempts lie beside the party's store, and no backup has them. A command that is repeated on another machine,
// such as a standby's, moves the money again unless it names the reference of its first run.
import { randomBytes } from 'node:crypto'
import { readdirSync, renameSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { channelsFolder, type PartyHome } from '../../node/party/party-home.ts'
import { isOutcomeUnknown, toMupibError } from '../../node/platform/runtime/errors.ts'
import { readJson, removeFile, unlessMissing, writeAtomic } from '../../node/platform/runtime/files.ts'
import { syncPath } from '../../node/platform/runtime/folders.ts'
import { underWay } from '../../node/platform/runtime/interrupt.ts'
import { birthOf, isRunning } from '../../node/platform/runtime/run-file.ts'
import { sha256Hex } from '../../proto/crypto/hash.ts'
import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { toJson } from '../../proto/formatting.ts'
import { isoTime } from '../../proto/time.ts'
import { quoted } from './advice.ts'
import type { Output } from './output.ts'
import { type Command, outputOf } from './program.ts'

/** What a command moves. */
export interface Intent {
  readonly home: PartyHome
  /** Commands are equal if this is. It leaves out the options that do not change what moves. */
  readonly what: readonly unknown[]
  /** Returns whether the work has yet to be finished. By default, that is so after a failure that is not final. */
  readonly isOpen?: (handle: string, failure: MupibError | undefined) => boolean | undefined
}

export interface Attempt {
  readonly id: string
  /** The handle of the attempt that this command finishes; undefined if it begins a new one. */
  readonly earlier: string | undefined
  /** Stores the handle, and returns it. Call this before anything is sent. */
  store(handle: string): string
  /** Prints the result, and says if it is that of an earlier attempt. */
  readonly result: Output['result']
}

interface Stored {
  readonly id: string
  /** Digest of `Intent.what`. */
  readonly what: string
  readonly handle: string
  /** When it was begun, in milliseconds since 1970. */
  readonly time: number
}

/** After so many milliseconds, an equal command may just as well be meant as a new one, so the user has to say which. */
const repeatMs = 600_000

/** Refusals that a party gives only if the work has not had its effect. Others, such as a wrong clock, say nothing about an earlier run. */
const finalRefusals: readonly ErrorCode[] = [
  'insufficient_funds',
  'account_frozen',
  'account_closed',
  'not_refundable',
  'token_value',
  'too_late',
  'already_settled',
  'payment_declined',
  'response_gone',
]

/** The files of the attempts that this process is working on. */
const ownFiles = new Set<string>()

const folderOf = (home: PartyHome): string => dirname(channelsFolder(home))

/** Returns a party's attempts whose commands have ended, oldest first. */
function abandoned(home: PartyHome): (Stored & { readonly file: string })[] {
  const folder = folderOf(home)
  const found = (unlessMissing(() => readdirSync(folder)) ?? []).flatMap(name => {
    const [, party, pid, birth] = /^attempt_(.+)_\w+_(\d+)_([\w+-]*)\.json$/.exec(name) ?? []
    const file = join(folder, name)
    if (party !== `${home.role}_${home.name}`) return []
    const isOwned = Number(pid) === process.pid ? ownFiles.has(file) : isRunning(Number(pid), birth!.replace('+', ' '))
    if (isOwned) return []
    return unlessMissing(() => ({ ...(readJson(file, 'store_corrupt') as Stored), file })) ?? []
  })
  return found.sort((a, b) => a.time - b.time)
}

function fileOf(home: PartyHome, id: string): string {
  const birth = birthOf(process.pid)?.replace(' ', '+') ?? ''
  return join(folderOf(home), `attempt_${home.role}_${home.name}_${id}_${process.pid}_${birth}.json`)
}

async function remove(file: string): Promise<void> {
  // If the result could not be printed, that ends the process in this turn, and the attempt stays.
  await nextTurn()
  removeFile(file)
  syncPath(dirname(file))
}

/** Ends the attempts whose result another command has printed, such as one that names their reference. */
export async function endAttempts(home: PartyHome, isPrinted: (handle: string) => boolean): Promise<void> {
  for (const { handle, file } of abandoned(home)) if (isPrinted(handle)) await remove(file)
}

function unfinished(command: Command, { id, time }: Stored): MupibError {
  // The arguments of the program itself lack the options that all commands share.
  const words = (command.parent!.parent ?? command.parent!).args.map(quoted).join(' ')
  const line = `mupib ${words.replace(/ --(finish|anew)[ =]\w+/, '')}${outputOf(command).yes ? ' --yes' : ''}`
  return new MupibError('unfinished', `an equal command of ${isoTime(time)} is unfinished, and may have moved money`, {
    hint: `to finish that one: ${line} --finish ${id}; to leave it and move the money anew: ${line} --anew ${id}`,
    attempt: id,
  })
}

/** Throws `usage` if a command names an attempt but lacks `option`, without which it would move all that is left. */
export function checkNamesNoAttempt(command: Command, option: string): void {
  const { finish, anew } = command.opts<{ finish?: string; anew?: string }>()
  if ((finish ?? anew) === undefined) return
  const hint = 'repeat the whole command line of the attempt'
  throw new MupibError('usage', `--finish and --anew need ${option}, so nothing has moved`, { hint })
}

/** Takes over the attempt that a command has to finish, if there is one. Throws `unfinished`, `not_found`. */
async function takeOver(command: Command, home: PartyHome, what: string): Promise<Stored | undefined> {
  const { finish, anew } = command.opts<{ finish?: string; anew?: string }>()
  for (const { file, ...stored } of abandoned(home)) {
    if (stored.what !== what || (finish ?? stored.id) !== stored.id) continue
    if (stored.id === anew) await remove(file)
    else if (finish === undefined && Math.abs(Date.now() - stored.time) > repeatMs) throw unfinished(command, stored)
    else if (unlessMissing(() => renameSync(file, fileOf(home, stored.id)) ?? true)) {
      ownFiles.add(fileOf(home, stored.id))
      return stored
    }
  }
  if (finish !== undefined)
    throw new MupibError('not_found', `this command has no unfinished attempt ${finish}, so nothing has moved`)
  return undefined
}

/** Does the work of a command that is declared `repeatable`. Throws `unfinished`, `not_found`, and what `work` throws. */
export async function withAttempt(
  command: Command,
  { home, what: moved, isOpen }: Intent,
  work: (attempt: Attempt) => Promise<void>,
): Promise<void> {
  const output = outputOf(command)
  const what = sha256Hex(Buffer.from(toJson([home.network, command.name(), ...moved])))
  const earlier = await takeOver(command, home, what)
  const { id = randomBytes(4).toString('hex'), time = Date.now() } = earlier ?? {}
  const file = fileOf(home, id)
  const note = `this continues the unfinished attempt ${id} of ${isoTime(time)}, and moves no money twice`
  if (earlier) output.progress(note)
  let handle = earlier?.handle
  let failure: MupibError | undefined
  ownFiles.add(file)
  try {
    await work({
      id,
      earlier: handle,
      store(given) {
        if (given !== handle) writeAtomic(file, `${toJson({ id, what, handle: given, time })}\n`)
        handle = given
        return given
      },
      result(value, text) {
        if (!earlier) return output.result(value, text)
        output.result(
          { ...value, attemptOf: isoTime(time) },
          () => `${text(value)}\nthis was the attempt of ${isoTime(time)}`,
        )
      },
    })
  } catch (error) {
    failure = toMupibError(error)
    throw error
  } finally {
    const isInDoubt = !!failure && (earlier ? !finalRefusals.includes(failure.code) : isOutcomeUnknown(failure.code))
    if (handle !== undefined && !(isOpen?.(handle, failure) ?? isInDoubt)) await remove(file)
    ownFiles.delete(file)
  }
}

/**
 * Like `withAttempt`, for work that the other party does once for each name. `named` is a name that the user has chosen,
 * which needs no attempt. Otherwise the name is new, or that of the earlier attempt.
 */
export async function underName(
  command: Command,
  intent: Intent,
  named: string | undefined,
  work: (name: string, result: Output['result']) => Promise<void>,
): Promise<void> {
  const output = outputOf(command)
  if (named !== undefined) {
    const hint = (): string => 'repeat the same command, which moves no money twice'
    await underWay(output, hint, () => work(named, output.result))
    return endAttempts(intent.home, handle => handle === named)
  }
  return withAttempt(command, intent, ({ earlier, store, result }) => {
    const name = store(earlier ?? randomBytes(16).toString('hex'))
    const hint = (): string => `money may have moved as "${name}": repeat the same command, which moves none twice`
    return underWay(output, hint, () => work(name, result))
  })
}
