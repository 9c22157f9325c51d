// The console's routes for experiments: list the shipped ones, start one as a process, show its progress, and serve
// reports.
import { type ChildProcess, spawn } from 'node:child_process'
import { createHmac, randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import type { FastifyInstance } from 'fastify'
import * as z from 'zod'
import { readJson } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Manifest } from '../experiments/file/manifest.ts'
import { createFolder, defaultParent, runFiles } from '../experiments/folder.ts'
import { shippedExperiments } from '../experiments/library.ts'
import type { ExperimentReport } from '../experiments/report.ts'
import { disksMissing } from '../experiments/runner/disks.ts'
import { canRun, type EngineName, engineNames, leftOutBy, needsDisk } from '../experiments/support.ts'
import { postgresPrograms } from '../postgres/server.ts'
import { programFile } from '../shared/run-program.ts'

/** A run that is in progress, has left a report, or has failed. */
export interface ExperimentRun {
  /** Its folder. */
  readonly name: string
  readonly isRunning: boolean
  /** Without a report: the run's last line of progress, or its error. With one: the first reason why it is no pass. */
  readonly progress: string
  /** Address of its report; empty if there is none. */
  readonly report: string
  readonly outcome?: ExperimentReport['outcome']
}

interface ShippedExperiment {
  readonly name: string
  readonly title: string
  /** Why an engine cannot run all of it on this machine. */
  readonly obstacles: Readonly<Record<EngineName, string | undefined>>
}

export interface ExperimentList {
  readonly shipped: readonly ShippedExperiment[]
  /** Newest first. */
  readonly runs: readonly ExperimentRun[]
}

const wanted = z.strictObject({ name: z.string(), engine: z.enum(engineNames) })
const runsShown = 30
/** The report's own content security policy, plus `sandbox`, which isolates it from the console's page. */
const reportPolicy = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox"

function obstacleTo(engine: EngineName, manifest: Manifest): string | undefined {
  if (!canRun(engine, manifest)) return 'it runs consensus alone'
  const leftOut = leftOutBy(engine, manifest)
  if (leftOut.length > 0) return `a ${engine} run has no ${leftOut.join(' or ')}`
  if (engine === 'simulated') return undefined
  if (manifest.faults.some(({ action }) => action === 'takeover') && !postgresPrograms()) return 'it needs PostgreSQL'
  const missing = manifest.faults.some(needsDisk) ? disksMissing() : undefined
  return missing && `it ${missing}`
}

type Result = Pick<ExperimentRun, 'outcome' | 'progress'>

function resultIn(file: string): Result {
  try {
    const { outcome, reasons } = readJson(file, 'bad_input') as ExperimentReport
    return { outcome, progress: reasons[0] ?? '' }
  } catch {
    return { progress: 'its report.json cannot be read' }
  }
}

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
  /** A cache of the reports' outcomes, by folder and time of writing. */
  readonly #results = new Map<string, Result>()
  #progress = ''

  addRoutes(api: FastifyInstance): void {
    api.get('/experiments', () => this.#list())
    api.post('/experiments', ({ body }) => {
      const parsed = wanted.safeParse(body)
      const shipped = this.#list().shipped.find(({ name }) => name === parsed.data?.name)
      if (!parsed.success || !shipped) throw new MupibError('bad_input', 'no experiment of that name ships with mupib')
      const obstacle = shipped.obstacles[parsed.data.engine]
      if (obstacle) throw new MupibError('usage', `${shipped.name} cannot run that way: ${obstacle}`)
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
      .flatMap(name => {
        const file = path.join(defaultParent, name, runFiles.report)
        return fs.existsSync(file) ? { name, file, writtenMs: fs.statSync(file).mtimeMs } : []
      })
      .sort((a, b) => b.writtenMs - a.writtenMs)
      .slice(0, runsShown)
      .map(({ name, file, writtenMs }) => ({
        name,
        isRunning: false,
        ...this.#results.getOrInsertComputed(`${writtenMs} ${name}`, () => resultIn(file)),
        report: `/reports/${encodeURIComponent(name)}/${this.#ticketOf(name)}`,
      }))
    const isRunning = this.#process !== undefined
    const last = { name: this.#folder, isRunning, progress: this.#progress, report: '' }
    const others = runs.filter(({ name }) => name !== last.name)
    const hasReport = !isRunning && others.length < runs.length
    this.#shipped ??= shippedExperiments().map(({ manifest }) => ({
      name: manifest.name,
      title: manifest.title,
      obstacles: { simulated: obstacleTo('simulated', manifest), real: obstacleTo('real', manifest) },
    }))
    return {
      shipped: this.#shipped,
      runs: last.name === '' || hasReport ? runs : [last, ...others],
    }
  }

  #start({ name, engine }: z.infer<typeof wanted>): void {
    if (this.#process) throw new MupibError('already_running', `${this.#folder} is still running`)
    const folder = createFolder(undefined, `${name}-${engine}-1`)
    const args = ['experiment', 'run', name, `--${engine}`, '--out', folder, '--no-json']
    const child = spawn(process.execPath, [programFile, ...args], { stdio: ['ignore', 'ignore', 'pipe'] })
    this.#process = child
    this.#folder = path.basename(folder)
    this.#progress = 'starting'
    createInterface({ input: child.stderr }).on('line', line => {
      // An error comes last, and may have several lines.
      this.#progress = this.#progress.startsWith('mupib: ') ? `${this.#progress} ${line.trim()}` : line
    })
    child.once('close', () => {
      this.#process = undefined
    })
  }
}
