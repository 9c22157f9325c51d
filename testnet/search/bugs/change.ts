// How a bug is planted: by changes of sources that do nothing until a run asks for this bug.
import type { Patch } from '../../simulated/build.ts'

export interface PlantedBug {
  readonly name: string
  /** One line: what is wrong. */
  readonly summary: string
  /**
   * `BUG` in a patch stands for a condition that is true while this bug is planted. Put it last in a condition: a run
   * that evaluates it counts as one in which the bug would make a difference.
   */
  readonly patches: readonly Patch[]
  /** A blind search tries the bug only in schedules in which a process with such a name dies, or loses its store. */
  readonly needs?: { readonly fault: 'death' | 'loss'; readonly of: RegExp }
}

/** Changes of sources that build all these bugs in, each behind its switch. */
export const patchesOf = (bugs: readonly PlantedBug[]): readonly Patch[] =>
  bugs.flatMap(({ name, patches }) =>
    patches.map(patch => ({ ...patch, replace: patch.replace.replaceAll('BUG', `globalThis.isPlanted('${name}')`) })),
  )

const switches = globalThis as { isPlanted?: (name: string) => boolean }

/** Switches one bug on, or none. Returns the names of all bugs that would have made a difference since then. */
export function plant(planted: PlantedBug | undefined): ReadonlySet<string> {
  const reached = new Set<string>()
  switches.isPlanted = name => {
    reached.add(name)
    return name === planted?.name
  }
  return reached
}

/** Returns a condition for a patch. It holds in a build that `loadSimulated` has loaded with this switch. */
export const switchedOn = (name: string): string => `switches_.has('${name}')`

export const change = (file: string, find: string, replace: string): Patch => ({ file, find, replace })

const programs: readonly (readonly [folder: string, parties: RegExp])[] = [
  ['node/auditor/', /^auditor/],
  ['node/bank/', /^bank$/],
  ['node/till/sales', /^vendor-/],
  ['node/extensions/channels/seller/vendor', /^till/],
  ['node/party/ledger-client/', /^(auditor|bank)/],
  ['node/', /^v\d/],
  ['consensus/', /^v\d/],
]

export const bug = (name: string, summary: string, ...patches: readonly Patch[]): PlantedBug => ({
  name,
  summary,
  patches,
})

type Create = (name: string, summary: string, ...patches: readonly Patch[]) => PlantedBug

const needing =
  (fault: 'death' | 'loss', party?: RegExp): Create =>
  (name, summary, ...patches) => {
    const of = party ?? programs.find(([folder]) => patches[0]!.file.startsWith(folder))![1]
    return { ...bug(name, summary, ...patches), needs: { fault, of } }
  }

/** Creates a bug that shows only if a process of the patched program dies without warning. */
export const bugInDeath = needing('death')

/** A bug that shows only with an old store, or none. */
export const bugInLoss = needing('loss')

/** The same, where another party has the old store. */
export const bugInLossOf = (party: RegExp): Create => needing('loss', party)
