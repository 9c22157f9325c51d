// The package `mupib/experiments`: experiments, checks, adversaries, trust functions and cheats of your own. docs/research describes it.
export type { TrustFunction } from './cli/own-code/load.ts'
export * from './consensus/adversaries/kit.ts'
export { type ExperimentOptions, type ExperimentResult, runExperiment } from './testnet/experiments/api.ts'
export type { ExperimentFile } from './testnet/experiments/file/manifest.ts'
export type { Check, HistoryEvent, Run } from './testnet/experiments/history.ts'
export type { ExperimentReport } from './testnet/experiments/report.ts'
export type { Cheat, CheatBehaviour, CheatView } from './testnet/paper/cheat.ts'
