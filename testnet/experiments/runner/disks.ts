// Disks for single processes: an ext4 image each, on a loop device, that holds the process's store and can lose its power, run full, stall or fail. Needs root.
import { execFile } from 'node:child_process'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { KeyedMutex } from '../../../node/platform/runtime/mutex.ts'
import { MupibError } from '../../../proto/errors.ts'
import { forAll, holdsWithin } from '../../shared/waiting.ts'
import type { Supervisor } from './supervisor.ts'

const run = promisify(execFile)

/** The image is sparse, so it uses only the space that is written. */
const imageMiB = 256
const fillerName = 'filler'

/** Milliseconds within which a process that ends has closed its files. */
const releaseLimitMs = 5_000
/** The pause between attempts to unmount, in milliseconds. No event signals that a disk is free. */
const retryMs = 15

/** Opens `$folder` as `$d`. It refuses a folder without a mounted image, where an ioctl would hit the machine's own disk. */
const openDisk = `
  sysopen(my $d, $folder, 0) or die "$!";
  (stat $d)[0] != (stat $folder =~ s{/[^/]+$}{}r)[0] or die "no disk is mounted at $folder";`

/** FS_IOC_SHUTDOWN with FS_SHUTDOWN_FLAGS_NOLOGFLUSH of linux/fs.h: from now on nothing reaches the disk, the journal's open transaction included. */
const shutDownScript = `for my $folder (@ARGV) { ${openDisk} my $flag = pack("I", 2); ioctl($d, 0x8004587d, $flag) or die "$!" }`

/**
 * FIFREEZE and FITHAW of linux/fs.h: freezes a folder's disk for a number of seconds. A process that writes to a frozen
 * disk cannot be killed, so the script ignores signals and thaws the disk even if the run ends.
 */
const stallScript = `
  setpgrp;
  $SIG{$_} = "IGNORE" for qw(INT TERM HUP QUIT);
  my ($folder, $seconds) = @ARGV;
  ${openDisk}
  ioctl($d, 0xc0045877, 0) or die "$!";
  select(undef, undef, undef, $seconds);
  ioctl($d, 0xc0045878, 0) or die "$!"`

/** Returns why this machine cannot provide such disks, or undefined if it can. */
export function disksMissing(): string | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'needs root on Linux'
  if (!fs.existsSync('/dev/loop-control')) return 'needs loop devices'
  return ['/sbin', '/usr/sbin', '/usr/bin'].some(folder => fs.existsSync(path.join(folder, 'mkfs.ext4')))
    ? undefined
    : 'needs mkfs.ext4'
}

interface Disk {
  readonly image: string
  readonly mount: string
}

export class Disks {
  readonly #folder: string
  readonly #supervisor: Supervisor
  readonly #disks = new Map<string, Disk>()
  /** Those that were shut down, and not mounted again. */
  readonly #down = new Set<string>()
  /** Keeps a stalled disk from being unmounted. */
  readonly #turns = new KeyedMutex<string>()

  constructor(folder: string, supervisor: Supervisor) {
    this.#folder = folder
    this.#supervisor = supervisor
  }

  has(name: string): boolean {
    return this.#disks.has(name)
  }

