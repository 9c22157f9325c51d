// Stands in for systemd on one host: runs a unit's ExecStart in its WorkingDirectory, with its environment and no other.
// It restarts nothing, and applies neither User nor the sandbox.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as path from 'node:path'

interface Host {
  /** The folder that stands for `/`. */
  readonly root: string
  /** Puts the host's own paths and addresses into a text. */
  localize(text: string): string
}

/** Splits text at spaces outside of quotes, and drops the quotes. */
const wordsOf = (text: string): string[] =>
  [...text.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/g)].map(([, single, double, bare]) => single ?? double ?? bare!)

function assignmentsIn(text: string): [string, string][] {
  return [...text.matchAll(/^(\w+)=(["']?)(.*)\2$/gm)].map(([, name, , value]) => [name!, value!])
}

export class Systemd {
  /** What the units have written to stdout and stderr. */
  journal = ''
  readonly #host: Host
  readonly #running = new Map<string, { readonly child: ChildProcess; readonly ended: Promise<unknown[]> }>()

  constructor(host: Host) {
    this.#host = host
  }

  /** Does what `systemctl` does with these arguments. */
  async control(command: string): Promise<void> {
    const [, verb, unit] = /^(enable|enable --now|start|stop|restart) ([\w@-]+)$/.exec(command) ?? []
    if (!unit) throw new Error(`no stand-in for systemctl ${command}`)
    if (verb === 'stop' || verb === 'restart') await this.#stop(unit)
    if (verb !== 'stop' && verb !== 'enable') this.#start(unit)
  }

  #start(unit: string): void {
    const { root, localize } = this.#host
    const [template, instance = ''] = unit.split(/(?<=@)/)
    const text = fs.readFileSync(path.join(root, 'etc/systemd/system', `${template}.service`), 'utf8')
    const settings = assignmentsIn(localize(text.replaceAll('%i', instance)))
    const all = (key: string): string[] => settings.flatMap(([name, value]) => (name === key ? [value] : []))
    const files = all('EnvironmentFile').filter(file => !file.startsWith('-') || fs.existsSync(file.slice(1)))
    const lines = [...all('Environment'), ...files.map(file => fs.readFileSync(file.replace(/^-/, ''), 'utf8'))]
    const env = Object.fromEntries(assignmentsIn(lines.join('\n')))
    const [program, ...args] = wordsOf(all('ExecStart')[0]!).flatMap(word =>
      word.startsWith('$') ? wordsOf(env[word.slice(1)] ?? '') : [word],
    )
    const cwd = all('WorkingDirectory')[0]!
    // A generated config listens on all addresses of its host, which here has only one.
    const config = path.join(cwd, 'config.json')
    fs.writeFileSync(config, localize(fs.readFileSync(config, 'utf8').replaceAll('127.0.0.1', '0.0.0.0')))
    const child = spawn(program!, args, { cwd, env: { ...env, TMPDIR: path.join(root, 'tmp') } })
    for (const stream of [child.stdout, child.stderr]) stream.on('data', written => (this.journal += written))
    this.#running.set(unit, { child, ended: once(child, 'close') })
  }

  async #stop(unit: string): Promise<void> {
    const running = this.#running.get(unit)
    if (!running) return
    running.child.kill('SIGTERM')
    const [exitCode, signal] = await running.ended
    this.#running.delete(unit)
    if (exitCode !== 0 && signal !== 'SIGTERM') throw new Error(`${unit} has ended with ${exitCode ?? signal}`)
  }

  /** Kills all that runs. */
  async close(): Promise<void> {
    for (const { child } of this.#running.values()) child.kill('SIGKILL')
    await Promise.all([...this.#running.values()].map(({ ended }) => ended))
  }
}
