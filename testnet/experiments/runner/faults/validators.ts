// Faults that are operators' work on the ledger: charters that change validators and rules, pruning and restoring.
import * as path from 'node:path'
import { pruneNode, restoreNode, snapshotNode } from '../../../../node/validator/snapshots/operations.ts'
import { againMs, unlessBug } from '../../../load/shopper.ts'
import { charterNetwork, type WantedEpoch } from '../../../network/ceremony.ts'
import { pause } from '../../../shared/waiting.ts'
import { addedIn, type Change, changesOf, foundersOf, listAfter } from '../../file/validators.ts'
import { type Begin, type FaultContext, named, nothingToEnd } from './fault.ts'
import { decide, insist, patienceMs } from './operators.ts'

const restoreAttempts = 10

const charter = (context: FaultContext, wanted: WantedEpoch): Promise<void> => {
  const { supervisor, manifest, progress, signal } = context
  const options = { limitMs: patienceMs(manifest), progress, signal }
  return insist(async () => void (await charterNetwork(supervisor.files, wanted, options)), context)
}

/** Makes standbys of all nodes that a fault will add, and starts them. A change then takes only its own charter. */
export async function startStandbys(context: FaultContext): Promise<void> {
  const { manifest, supervisor, recorder } = context
  if (changesOf(manifest).length === 0) return
  const [validators, standbys] = [foundersOf(manifest), addedIn(manifest)]
  recorder.see({ type: 'epoch', epoch: 0, height: 0, validators }, 0)
  if (standbys.length === 0) return
  await charter(context, { validators, standbys, rules: manifest.network.rules })
  await Promise.all(standbys.map(name => supervisor.standBy(name)))
}

export const changeValidators: Begin<'changeValidators'> = async (context, change) => {
  const { manifest, supervisor, lost } = context
  const { add, remove, rules } = change
  const all = changesOf(manifest)
  const changes = all.slice(0, all.indexOf(change as Change) + 1)
  const validators = changes.reduce(listAfter, foundersOf(manifest))
  const standbys = addedIn(manifest).filter(name => !changes.some(one => one.add.includes(name)))
  decide(context, 'validators', 'change', async () => {
    const wanted = changes.findLast(one => one.rules !== undefined)?.rules ?? manifest.network.rules
    await charter(context, { validators, standbys, rules: wanted })
    for (const name of remove) for (const set of [supervisor.retired, lost]) set.add(name)
    return `the validators are ${named(validators)}`
  })
  const parts = [
    ...(add.length > 0 ? [`adds ${named(add)}`] : []),
    ...(remove.length > 0 ? [`removes ${named(remove)}`] : []),
    ...(rules === undefined ? [] : [`switches on protocol version ${rules}`]),
  ]
  return { nodes: [...add, ...remove], text: `a charter ${parts.join(', ')}`, end: nothingToEnd }
}

/** Stops a node, runs `work` on its store, and restarts the node even if the work fails. */
async function whileStopped(
  { supervisor }: FaultContext,
  name: string,
  work: (configFile: string) => Promise<unknown>,
) {
  let failure: unknown
  await supervisor.restart(name, () =>
    work(supervisor.actor(name).configFile).catch((error: unknown) => {
      failure = error
    }),
  )
  if (failure) throw failure
}

export const prune: Begin<'prune'> = async (context, { nodes, keep: keepMs }) => {
  for (const name of nodes) await whileStopped(context, name, file => pruneNode(file, { keepMs }))
  return { nodes, text: `${named(nodes)} pruned`, end: nothingToEnd }
}

/** A store refuses a snapshot that ends below its own tip, so the node stays stopped until the source has caught up. */
export const restore: Begin<'restore'> = async (context, { nodes, from, keep: keepMs }) => {
  const { supervisor, random, signal } = context
  const copy = async (configFile: string): Promise<void> => {
    const folder = path.join(supervisor.files.dir, 'snapshots', `${from}-${random.uint32()}`)
    await whileStopped(context, from, file => snapshotNode(file, folder, { keepMs }))
    await restoreNode(configFile, folder)
  }
  for (const name of nodes)
    await whileStopped(context, name, async configFile => {
      for (let attempt = 1; ; attempt++) {
        const failure = await copy(configFile).catch(unlessBug)
        if (!failure) return
        if (failure.code !== 'conflict' || attempt === restoreAttempts) throw failure
        await pause(againMs, signal)
      }
    })
  return { nodes, text: `${named(nodes)} restored from a snapshot of ${from}`, end: nothingToEnd }
}
