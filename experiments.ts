// The package `mupib/experiments`: experiments, checks and adversaries of your own. docs/researching/adversaries.md describes it.
export * from './consensus/adversaries/kit.ts'
export { type ExperimentOptions, type ExperimentResult, runExperiment } from './testnet/experiments/api.ts'
export type { ExperimentFile } from './testnet/experiments/file/manifest.ts'
export type { Check, HistoryEvent, Run } from './testnet/experiments/history.ts'
export type { ExperimentReport } from './testnet/experiments/report.ts'
