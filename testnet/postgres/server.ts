// A private PostgreSQL for tests, experiments and benchmarks: in a temporary folder, on loopback, as an ordinary user.
import { execFile, execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { abandon } from '../../node/platform/runtime/shut-down.ts'
import { MupibError } from '../../proto/errors.ts'
import { releasePorts, reservePorts } from '../network/port-blocks.ts'

const debianFolder = '/usr/lib/postgresql'

/** Returns the folder of `initdb` and `pg_ctl`; undefined if PostgreSQL is not installed. */
export function postgresPrograms(): string | undefined {
  const versions = fs.existsSync(debianFolder) ? fs.readdirSync(debianFolder).sort((a, b) => Number(b) - Number(a)) : []
  const folders = [
    ...(process.env.PATH ?? '').split(':'),
    ...versions.map(each => path.join(debianFolder, each, 'bin')),
  ]
  return folders.find(folder => fs.existsSync(path.join(folder, 'initdb')))
}

/** PostgreSQL refuses to run as root. */
function ordinaryUser(): { readonly uid: number; readonly gid: number } | undefined {
  const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'nobody'], { encoding: 'utf8' }))
  return process.getuid?.() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : undefined
}

export class PostgresServer {
  readonly password: string = randomBytes(12).toString('hex')
  /** The cluster's files. A copy of them, made while the server is stopped, is a backup. */
  readonly dataFolder: string
  readonly #programs: string
  readonly #folder: string
  readonly #port: number
  readonly #user = ordinaryUser()

  private constructor(programs: string, folder: string, port: number) {
    this.#programs = programs
    this.#folder = folder
    this.#port = port
    this.dataFolder = path.join(folder, 'data')
  }

  /** Creates a cluster and starts it. Throws `usage` if PostgreSQL is not installed. */
  static async open(): Promise<PostgresServer> {
    const programs = postgresPrograms()
    if (!programs) throw new MupibError('usage', 'PostgreSQL is not installed', { hint: 'apt-get install postgresql' })
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'postgres-of-mupib-'))
    const [port] = await reservePorts(folder, 1)
    const server = new PostgresServer(programs, folder, port!)
    process.once('exit', server.#removeNow)
    await server.#create().catch(error => abandon(error, server))
    return server
  }

  get url(): string {
    return `postgres://mupib:${this.password}@127.0.0.1:${this.#port}/postgres`
  }

  async #create(): Promise<void> {
    const passwordFile = path.join(this.#folder, 'password')
    fs.writeFileSync(passwordFile, this.password, { mode: 0o600 })
    if (this.#user) for (const file of [this.#folder, passwordFile]) fs.chownSync(file, this.#user.uid, this.#user.gid)
    await this.#run('initdb', '--username=mupib', '--auth=scram-sha-256', `--pwfile=${passwordFile}`, '--no-sync')
    const settings = `listen_addresses = '127.0.0.1'\nport = ${this.#port}\nunix_socket_directories = ''\n`
    fs.appendFileSync(path.join(this.dataFolder, 'postgresql.conf'), settings)
    await this.start()
  }

  #command(program: string, args: readonly string[]): [string, string[], object] {
    const options = { cwd: this.#folder, env: { LC_ALL: 'C' }, ...this.#user }
    return [path.join(this.#programs, program), ['--pgdata', this.dataFolder, ...args], options]
  }

  async #run(program: string, ...args: readonly string[]): Promise<void> {
    await promisify(execFile)(...this.#command(program, args))
  }

  /** Resolves when the server takes connections. */
  start(): Promise<void> {
    return this.#run('pg_ctl', 'start', '--wait', '--log', path.join(this.#folder, 'log'))
  }

  /** Ends the server without a checkpoint, so that its next start has to recover from its log. */
  crash(): Promise<void> {
    return this.#run('pg_ctl', 'stop', '--wait', '--mode', 'immediate')
  }

  /** Also runs as this process ends, because the server is no child of it. */
  readonly #removeNow = (): void => {
    const isRunning = fs.existsSync(path.join(this.dataFolder, 'postmaster.pid'))
    if (isRunning) execFileSync(...this.#command('pg_ctl', ['stop', '--wait', '--mode', 'immediate']))
    fs.rmSync(this.#folder, { recursive: true, force: true })
  }

  /** Ends the server and removes its files. */
  close(): void {
    process.off('exit', this.#removeNow)
    releasePorts(this.#folder)
    this.#removeNow()
  }
}
