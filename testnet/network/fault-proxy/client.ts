// A client of the fault proxy's control API, which reads and sets the rules of links.
import { quoted } from '../../../cli/terminal/advice.ts'
import { type CallLimits, call } from '../../../node/platform/http/client.ts'
import { readRunFile } from '../../../node/platform/runtime/run-file.ts'
import { MupibError } from '../../../proto/errors.ts'
import type { LinkChange } from '../by-hand/links.ts'
import type { NetworkFiles } from '../folders.ts'
import type { Direction, LinkRule, LinkState } from './rules.ts'

/** How long a person is kept waiting for the fault proxy, in milliseconds. */
const byHandLimitMs = 5_000

/** The fault proxy of a running network. Its calls throw `unreachable`, `timeout`, and `usage` for a link that does not exist. */
export class FaultProxyClient {
  readonly #http: string
  readonly #limits: CallLimits

  /** `http` is the fault proxy's control URL, such as http://127.0.0.1:40000. */
  constructor(http: string, limits: CallLimits = {}) {
    this.#http = http
    this.#limits = limits
  }

  /** The network's fault proxy. Throws `usage` if the network was made without one, `stopped` if it does not run. */
  static of({ relay, dir }: NetworkFiles, limits?: CallLimits): FaultProxyClient {
    if (!relay)
      throw new MupibError('usage', `the network in ${dir} has no relay: its validators reach each other directly`, {
        hint: '"mupib testnet up --dir NEW" makes a network with one, unless it is told --no-relay',
      })
    const run = readRunFile(relay.runFile)
    if (!run)
      throw new MupibError('stopped', `the relay of the network in ${dir} is not running`, {
        hint: `start it with "mupib testnet restart relay --dir ${quoted(dir)}"`,
      })
    return new FaultProxyClient(run.http, limits)
  }

  /**
   * Like `of`, but with a short timeout for interactive commands. Experiments wait longer, because they load the
   * machine on purpose.
   */
  static byHand(network: NetworkFiles): FaultProxyClient {
    return FaultProxyClient.of(network, { limitMs: byHandLimitMs })
  }

  /** Every direction of every link, with its rules. */
  links(): Promise<LinkState[]> {
    return this.#call('GET', '/links')
  }

  /** Replaces the rules of these directions, all at once. Other directions keep theirs, and `{}` heals a direction. */
  async set(rules: readonly LinkRule[]): Promise<void> {
    await this.#call('PUT', '/links', rules)
  }

  /** Ends and begins faults, which the network's journal then has. Returns all directions as they are afterwards. */
  change(change: LinkChange): Promise<LinkState[]> {
    return this.#call('POST', '/faults', change)
  }

  /** Makes the fault proxy link exactly these nodes from now on. It has stored the ports of new links when this resolves. */
  async join(validators: readonly string[]): Promise<void> {
    await this.#call('PUT', '/validators', validators)
  }

  /** Ends all faults. Bytes that were held back are sent at once. */
  async heal(): Promise<void> {
    await this.#call('DELETE', '/links')
  }

  /** Resets (RST) all connections between these pairs of validators now, whoever dialled, or all there are. Gives how many there were. */
  async reset(pairs?: readonly Direction[]): Promise<number> {
    const { connections } = await this.#call<{ connections: number }>('POST', '/reset', pairs ? { pairs } : {})
    return connections
  }

  async #call<T>(method: Parameters<typeof call>[1], path: string, body?: unknown): Promise<T> {
    try {
      return await call<T>(this.#http, method, path, body, this.#limits)
    } catch (error) {
      if (!(error instanceof MupibError) || error.code !== 'timeout') throw error
      throw new MupibError('timeout', 'the relay does not answer; it may still carry this out later', {
        hint: 'if it is paused, "mupib testnet resume relay" lets it go on',
        cause: error,
      })
    }
  }
}
