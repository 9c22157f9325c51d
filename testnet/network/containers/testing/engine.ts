// Does with namespaces what a container engine would, for tests: builds the Containerfile on top of this machine's root,
// and runs each container as process 1 on that image, with an address and a name of its own. It applies no limits.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { quoted } from '../../../../cli/terminal/advice.ts'
import { eventually } from '../../../../node/testing/waiting.ts'
import { type ProgramResult, runToEnd } from '../../../shared/run-program.ts'

export interface Mount {
  /** Undefined for an empty folder in memory. */
  readonly source?: string
  readonly target: string
  readonly isReadOnly?: boolean
}

export interface ContainerSpec {
  readonly name: string
  readonly args: readonly string[]
  readonly user: string
  readonly isRootReadOnly: boolean
  readonly mounts: readonly Mount[]
}

const overlay =
  'mount -t tmpfs tmpfs layers; mkdir layers/up layers/work; mount -t overlay -o lowerdir=/,upperdir=layers/up,workdir=layers/work overlay'

/** It takes root, and a kernel with overlays. */
export const canRunContainers =
  spawnSync('unshare', [
    '--mount',
    '--net',
    'sh',
    '-ec',
    `ip link; mount -t tmpfs tmpfs /mnt; cd /mnt; mkdir layers root; ${overlay} root`,
  ]).status === 0

const line = (words: readonly string[]): string => words.map(quoted).join(' ')

export class Engine {
  readonly #folder: string
  /** Keeps the mounts and the networks, which go with it. */
  readonly #holder: ChildProcess
  readonly #running = new Map<string, { readonly spec: ContainerSpec; readonly outer: ChildProcess }>()
  readonly #lines = new Map<string, string>()

  private constructor(folder: string, holder: ChildProcess) {
    this.#folder = folder
    this.#holder = holder
  }

  /** Builds an image from a folder with a Containerfile, and a network for containers with these names. */
  static async open(folder: string, context: string, names: readonly string[]): Promise<Engine> {
    const holder = spawn('unshare', ['--mount', 'sh', '-c', 'echo; exec cat'])
    await once(holder.stdout, 'data')
    const engine = new Engine(folder, holder)
    await engine.#build(context)
    await engine.#connect(names)
    return engine
  }

