// Fetches the charters from validators' HTTP pages, for commands that keep none.
import { type CallLimits, readPage, silentMs } from '../../node/platform/http/client.ts'
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { proving } from '../../proto/proof.ts'
import { parseCharters } from '../../proto/verify/verify.ts'

/** Returns the epochs that one validator proves. Throws `bad_proof`, and like `readPage`. */
export async function epochsAt(http: ValidatorAddress, genesis: Genesis, limits: CallLimits): Promise<Epochs> {
  const page = await readPage(http, '/charters', limits)
  return proving(`the charters of ${http}`, () => new Epochs(genesis, parseCharters(JSON.stringify(page), 'the page')))
}

/** Returns the longest chain of charters that any of these validators proves. Skips validators that fail. */
export async function newestEpochs(addresses: readonly ValidatorAddress[], genesis: Genesis): Promise<Epochs> {
  const told = await Promise.allSettled(addresses.map(http => epochsAt(http, genesis, { limitMs: silentMs })))
  const all = told.flatMap(one => (one.status === 'fulfilled' ? [one.value] : []))
  return all.reduce(
    (newest, next) => (next.present.number > newest.present.number ? next : newest),
    new Epochs(genesis),
  )
}
