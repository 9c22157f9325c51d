// A worker process that runs simulated seeds. It ends with the process that started it.
import { type HuntOrder, hunt } from './hunt.ts'
import { type Order, runSeeds } from './seeds.ts'

// Schedules are full of errors that are expected. A single seed with --trace shows where one comes from.
Error.stackTraceLimit = 0

export default (order: Order | HuntOrder) => ('bugs' in order ? hunt(order) : runSeeds(order))

process.on('disconnect', () => process.exit(0))
// Ctrl-C reaches the whole process group. The parent ends this worker once it has collected the results.
process.on('SIGINT', () => {})
