// How long a change of validators delays verdicts: `node node/validator/handover.bench.ts [rounds]`, by hand. Five nodes
// run in this process, and a bank submits one record after the other to a validator that stays.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Change, changeValidators } from '../testing/charters.ts'
import { TestNetwork } from '../testing/network.ts'
import { RawClient } from '../testing/peers.ts'
import { Hand } from '../testing/records.ts'
import { until } from '../testing/waiting.ts'

const rounds = Number(process.argv[2] ?? 3)
/** How long records are submitted after each change. */
const watchedMs = 2_000

const changes: Readonly<Record<string, Change | undefined>> = {
  'no change': undefined,
  'add a standby': { standbys: ['v4'] },
  'replace a validator': { validators: ['v4', 'v1', 'v2', 'v3'], standbys: [] },
  'replace a key': { validators: ['v4', 'v1#2', 'v2', 'v3'] },
  'remove a validator': { validators: ['v1#2', 'v2', 'v3'] },
}

/** Returns the longest wait for a verdict around each change, in view timeouts. */
async function measure(net: TestNetwork): Promise<number[]> {
  net.addNode(4)
  net.addNode(1, 'v1#2')
  await net.start(0, 1, 2, 3, 4)
  const [bank, issuer] = [await RawClient.open(net, 'bank', net.validator(3)), new Hand(net, 'bank')]
  await until(() => bank.ups > 0 && net.validator(3).status().state === 'voting')
  let id = 0
  const verdictMs = async (): Promise<number> => {
    const [own, begun] = [++id, performance.now()]
    bank.send({
      id: own,
      type: 'submit',
      record: issuer.publication(1, 'ann').signed.bytes,
      sentToAll: false,
      answer: true,
    })
    await until(() => bank.of('answer').some(frame => frame.id === own))
    return performance.now() - begun
  }
  for (let warmUp = 0; warmUp < 20; warmUp++) await verdictMs()
  const longest: number[] = []
  for (const change of Object.values(changes)) {
    let [isWatching, longestMs] = [true, 0]
    const watch = async (): Promise<void> => {
      while (isWatching) longestMs = Math.max(longestMs, await verdictMs())
    }
    const watched = watch()
    if (change) await changeValidators(net, change)
    await sleep(watchedMs)
    isWatching = false
    await watched
    longest.push(longestMs / net.genesis.timing.timeoutMs)
  }
  return longest
}

const measured: number[][] = []
for (let round = 0; round < rounds; round++) {
  const net = await TestNetwork.create()
  measured.push(await measure(net).finally(() => net.close()))
}
console.log('the longest wait for a verdict in each round, in view timeouts')
Object.keys(changes).forEach((name, at) => {
  console.log(name.padEnd(20), measured.map(round => round[at]!.toFixed(2).padStart(6)).join(''))
})
