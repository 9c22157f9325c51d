// Records the faults that the user injects in the console, and when they end. The page shows them, and can save them as
// an experiment file.
import { stringify } from 'yaml'
import type { Fault } from '../../cli/console/api.ts'
import type { NetworkFiles } from '../network/folders.ts'

/** A fault as experiment files write it, without its times. */
export type GivenFault = Readonly<Record<string, unknown>>

interface Step extends Fault {
  /** Identifies what is broken, such as `process v2` or `partition`, so that a later step can end it. */
  readonly key: string
  readonly given: GivenFault
}

const stepsMax = 500
const timeText = (ms: number): string => `${Math.max(0, Math.round(ms))}ms`

export class Steps {
  #steps: readonly Step[] = []

  /** Records the start of a fault, and ends any open step with the same key. */
  begin(key: string, text: string, given: GivenFault): void {
    this.end(key)
    this.#steps = [...this.#steps, { key, text, given, from: Date.now() }].slice(-stepsMax)
  }

  /** Records the end of the fault with this key. */
  end(key: string): void {
    const now = Date.now()
    this.#steps = this.#steps.map(step => (step.key === key && step.to === undefined ? { ...step, to: now } : step))
  }

  /** Returns the keys of what is still broken. */
  open(): string[] {
    return this.#steps.filter(({ to }) => to === undefined).map(({ key }) => key)
  }

  /** Records a momentary fault. */
  once(text: string, given: GivenFault): void {
    this.begin(text, text, given)
    this.end(text)
  }

  faults(): Fault[] {
    return this.#steps.map(({ text, from, to }) => ({ text, from, ...(to === undefined ? {} : { to }) }))
  }

  /** Returns an experiment file with the same faults and the same timing. */
  experiment({ names: { validators, auditors, byzantine, geography } }: NetworkFiles): string {
    const start = this.#steps[0]?.from ?? Date.now()
    const end = Math.max(Date.now(), ...this.#steps.map(({ to }) => to ?? 0))
    const regions = Object.keys(geography?.regions ?? {}).length > 0 ? geography?.regions : undefined
    return stringify({
      name: 'by-hand',
      title: 'What was broken by hand',
      network: {
        validators: validators.length,
        auditors: Math.min(4, auditors.length),
        byzantine,
        regions,
        bandwidth: geography?.bandwidth,
      },
      phases: { warmUp: '2s', faults: timeText(end - start + 1_000), settle: '5s' },
      faults: this.#steps.map(({ from, to, given }) => ({
        at: timeText(from - start),
        ...(to === undefined || to === from ? {} : { for: timeText(Math.max(1, to - from)) }),
        ...given,
      })),
    })
  }
}