  /** Moves the store of a process onto a disk of its own; the process is restarted. */
  async attach(name: string): Promise<void> {
    const disk = { image: path.join(this.#folder, `${name}.img`), mount: path.join(this.#folder, name) }
    fs.mkdirSync(disk.mount, { recursive: true })
    fs.closeSync(fs.openSync(disk.image, 'w'))
    fs.truncateSync(disk.image, imageMiB * 1024 * 1024)
    await run('mkfs.ext4', ['-q', '-F', '-m', '0', disk.image])
    this.#disks.set(name, disk)
    await mount(disk)
    // Channel clients are not running yet: they start with the load.
    const wasRunning = this.#supervisor.isRunning(name)
    await this.#supervisor.stop(name)
    const store = this.#supervisor.writtenStoreOf(name)
    fs.mkdirSync(store, { recursive: true })
    fs.cpSync(store, disk.mount, { recursive: true })
    fs.rmSync(store, { recursive: true })
    fs.symlinkSync(disk.mount, store)
    const refusal = wasRunning && (await this.#supervisor.start(name))
    if (refusal) throw refusal
  }

  /** Simulates a power loss of these processes' disks, all at once. Data that was not synced is lost. */
  async shutDown(names: readonly string[]): Promise<void> {
    // A disk that is being remounted fails anew once it is back.
    await forAll(names, async name => this.#down.has(name) && this.#turns.run(name, async () => {}))
    const working = names.filter(name => !this.#down.has(name))
    for (const name of working) this.#down.add(name)
    await run('perl', ['-e', shutDownScript, ...working.map(name => this.#disks.get(name)!.mount)])
  }

  /**
   * Remounts a disk, which replays the file system's journal. The process that used it must have exited, or be exiting.
   * Throws `timeout`.
   */
  async remount(name: string): Promise<void> {
    const disk = this.#disks.get(name)!
    await this.#turns.run(name, async () => {
      // A process that exited because its disk failed may have left the process list while its files are still open.
      if (!(await holdsWithin(releaseLimitMs, retryMs, () => unmounted(disk))))
        throw new MupibError('timeout', `somebody still uses the disk ${disk.mount}`, { hint: 'fuser -vm tells who' })
      await mount(disk)
      this.#down.delete(name)
    })
  }

  /** Holds back all writes for so many milliseconds, and resolves then. Reads go on. */
  stall(name: string, ms: number): Promise<void> {
    return this.#turns.run(name, async () => {
      if (this.#down.has(name)) return
      const { mount: folder } = this.#disks.get(name)!
      await run('perl', ['-e', stallScript, folder, String(ms / 1_000)]).catch(async error => {
        if (error.signal) await run('fsfreeze', ['--unfreeze', folder]).catch(() => {})
        if (!this.#down.has(name)) throw error
      })
    })
  }

  /** Fills the disk completely. Like `makeRoom`, it leaves a disk alone that was shut down. */
  fill(name: string): void {
    if (this.#down.has(name)) return
    const { mount: folder } = this.#disks.get(name)!
    const { bavail, bsize } = fs.statfsSync(folder)
    const file = fs.openSync(path.join(folder, fillerName), 'w')
    try {
      const piece = Buffer.alloc(4 * 1024 * 1024)
      for (let left = bavail * bsize; left > 0; left -= piece.length) fs.writeSync(file, piece)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error
    } finally {
      fs.closeSync(file)
    }
  }

  makeRoom(name: string): void {
    if (!this.#down.has(name)) fs.rmSync(path.join(this.#disks.get(name)!.mount, fillerName), { force: true })
  }

  /** Takes the disks away. No process may use them any more. Never throws. */
  async removeAll(): Promise<void> {
    for (const [name, { image, mount: folder }] of this.#disks) {
      this.#down.add(name)
      await this.#turns
        .run(name, () => run('umount', [folder]).catch(() => run('umount', ['-l', folder])))
        .catch(() => {})
      fs.rmSync(image, { force: true })
    }
    this.#disks.clear()
    fs.rmSync(this.#folder, { recursive: true, force: true })
  }
}

/** Unmounts a disk. Returns false if a process still has files open on it. */
async function unmounted({ mount: folder }: Disk): Promise<boolean> {
  try {
    await run('umount', [folder])
    return true
  } catch (error) {
    if (String((error as { stderr?: unknown }).stderr).includes('busy')) return false
    throw error
  }
}

const mount = async ({ image, mount: folder }: Disk): Promise<void> =>
  void (await run('mount', ['-t', 'ext4', '-o', 'loop,noatime', image, folder]))
