// What the simulated build of consensus alone offers.
export { drawChanges } from './changes.ts'
export { drawScenario } from './scenario.ts'
export { runSchedule } from './schedule.ts'
export { shrink } from './shrink.ts'
export { withGraph } from './sparse-graphs.ts'
export { twinsScenario } from './twins.ts'
