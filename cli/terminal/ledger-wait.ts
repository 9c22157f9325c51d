// What the commands that send records to the ledger share: the option `--via`, and a word on why they still wait.
import type { ValidatorConnection } from '../../node/party/ledger-client/types.ts'
import type { Json } from '../../proto/formatting.ts'
import type { Output } from './output.ts'

export const viaOption = [
  '--via <validator>',
  'give it to this validator alone, which gossips it; the others get it directly only if it is late',
] as const

/**
 * Returns the result of `work`. While that is slow and the party's status has undecided records, it says how many
 * validators answer and how many it takes.
 */
export async function explainingWait<T>(
  output: Pick<Output, 'progress'>,
  party: { status(): Promise<Json> },
  work: () => Promise<T>,
): Promise<T> {
  const { explainAfterMs, reachText } = await import('../../node/party/reach-ledger.ts')
  let told = ''
  const explain = ({ awaited, undecided, peers }: Json): void => {
    const text = reachText(peers as ValidatorConnection[])
    if (!(awaited || undecided) || text === told) return
    output.progress(`waiting for the ledger: ${text}`)
    told = text
  }
  // If the party does not answer, `work` fails too, and names the cause.
  const timer = setInterval(() => void party.status().then(explain, () => {}), explainAfterMs)
  return work().finally(() => clearInterval(timer))
}
