// One schedule in many timings: the same faults and load, with other keys, jitter and delays of packets and disks. A
// change of the programs has much the same effect, so a single run says little about a race. See docs/design/simulator.md#a-seed-keeps-its-schedule-not-its-run.

const timingStep = 100_000_000

/** Returns the seed of the same schedule, so many timings further on. */
export const retimed = (seed: number, timings: number): number => seed + timings * timingStep

/** Returns how many timings a seed is after its schedule's first. */
export const timingOf = (seed: number): number => Math.floor(seed / timingStep)

/** Returns the part of a seed that draws faults and load. */
export const scheduleSeedOf = (seed: number): number => seed % timingStep
