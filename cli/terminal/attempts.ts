// Makes a command that moves money safe to repeat. Before the command sends anything, it stores its attempt: a file with
// the handle by which the other party knows the work, such as a reference. The file stays until a result or a final
// refusal has been printed, and never expires. An equal command that finds it continues with the same handle.
//
// The file's name has the process that owns it. A command takes over only the attempt of a process that has ended, by
// renaming the file, so that two commands never finish the same attempt.
//
// If the party's store is in PostgreSQL, the attempt is also a row there (node/party/attempts.ts), so that a command at
// the next primary finds it. The row is written after the file and before the money moves, and is deleted before the file.
// A command continues an attempt by itself only if it finds both. With one of them, the user has to decide.
//
// Limit: No backup has the files. If a machine is lost, and its store is restored from a copy that is older than an
// attempt, a repeat moves the money again unless it names the reference of its first run.
import { randomBytes } from 'node:crypto'
import { readdirSync, renameSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import type { attemptOperations, StoredAttempt } from '../../node/party/attempts.ts'
import { channelsFolder, type PartyHome } from '../../node/party/party-home.ts'
import type { Calls } from '../../node/platform/http/operation.ts'
import { isOutcomeUnknown, toMupibError } from '../../node/platform/runtime/errors.ts'
import { readJson, removeFile, unlessMissing, writeAtomic } from '../../node/platform/runtime/files.ts'
import { syncPath } from '../../node/platform/runtime/folders.ts'
import { underWay } from '../../node/platform/runtime/interrupt.ts'
import { birthOf, isRunning } from '../../node/platform/runtime/run-file.ts'
import { sha256Hex } from '../../proto/crypto/hash.ts'
import { type ErrorCode, MupibError } from '../../proto/errors.ts'
import { FieldReader } from '../../proto/field-reader.ts'
import { toJson } from '../../proto/formatting.ts'
import { isoTime } from '../../proto/time.ts'
import { quoted } from './advice.ts'
import type { Output } from './output.ts'
import { type Command, outputOf } from './program.ts'

/** What a command moves. */
export interface Intent {
  readonly home: PartyHome
  /** For a party whose store may be in PostgreSQL. Only `underName` stores attempts there. */
  readonly party?: Calls<ReturnType<typeof attemptOperations<never>>>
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
  /** Adds the stored attempt to the party's store, if that is shared. Call this before money moves. */
  share(): Promise<void>
  /** Prints the result, and says if it is that of an earlier attempt. */
  readonly result: Output['result']
}

/** Where an attempt is stored. */
interface Places {
  readonly id: string
  /** Undefined if the file is on another machine. */
  readonly file?: string
  readonly hasRow?: boolean
}

type Abandoned = StoredAttempt & Places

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

const checksumOf = ({ what, handle }: StoredAttempt): string => sha256Hex(Buffer.from(what + handle))

function writeAttempt(file: string, { id, what, handle, time }: StoredAttempt): void {
  const attempt = { id, what, handle, time }
  writeAtomic(file, `${toJson({ ...attempt, checksum: checksumOf(attempt) })}\n`)
}

/** Throws `store_corrupt` for a damaged file, because it may be the attempt of any command. */
function readAttempt(file: string): StoredAttempt {
  try {
    const fields = new FieldReader(readJson(file, 'store_corrupt'), file, 'store_corrupt')
    const [id, what, handle] = [fields.hex('id', 4), fields.hex('what', 32), fields.text('handle')]
    const attempt = { id, what, handle, time: fields.integer('time', 0, Number.MAX_SAFE_INTEGER) }
    // Files of 0.6.0 have no checksum.
    if (fields.has('checksum') && fields.raw('checksum') !== checksumOf(attempt)) fields.fail('checksum', 'right')
    return attempt
  } catch (error) {
    const { code, cause } = toMupibError(error)
    if (code !== 'store_corrupt') throw error
    throw new MupibError(code, `the attempt ${file} is damaged`, {
      hint: 'an interrupted command has left it: look in the statement or history whether that has moved money, then delete the file',
      cause,
    })
  }
}

/** Returns the files of a party's attempts whose commands have ended. */
function abandonedFiles(home: PartyHome): (StoredAttempt & { readonly file: string })[] {
  const folder = folderOf(home)
  return (unlessMissing(() => readdirSync(folder)) ?? []).flatMap(name => {
    const [, party, pid, birth] = /^attempt_(.+)_\w+_(\d+)_([\w+-]*)\.json$/.exec(name) ?? []
    const file = join(folder, name)
    if (party !== `${home.role}_${home.name}`) return []
    const isOwned = Number(pid) === process.pid ? ownFiles.has(file) : isRunning(Number(pid), birth!.replace('+', ' '))
    if (isOwned) return []
    return unlessMissing(() => ({ ...readAttempt(file), file })) ?? []
  })
}

/** Returns a party's attempts whose commands have ended, oldest first, and whether several machines share its store. */
async function abandoned({ home, party }: Intent): Promise<{ isShared: boolean; found: Abandoned[] }> {
  const { isShared = false, attempts: rows = [] } = (await party?.attempts()) ?? {}
  const here = abandonedFiles(home).map(attempt => ({ ...attempt, hasRow: rows.some(({ id }) => id === attempt.id) }))
  // A row of the present term was stored from this machine. If no file is abandoned for it, its command still runs.
  const elsewhere = rows.filter(row => row.isOfEarlierTerm && !here.some(({ id }) => id === row.id))
  const found = [...here, ...elsewhere.map(row => ({ ...row, hasRow: true }))]
  return { isShared, found: found.sort((a, b) => a.time - b.time) }
}

function fileOf(home: PartyHome, id: string): string {
  const birth = birthOf(process.pid)?.replace(' ', '+') ?? ''
  return join(folderOf(home), `attempt_${home.role}_${home.name}_${id}_${process.pid}_${birth}.json`)
}

async function remove({ id, file, hasRow }: Places, party?: Intent['party']): Promise<void> {
  // If the result could not be printed, that ends the process in this turn, and the attempt stays.
  await nextTurn()
  // An error here would hide the command's outcome. A row that stays only makes an equal command ask.
  if (hasRow) await party?.endAttempt({ id }).catch(() => {})
  if (file === undefined) return
  removeFile(file)
  syncPath(dirname(file))
}

/** Ends the attempts whose result another command has printed, such as `user recover`. */
export async function endAttempts(home: PartyHome, isPrinted: (handle: string) => boolean): Promise<void> {
  for (const attempt of abandonedFiles(home)) if (isPrinted(attempt.handle)) await remove(attempt)
}

function unfinished(command: Command, { id, time }: StoredAttempt): MupibError {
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

/** Makes this process the owner of an attempt's file. Returns false if another command was quicker. */
function claim(home: PartyHome, attempt: Abandoned): boolean {
  const [{ file }, own] = [attempt, fileOf(home, attempt.id)]
  if (file === undefined) writeAttempt(own, attempt)
  else if (!unlessMissing(() => renameSync(file, own) ?? true)) return false
  ownFiles.add(own)
  return true
}

/** Takes over the one of some equal attempts that a command has to finish, if any. Throws `unfinished`, `not_found`. */
async function takeOver(
  command: Command,
  { home, party }: Intent,
  equal: readonly Abandoned[],
  isShared: boolean,
): Promise<Abandoned | undefined> {
  const { finish, anew } = command.opts<{ finish?: string; anew?: string }>()
  for (const attempt of equal) {
    const { id, time, file, hasRow } = attempt
    if ((finish ?? id) !== id) continue
    // A row alone may be of a command that runs on another machine. A file alone may have been finished there.
    const isRepeat = file !== undefined && (hasRow || !isShared) && Math.abs(Date.now() - time) <= repeatMs
    if (id === anew) await remove(attempt, party)
    else if (finish === undefined && !isRepeat) throw unfinished(command, attempt)
    else if (claim(home, attempt)) return attempt
  }
  if (finish !== undefined)
    throw new MupibError('not_found', `this command has no unfinished attempt ${finish}, so nothing has moved`)
  return undefined
}

/** Does the work of a command that is declared `repeatable`. Throws `unfinished`, `not_found`, `store_corrupt`, and what `work` throws. */
export async function withAttempt(
  command: Command,
  intent: Intent,
  work: (attempt: Attempt) => Promise<void>,
): Promise<void> {
  const { home, party, what: moved, isOpen } = intent
  const output = outputOf(command)
  const what = sha256Hex(Buffer.from(toJson([home.network, command.name(), ...moved])))
  const { isShared, found } = await abandoned(intent)
  const equal = found.filter(attempt => attempt.what === what)
  const earlier = await takeOver(command, intent, equal, isShared)
  const { id = randomBytes(4).toString('hex'), time = Date.now() } = earlier ?? {}
  const file = fileOf(home, id)
  const note = `this continues the unfinished attempt ${id} of ${isoTime(time)}, and moves no money twice`
  if (earlier) output.progress(note)
  let handle = earlier?.handle
  let failure: MupibError | undefined
  // If a new attempt's row fails, nothing has moved. Its file must go, or `--finish` could add to a repeat at the standby.
  let isUnsent = isShared && !earlier
  ownFiles.add(file)
  try {
    await work({
      id,
      earlier: handle,
      store(given) {
        if (given !== handle) writeAttempt(file, { id, what, handle: given, time })
        handle = given
        return given
      },
      async share() {
        if (isShared) await party!.storeAttempt({ id, what, handle: handle!, time })
        isUnsent = false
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
    if (handle !== undefined && (isUnsent || !(isOpen?.(handle, failure) ?? isInDoubt)))
      await remove({ id, file, hasRow: isShared || !!earlier?.hasRow }, party)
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
    const { found } = await abandoned(intent)
    await underWay(output, hint, () => work(named, output.result))
    for (const attempt of found) if (attempt.handle === named) await remove(attempt, intent.party)
    return
  }
  return withAttempt(command, intent, async ({ earlier, store, share, result }) => {
    const name = store(earlier ?? randomBytes(16).toString('hex'))
    await share()
    const hint = (): string => `money may have moved as "${name}": repeat the same command, which moves none twice`
    return underWay(output, hint, () => work(name, result))
  })
}
