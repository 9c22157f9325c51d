// A process of its own that runs simulations: started by figure.ts through the pool of workers, ends with it.
import type { OwnCode } from '../../cli/own-code/load.ts'
import { MupibError } from '../../proto/errors.ts'
import { runSetting } from './model.ts'
import type { RunResult, Setting } from './setting.ts'

/** One setting with seeds 1 to `seeds`. */
export interface RunOrder {
  readonly setting: Setting
  readonly slots: number
  readonly seeds: number
  readonly code: OwnCode | undefined
}

export type RunAnswer = RunResult[] | { readonly refusal: string; readonly hint: string }

/** Returns one result for each seed, or how a file of the user's own has failed, which is no bug of this process. */
export default ({ setting, slots, seeds, code }: RunOrder): RunAnswer => {
  try {
    return Array.from({ length: seeds }, (_, at) => runSetting(setting, slots, at + 1, code))
  } catch (error) {
    if (error instanceof MupibError && error.code === 'bad_input') return { refusal: error.message, hint: error.hint! }
    throw error
  }
}
