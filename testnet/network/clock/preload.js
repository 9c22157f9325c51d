// Preloaded into the processes of a local network (node --import), to shift their wall clock as clock.json says. Timers
// and the monotonic clock are not affected, as on a machine whose time is set wrongly. This is plain JavaScript,
// because it runs before type stripping is set up.
//
// This needs no system library, and no code in the programs themselves. File times stay true.
import * as fs from 'node:fs'

const file = new URL(import.meta.url).searchParams.get('file') ?? ''
const TrueDate = Date
const trueNow = Date.now
let isTrue = true
let offsetMs = 0
let driftRate = 0
let since = 0

/**
 * The file is read again when the program asks for the time, at most this often, in milliseconds. A timer would wake an
 * idle process, and a host may have no inotify watches left.
 */
const readEveryMs = 20
let readAt = 0

const now = () => {
  const real = trueNow()
  if (Math.abs(real - readAt) >= readEveryMs) {
    readAt = real
    read()
  }
  return isTrue ? real : Math.round(real + offsetMs + driftRate * (real - since))
}

let loggedSince = 0

/** Writes the shift into the process's log, so that `testnet report` can correct the times of the lines that follow. */
function logShift() {
  loggedSince = since
  const line = {
    level: 30,
    time: new TrueDate(now()).toISOString(),
    event: 'clock',
    offsetMs,
    msg: 'the clock was set',
  }
  fs.writeSync(2, `${JSON.stringify(line)}\n`)
}

function read() {
  try {
    const told = JSON.parse(fs.readFileSync(file, 'utf8'))
    offsetMs = Number(told.offsetMs ?? 0)
    driftRate = Number(told.driftRate ?? 0)
    since = Number(told.since ?? 0)
    isTrue = offsetMs === 0 && driftRate === 0
    if (since !== loggedSince) logShift()
  } catch {
    // The file is half written. A later read gets all of it.
  }
}

function ShiftedDate(...parts) {
  if (new.target === undefined) return new TrueDate(now()).toString()
  return Reflect.construct(TrueDate, parts.length === 0 ? [now()] : parts, new.target)
}
Object.setPrototypeOf(ShiftedDate, TrueDate)
Object.defineProperties(ShiftedDate, {
  name: { value: 'Date' },
  length: { value: TrueDate.length },
  // Share the prototype, so that `instanceof Date` also holds for dates created earlier.
  prototype: { value: TrueDate.prototype },
  now: { value: now, writable: true, configurable: true },
})
TrueDate.prototype.constructor = ShiftedDate
TrueDate.now = now
globalThis.Date = ShiftedDate

now()
