// testnet/experiments/runner/faults/takeovers.ts of the simulated build.
import { Skipped } from '../../../experiments/runner/faults/fault.ts'

export const openPostgres = async (): Promise<undefined> => undefined

export function takeover(): never {
  throw new Skipped('the simulated machine has no PostgreSQL')
}
