// How a bug is planted: by changes of sources that do nothing until a run asks for this bug.
import type { Patch } from '../../simulated/build.ts'

export interface PlantedBug {
  readonly name: string
  /** One line: what is wrong. */
  readonly summary: string
  /**
   * `BUG` in them stands for a condition that is true while this bug is planted. It comes last in a condition: whatever
   * evaluates it is where the bug would make a difference.
   */
  readonly patches: readonly Patch[]
  /** It is tried only if one of these dies, or loses its store: a party of the program that has the bug. */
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

export const change = (file: string, find: string, replace: string): Patch => ({ file, find, replace })

const programs: readonly (readonly [folder: string, parties: RegExp])[] = [
  ['node/auditor/', /^auditor/],
  ['node/bank/', /^bank$/],
  ['node/till/sales', /^vendor-/],
  ['node/till/channels/vendor', /^till/],
  ['node/common/ledger-client/', /^(auditor|bank)/],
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

/** A bug that shows only if the process ends without warning: runs in which none of its program does need not be tried. */
export const bugInDeath = needing('death')

/** A bug that shows only with an old store, or none. */
export const bugInLoss = needing('loss')

/** The same, where another party has the old store. */
export const bugInLossOf = (party: RegExp): Create => needing('loss', party)
