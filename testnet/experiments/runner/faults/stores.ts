// Faults of disks and stores: power loss, damaged files, full disks, failing or slow I/O, and old or wiped stores.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { openVendorHome } from '../../../../node/extensions/till.ts'
import { openLevelDatabase } from '../../../../node/platform/storage/level-database.ts'
import { VendorStore } from '../../../../node/till/store.ts'
import type { ShownBlock } from '../../../../node/validator/monitoring/http.ts'
import { bytesOfHex } from '../../../../proto/bytes.ts'
import { MupibError } from '../../../../proto/errors.ts'
import { unlessBug } from '../../../load/shopper.ts'
import type { NodeState } from '../../../network/intended.ts'
import { forAll } from '../../../shared/waiting.ts'
import type { Seen } from '../../history.ts'
import { disksMissing } from '../disks.ts'
import { bringBack, markLoss } from '../healing.ts'
import { type Damage, flipBit as flipOneBit, tearTail, typesIn } from '../store-files.ts'
import { readStore } from '../stores.ts'
import type { Supervisor } from '../supervisor.ts'
import {
  type Begin,
  type Begun,
  type FaultContext,
  held,
  named,
  nothingToEnd,
  type SharedContext,
  Skipped,
  type Snapshot,
} from './fault.ts'

type Found = Extract<Seen, { type: 'damage' }>['found']

async function onDisks(
  context: SharedContext,
  nodes: readonly string[],
  state: NodeState,
  text: string,
): Promise<Begun> {
  const missing = disksMissing()
  if (missing !== undefined) throw new Skipped(missing)
  const without = nodes.filter(name => !context.disks.has(name))
  if (without.length > 0)
    throw new Skipped(`${named(without)} has no disk of its own: only who is named in the file has`)
  // A service that is starting needs the validators. Without them, its start would keep this fault going until it times out.
  if (state.isDown) await context.supervisor.whenIdle(nodes)
  return held(context, nodes, state, text)
}

export const powerLoss: Begin<'powerLoss', SharedContext> = (context, { nodes }) =>
  onDisks(context, nodes, { isDown: true, isDiskFailing: true }, `power lost by the disks of ${named(nodes)}`)

export const ioError: Begin<'ioError'> = (context, { nodes }) =>
  onDisks(context, nodes, { isDiskFailing: true }, `every read and write of ${named(nodes)} fails`)

export const diskFull: Begin<'diskFull'> = (context, { nodes }) =>
  onDisks(context, nodes, { isDiskFull: true }, `no space left for ${named(nodes)}`)

export const slowDisk: Begin<'slowDisk'> = (context, { nodes, by }) =>
  onDisks(context, nodes, { diskWaitMs: by }, `writes of ${named(nodes)} wait for up to ${by} ms`)

/** How a fault's text begins if there was no file of the wanted type. */
export const nothingDamaged = 'no such file in the store of'

/**
 * Stops validators, damages their stores and restarts them. The damage is detected at startup, on a later read, or by a
 * check when the fault ends.
 */
async function damaged(
  context: FaultContext,
  nodes: readonly string[],
  work: (store: string) => Damage | undefined,
): Promise<Begun> {
  const { supervisor } = context
  const texts: string[] = []
  const started = new Map<string, Damage>()
  for (const name of nodes) {
    let damage: Damage | undefined
    const refusal = await supervisor.restart(name, () => {
      damage = work(supervisor.storeOf(name))
    })
    texts.push(damage ? `${name}: ${damage.text}` : `${nothingDamaged} ${name}`)
    if (damage && refusal) note(context, name, damage, 'at start', refusal.message)
    else if (damage) started.set(name, damage)
  }
  const end = async (): Promise<void> => {
    for (const name of nodes) {
      const damage = started.get(name)
      if (damage) await findOut(context, name, damage)
      await bringBack(context, name)
    }
  }
  return { nodes, text: texts.join('; '), end }
}

function note({ recorder }: FaultContext, node: string, { file, text }: Damage, found: Found, how: string): void {
  recorder.see({ type: 'damage', node, file, found, text: `${text}: ${how}` })
}

/** Blocks that a damaged validator is asked for, from the newest down. */
const comparedMax = 256

/**
 * Returns the height of a block that this validator serves differently from another one. Gives up at the first failed
 * request.
 */
async function servedWrongly(supervisor: Supervisor, name: string): Promise<number | undefined> {
  const witness = supervisor.validators.find(
    other => other !== name && supervisor.isRunning(other) && !supervisor.isPaused(other),
  )
  if (witness === undefined) return undefined
  const statuses = await Promise.all([name, witness].map(at => supervisor.status(at)))
  const tip = Math.min(...statuses.map(status => status?.height ?? 0))
  for (let height = tip; height > Math.max(0, tip - comparedMax); height--) {
    const [own, other] = await Promise.all(
      [name, witness].map(at => supervisor.get<ShownBlock>(at, `/blocks/${height}`)),
    )
    if (!own || !other) return undefined
    // Ignore the finality proofs, which may differ between validators.
    if (!isDeepStrictEqual({ ...own, finality: '' }, { ...other, finality: '' })) return height
  }
  return undefined
}

/**
 * Records what became of damage that a validator did not notice at startup: it served wrong data, it found the damage
 * on a read, or else a full check of its store decides.
 */
