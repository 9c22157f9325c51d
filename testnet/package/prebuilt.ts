// The bundles that a checkout builds when it needs them, and that the package brings ready in dist/prebuilt/.
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { BuildOptions } from 'esbuild'
import { alias, prebuiltFile, root } from '../../cli/built.js'
import { pageBuild } from '../../cli/console/bundle.ts'
import { walletBuild, walletEntry } from '../../cli/wallet/page-files.ts'
import { patchesOf } from '../search/bugs/change.ts'
import { consensusBugs } from '../search/consensus/bugs.ts'
import { plantedBugs } from '../search/planted-bugs.ts'
import { shortDays } from '../search/spent-budgets.ts'
import { tightLimits } from '../search/tight-limits.ts'
import { buildSimulated, prebuiltSimulation, simulatedBuild } from '../simulated/build.ts'

const consolePages = ['cli/console/page/main.tsx', 'testnet/console/page/main.tsx'].map(page => join(root, page))

/** The entries of simulated builds, each with all patches that a search may ask for. */
const simulations = {
  'testnet/simulated/experiment.ts': [...patchesOf(plantedBugs), ...shortDays, ...tightLimits],
  'testnet/search/consensus/index.ts': patchesOf(consensusBugs),
}

/** Returns esbuild's options for each bundle. `libraries`: what our sources import, and npm does not install with the package. */
export const prebuilds = (libraries: readonly string[]): BuildOptions[] => [
  ...consolePages.map(page => ({ ...pageBuild(page), outfile: prebuiltFile(page, 'js') })),
  { ...walletBuild, outfile: prebuiltFile(walletEntry, 'js') },
  ...Object.entries(simulations).map(([entry, patches]) => ({
    ...simulatedBuild(entry, patches),
    outfile: prebuiltSimulation(entry, patches),
  })),
  // A user's adversary may import any of our sources, and is bundled on the user's machine with their libraries.
  ...libraries.map(library => ({
    entryPoints: [library],
    outfile: prebuiltFile(library, 'cjs'),
    bundle: true,
    minify: true,
    keepNames: true,
    platform: 'node' as const,
    alias,
    external: ['pg-native'],
  })),
]

/** Copies the checkout's own simulations without patches into the package, so that its first experiment finds them built. */
export async function copySimulations(): Promise<void> {
  for (const entry of Object.keys(simulations))
    await copyFile(new URL(await buildSimulated(entry)), prebuiltSimulation(entry, []))
}
