// Bugs planted in the programs: random schedules of the whole system must find them, so that their checks are known to
// be able to fail. All are bundled together, and one is switched on at a time.
import { auditorBugs } from './bugs/auditor.ts'
import { bankBugs } from './bugs/bank.ts'
import type { PlantedBug } from './bugs/change.ts'
import { commonBugs } from './bugs/common.ts'
import { ledgerBugs } from './bugs/ledger.ts'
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
  ...commonBugs,
]

/** By name, a seed that has found the bug. After a change of the programs, it may take another timing of its schedule. */
export const knownSeeds: Readonly<Record<string, number>> = seeds

export const plantedBugNamed = (name: string): PlantedBug | undefined => plantedBugs.find(bug => bug.name === name)

/** Builds all bugs in and switches none on. */
export const noBug: PlantedBug = { name: 'none', summary: 'nothing is wrong', patches: [] }