async function findOut(context: FaultContext, name: string, damage: Damage): Promise<void> {
  const { supervisor, recorder } = context
  const wrong = await servedWrongly(supervisor, name)
  if (wrong !== undefined) note(context, name, damage, 'served', `block ${wrong} differs`)
  const problem = supervisor.problem(name)
  if (problem !== undefined) {
    note(context, name, damage, 'on read', problem)
    return
  }
  await supervisor.restart(name, async () => {
    const onBug = (text: string): void => recorder.see({ type: 'bug', node: name, text })
    const { check, content } = await readStore(supervisor.actor(name), onBug)
    if (check === 'sound') return note(context, name, damage, 'harmless', 'the whole store is sound')
    note(context, name, damage, 'by check', content)
    supervisor.wipe(name)
    await markLoss(context, name)
  })
}

/** Flips a bit in each store. A validator whose store proves damaged gets an empty one when the fault ends. */
export const flipBit: Begin<'flipBit'> = async (context, { nodes, file }) => {
  const { supervisor } = context
  const isMissing = (name: string): boolean => file !== 'any' && !typesIn(supervisor.storeOf(name)).includes(file)
  // If the store has no such file yet, restart the node: LevelDB turns its log into a table when it opens.
  await forAll(nodes.filter(isMissing), name => supervisor.restart(name))
  return damaged(context, nodes, store => flipOneBit(store, file, context.random))
}

export const tornTail: Begin<'tornTail'> = async (context, { nodes }) => {
  // Kill the node, because a graceful stop leaves nothing to lose. Its last writes are then cut off, as by a disk that
  // lied about a sync.
  await forAll(nodes, name => context.supervisor.kill(name))
  return damaged(context, nodes, store => tearTail(store, context.random))
}

/** For a stopped validator, returns a view beyond which it cannot have voted. */
async function lastViewOf({ supervisor }: FaultContext, name: string): Promise<number | undefined> {
  if (!supervisor.validators.includes(name)) return undefined
  // Add one, because the stopped validator may have entered the next view before all others.
  return ((await supervisor.farthest())?.view ?? Number.MAX_SAFE_INTEGER - 1) + 1
}

/** Copies the store of a process, which is stopped for it. */
export async function takeSnapshot(context: FaultContext, name: string): Promise<void> {
  const { supervisor, snapshots } = context
  await supervisor.restart(name, async () => {
    const copy = path.join(supervisor.files.dir, 'snapshots', name)
    fs.rmSync(copy, { recursive: true, force: true })
    fs.cpSync(supervisor.storeOf(name), copy, {
      recursive: true,
      filter: source => path.basename(source) !== 'lost+found',
    })
    snapshots.set(name, { copy, view: await lastViewOf(context, name) })
  })
}

export const copyStore: Begin<'copyStore'> = async (context, { nodes }) => {
  await forAll(nodes, name => takeSnapshot(context, name))
  return { nodes, text: `stores of ${named(nodes)} copied`, end: nothingToEnd }
}

/** Starts a process with an empty store, or an old one; afterwards it rejoins, or is left as it is. */
async function replaced(context: FaultContext, name: string, rejoin: boolean, old?: Snapshot): Promise<void> {
  const { supervisor, lost, recorder } = context
  await supervisor.restart(name, async () => {
    const lastView = await lastViewOf(context, name)
    supervisor.wipe(name)
    if (old) fs.cpSync(old.copy, supervisor.storeOf(name), { recursive: true })
    const isMarked = rejoin && (await markLoss(context, name))
    if (lastView !== undefined)
      recorder.see({ type: 'replaced', node: name, keptView: old?.view ?? 0, lastView, isMarked })
    if (!rejoin || supervisor.files.vendors.some(till => till.name === name)) lost.add(name)
  })
}

export const wipe: Begin<'wipe'> = async (context, { nodes, rejoin }) => {
  await forAll(nodes, name => replaced(context, name, rejoin))
  const end = (): Promise<void> => forAll(rejoin ? nodes : [], name => bringBack(context, name))
  return { nodes, text: `stores of ${named(nodes)} emptied`, end }
}

export const oldSnapshot: Begin<'oldSnapshot'> = async (context, { nodes, rejoin }) => {
  await forAll(nodes, async name => {
    const old = context.snapshots.get(name)
    if (!old) throw new MupibError('bug', `no copy of the store of ${name} was taken`)
    await replaced(context, name, rejoin, old)
  })
  const end = (): Promise<void> => forAll(rejoin ? nodes : [], name => bringBack(context, name))
  return { nodes, text: `${named(nodes)} have the stores of an earlier time`, end }
}

async function dropTransfers(folder: string): Promise<void> {
  const { store, network } = openVendorHome(folder)
  const sales = new VendorStore(await openLevelDatabase(store, { genesisHash: bytesOfHex(network) }))
  try {
    for await (const sale of sales.sales()) await sales.putStatus({ ...sale, transfer: undefined })
  } finally {
    await sales.close()
  }
}

export const hideTransfers: Begin<'hideTransfers'> = async ({ supervisor }) => {
  const nodes: string[] = []
  // another fault may have broken a till's disk
  await forAll(supervisor.files.vendors, ({ name, folder }) =>
    supervisor.restart(name, () => dropTransfers(folder).then(() => nodes.push(name), unlessBug)),
  )
  if (nodes.length === 0) throw new Skipped("no till's store can be written")
  return { nodes, text: `transfers hidden by ${named(nodes)}`, end: nothingToEnd }
}
