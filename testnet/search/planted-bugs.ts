// Bugs planted in the programs: schedules of the whole system must find them, which shows that the checks can fail.
// One build contains all of them, and a run switches one on.
//
// A bug is a patch behind a switch (bugs/), with a written schedule or a seed in seeds.json. A search reports the rule
// `bug` if a process has noticed a contradiction itself, and I9 if a run never ends.
import { auditorBugs } from './bugs/auditor.ts'
import { bankBugs } from './bugs/bank.ts'
import type { PlantedBug } from './bugs/change.ts'
import { ledgerBugs } from './bugs/ledger.ts'
import { writtenSeeds } from './bugs/schedules.ts'
import seeds from './bugs/seeds.json' with { type: 'json' }
import { tillBugs } from './bugs/till.ts'
import { validatorBugs } from './bugs/validator.ts'
import { walletBugs } from './bugs/wallet.ts'

export const plantedBugs: readonly PlantedBug[] = [
  ...ledgerBugs,
  ...validatorBugs,
  ...auditorBugs,
  ...bankBugs,
  ...tillBugs,
  ...walletBugs,
]

/** By name, a seed that has found the bug. `mupib search system --bugs NAME --seeds 1-200` finds a new one for seeds.json. */
export const knownSeeds: Readonly<Record<string, number>> = { ...seeds, ...writtenSeeds }

export const plantedBugNamed = (name: string): PlantedBug | undefined => plantedBugs.find(bug => bug.name === name)

/** Builds all bugs in and switches none on. */
export const noBug: PlantedBug = { name: 'none', summary: 'nothing is wrong', patches: [] }