  #shell(script: string): string[] {
    return ['-t', String(this.#holder.pid), '-m', 'sh', '-ec', `cd ${quoted(this.#folder)}\n${script}`]
  }

  async #must(script: string): Promise<void> {
    const { exitCode, errors } = await runToEnd('nsenter', this.#shell(script))
    if (exitCode !== 0) throw new Error(`${script}\n${errors}`)
  }

  async #build(context: string): Promise<void> {
    const text = fs.readFileSync(path.join(context, 'Containerfile'), 'utf8').replaceAll('\\\n', '')
    for (const [, keyword, rest] of text.matchAll(/^([A-Z]+) (.*)$/gm)) this.#lines.set(keyword!, rest!)
    const [source, target] = this.#lines.get('COPY')!.split(' ')
    const npm = `HOME=/empty npm_config_cache=${os.homedir()}/.npm npm_config_userconfig=${os.homedir()}/.npmrc npm_config_prefer_offline=true`
    await this.#must(`mkdir layers root; ${overlay} root
      rm -f root/usr/local/bin/node root/usr/local/bin/mupib; cp ${quoted(process.execPath)} root/usr/local/bin/node
      for shared in /dev /proc /etc/hosts /etc/resolv.conf; do mount --rbind $shared root$shared; done
      cp ${quoted(context)}/${source} root${target}
      umask 022; chroot root env -i PATH="$PATH" $(env | grep -iE '^(npm_config_registry|\\w+_proxy|SSL_\\w+|NODE_EXTRA_CA_CERTS)=') ${npm} sh -c ${quoted(this.#lines.get('RUN')!)}`)
  }

  async #connect(names: readonly string[]): Promise<void> {
    const address = (at: number): string => `10.21.0.${at + 2}`
    const hosts = ['127.0.0.1 localhost', ...names.map((name, at) => `${address(at)} ${name}`)]
    fs.writeFileSync(path.join(this.#folder, 'hosts'), `${hosts.join('\n')}\n`)
    const attach = (name: string, at: number): string => `ip netns add ${name}
      ip -n hub link add to${at} type veth peer name eth0 netns ${name}; ip -n hub link set to${at} master br0 up
      ip -n ${name} link set lo up; ip -n ${name} link set eth0 up; ip -n ${name} address add ${address(at)}/24 dev eth0`
    await this.#must(`mount -t tmpfs tmpfs /run; mount --bind hosts root/etc/hosts
      ip netns add hub; ip -n hub link add br0 type bridge; ip -n hub link set br0 up
      ${names.map(attach).join('\n')}`)
  }

  get entrypoint(): string[] {
    return JSON.parse(this.#lines.get('ENTRYPOINT')!)
  }

  /** Returns a command line that drops root, and runs in the image's working directory. */
  #asUser(user: string, words: readonly string[]): string[] {
    const [uid, gid] = user.split(':')
    const drop = [`--reuid=${uid}`, `--regid=${gid}`, '--clear-groups', '--no-new-privs', '--pdeathsig=KILL']
    return [
      'setpriv',
      ...drop,
      'env',
      '-i',
      '-C',
      this.#lines.get('WORKDIR')!,
      'PATH=/usr/local/bin:/usr/bin:/bin',
      ...words,
    ]
  }

  #script({ name, args, user, isRootReadOnly, mounts }: ContainerSpec): string[] {
    const mount = ({ source, target, isReadOnly }: Mount): string => {
      if (!source) return `mount -t tmpfs tmpfs root${target}`
      const point = fs.statSync(source).isFile() ? `touch root${target}; ` : ''
      return `${point}mount --bind -o ${isReadOnly ? 'ro' : 'rw'} ${quoted(source)} root${target}`
    }
    const inside = `mount --rbind root root; mount -t proc proc root/proc
      ${mounts.map(mount).join('\n')}
      ${isRootReadOnly ? 'mount -o remount,bind,ro root' : ''}
      exec chroot root ${line(this.#asUser(user, [...this.entrypoint, ...args]))}`
    return this.#shell(`exec ip netns exec ${name} unshare --pid --fork --mount --kill-child sh -ec ${quoted(inside)}`)
  }

  /** Runs a container to its end. */
  run(spec: ContainerSpec): Promise<ProgramResult> {
    return runToEnd('nsenter', this.#script(spec))
  }

  start(spec: ContainerSpec): void {
    const log = fs.openSync(path.join(this.#folder, `${spec.name}.log`), 'a')
    this.#running.set(spec.name, { spec, outer: spawn('nsenter', this.#script(spec), { stdio: ['ignore', log, log] }) })
    fs.closeSync(log)
  }

  logOf(name: string): string {
    return fs.readFileSync(path.join(this.#folder, `${name}.log`), 'utf8')
  }

  /** Returns the id that a container's process 1 has on this machine. */
  #pidOf(name: string): Promise<number> {
    const { pid } = this.#running.get(name)!.outer
    return eventually(() => {
      const child = Number(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'))
      if (fs.readFileSync(`/proc/${child}/comm`, 'utf8').includes('sh')) throw new Error(this.logOf(name))
      return child
    }, 20_000)
  }

  /** Runs a command in a running container, as `docker exec` and a probe do. */
  async exec(name: string, words: readonly string[]): Promise<ProgramResult> {
    const command = this.#asUser(this.#running.get(name)!.spec.user, words)
    return runToEnd('nsenter', ['-t', String(await this.#pidOf(name)), '-m', '-n', '-p', '-r', ...command])
  }

  /** Sends process 1 a signal, and returns its exit code. */
  async stop(name: string, signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const ended = once(this.#running.get(name)!.outer, 'exit')
    process.kill(await this.#pidOf(name), signal)
    this.#running.delete(name)
    return (await ended)[0]
  }

  async stopAll(): Promise<void> {
    const alive = [...this.#running.values()].filter(({ outer }) => outer.kill('SIGKILL'))
    this.#running.clear()
    await Promise.all(alive.map(({ outer }) => once(outer, 'exit')))
  }

  async close(): Promise<void> {
    await this.stopAll()
    if (this.#holder.kill()) await once(this.#holder, 'exit')
  }
}
