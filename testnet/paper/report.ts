// The report of `simulate run`: means over seeds, with confidence intervals for the mean W and the mean risk.
import type { OwnCode } from '../../cli/own-code/load.ts'
import { runSetting } from './model.ts'
import type { RunResult, Setting } from './setting.ts'
import { intervalOf, meanOf } from './statistics.ts'

/** Means over seeds of what each run yields. */
export interface RunReport extends RunResult {
  readonly setting: Setting
  readonly slots: number
  readonly seeds: number
  /** 95 % intervals of the mean W and of the mean risk; null if there is only one seed. */
  readonly ci95: readonly [number, number] | null
  readonly riskCi95: readonly [number, number] | null
  /** Of all purchases that were not refused because W was 0. */
  readonly waitedShare: number
}

/** Runs a setting with seeds 1 to `seeds`. */
export function runReport(
  setting: Setting,
  { slots, seeds }: { slots: number; seeds: number },
  code?: OwnCode,
): RunReport {
  const runs = Array.from({ length: seeds }, (_, at) => runSetting(setting, slots, at + 1, code))
  const valuesOf = (name: keyof RunResult): number[] => runs.map(run => run[name])
  const names = Object.keys(runs[0]!) as (keyof RunResult)[]
  const means = Object.fromEntries(names.map(name => [name, meanOf(valuesOf(name))])) as Record<keyof RunResult, number>
  const taken = means.purchases - means.blocked
  return {
    setting,
    slots,
    seeds,
    ...means,
    ci95: intervalOf(valuesOf('meanBlockSize')),
    riskCi95: intervalOf(valuesOf('meanRisk')),
    waitedShare: taken === 0 ? 0 : means.waited / taken,
  }
}
