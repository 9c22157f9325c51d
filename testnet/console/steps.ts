// What somebody broke by hand, and when it was mended: shown beside its effects, and written as an experiment file that repeats it.
import { stringify } from 'yaml'
import type { Fault } from '../../cli/console/api.ts'
import type { NetworkFiles } from '../network/folders.ts'

/** A fault as experiment files write it, without its times. */
export type GivenFault = Readonly<Record<string, unknown>>

interface Step extends Fault {
  /** What a later step ends: `kill v2`, `links`. */
  readonly key: string
  readonly given: GivenFault
}

const stepsMax = 500
const timeText = (ms: number): string => `${Math.max(0, Math.round(ms))}ms`

export class Steps {
  #steps: readonly Step[] = []

  /** Notes that something broke; what has the same key ends with it. */
  begin(key: string, text: string, given: GivenFault): void {
    this.end(key)
    this.#steps = [...this.#steps, { key, text, given, from: Date.now() }].slice(-stepsMax)
  }

  /** Notes that it is mended. */
  end(key: string): void {
    const now = Date.now()
    this.#steps = this.#steps.map(step => (step.key === key && step.to === undefined ? { ...step, to: now } : step))
  }

  /** Returns the keys of what is still broken. */
  open(): string[] {
    return this.#steps.filter(({ to }) => to === undefined).map(({ key }) => key)
  }

  /** Notes what was over at once. */
  once(text: string, given: GivenFault): void {
    this.begin(text, text, given)
    this.end(text)
  }

  faults(): Fault[] {
    return this.#steps.map(({ text, from, to }) => ({ text, from, ...(to === undefined ? {} : { to }) }))
  }

  /** The text of an experiment with the same faults at the same distances. */
  experiment({ names: { validators, auditors, byzantine } }: NetworkFiles): string {
    const start = this.#steps[0]?.from ?? Date.now()
    const end = Math.max(Date.now(), ...this.#steps.map(({ to }) => to ?? 0))
    return stringify({
      name: 'by-hand',
      title: 'What was broken by hand',
      network: { validators: validators.length, auditors: Math.min(4, auditors.length), byzantine },
      phases: { warmUp: '2s', faults: timeText(end - start + 1_000), settle: '5s' },
      faults: this.#steps.map(({ from, to, given }) => ({
        at: timeText(from - start),
        ...(to === undefined || to === from ? {} : { for: timeText(Math.max(1, to - from)) }),
        ...given,
      })),
    })
  }
}
