// The console's routes for experiments: list the shipped ones, start one as a process, show its progress, and serve
// reports.
import { type ChildProcess, spawn } from 'node:child_process'
import { createHmac, randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import type { FastifyInstance } from 'fastify'
import * as z from 'zod'
import { MupibError } from '../../proto/errors.ts'
import { createFolder, defaultParent, runFiles } from '../experiments/folder.ts'
import { shippedExperiments, shippedNames } from '../experiments/library.ts'
import { programFile } from '../shared/run-program.ts'

/** A run that is in progress, has left a report, or has failed. */
export interface ExperimentRun {
  /** Its folder. */
  readonly name: string
  readonly isRunning: boolean
  /** The run's last line of progress, if it has no report. */
  readonly progress: string
  /** Address of its report; empty if there is none. */
  readonly report: string
}

export interface ExperimentList {
  readonly shipped: readonly { readonly name: string; readonly title: string }[]
  /** Newest first. */
  readonly runs: readonly ExperimentRun[]
}

const wanted = z.strictObject({ name: z.string(), engine: z.enum(['simulated', 'real']) })
const runsShown = 30
/** The report's own content security policy, plus `sandbox`, which isolates it from the console's page. */
const reportPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox"

export class Experiments {
  /**
   * The key for report tickets. A report opens in a new tab, which cannot send the console's secret, so its URL has a
   * ticket for that report only.
   */
  readonly #key = randomBytes(32)
  #process: ChildProcess | undefined
  #folder = ''
  /** A cache of the shipped experiments. Reading them takes a third of a second, and the page polls every second. */
  #shipped: ExperimentList['shipped'] | undefined
  #progress = ''

  addRoutes(api: FastifyInstance): void {
    api.get('/experiments', () => this.#list())
    api.post('/experiments', ({ body }) => {
      const parsed = wanted.safeParse(body)
      if (!parsed.success || !shippedNames().includes(parsed.data.name))
        throw new MupibError('bad_input', 'no experiment of that name ships with mupib')
      this.#start(parsed.data)
      return {}
    })
  }

  addPages(server: FastifyInstance): void {
    server.get<{ Params: { name: string; ticket: string } }>('/reports/:name/:ticket', ({ params }, reply) => {
      const { name, ticket } = params
      const file = path.join(defaultParent, name, runFiles.page)
      if (ticket !== this.#ticketOf(name) || !fs.existsSync(file)) throw new MupibError('not_found', 'no such report')
      return reply
        .header('content-security-policy', reportPolicy)
        .type('text/html')
        .serializer(String)
        .send(fs.readFileSync(file, 'utf8'))
    })
  }

  /** Stops the running experiment, which cleans up after itself. */
  close(): void {
    this.#process?.kill('SIGTERM')
  }

  #ticketOf(name: string): string {
    return createHmac('sha256', this.#key).update(name).digest('hex')
  }

  #list(): ExperimentList {
    const folders = fs.existsSync(defaultParent) ? fs.readdirSync(defaultParent) : []
    const runs = folders
      .map(name => ({ name, page: path.join(defaultParent, name, runFiles.page) }))
      .filter(({ page }) => fs.existsSync(page))
      .sort((a, b) => fs.statSync(b.page).mtimeMs - fs.statSync(a.page).mtimeMs)
      .slice(0, runsShown)
      .map(({ name }) => ({
        name,
        isRunning: false,
        progress: '',
        report: `/reports/${encodeURIComponent(name)}/${this.#ticketOf(name)}`,
      }))
    const isRunning = this.#process !== undefined
    const last = { name: this.#folder, isRunning, progress: this.#progress, report: '' }
    const others = runs.filter(({ name }) => name !== last.name)
    const hasReport = !isRunning && others.length < runs.length
    this.#shipped ??= shippedExperiments().map(({ manifest: { name, title } }) => ({ name, title }))
    return {
      shipped: this.#shipped,
      runs: last.name === '' || hasReport ? runs : [last, ...others],
    }
  }

  #start({ name, engine }: z.infer<typeof wanted>): void {
    if (this.#process) throw new MupibError('already_running', `${this.#folder} is still running`)
    const folder = createFolder(undefined, `${name}-${engine}-1`)
    const args = ['experiment', 'run', name, `--${engine}`, '--out', folder]
    const child = spawn(process.execPath, [programFile, ...args], { stdio: ['ignore', 'ignore', 'pipe'] })
    this.#process = child
    this.#folder = path.basename(folder)
    this.#progress = 'starting'
    createInterface({ input: child.stderr }).on('line', line => {
      this.#progress = line
    })
    child.once('exit', () => {
      this.#process = undefined
    })
  }
}
