// One schedule in many timings: the same faults and load, with other keys, jitter and delays of packets and disks. A
// change of the programs has much the same effect, so a single run says little about a race.
//
// Within one version of mupib, a seed always gives the same run. In another version it gives the same schedule, that
// is, the same faults and load, but the run differs. To make up for that, a search (docs/research/search.md) can run
// one schedule in many timings, with other keys and delays.
//
// Why: Nearly every change of the code makes something happen a little later. Times are part of payments and blocks, so
// all digests differ from there on, however delays are drawn.
//
// Cost: A seed that passes after a fix proves little. Run `mupib search system --seeds SEED --timings 20 --keep-going`
// before and after, and write a test for the cause. A change to how schedules or loads are drawn needs new seeds.

const timingStep = 100_000_000

/** Returns the seed of the same schedule, so many timings further on. */
export const retimed = (seed: number, timings: number): number => seed + timings * timingStep

/** Returns how many timings a seed is after its schedule's first. */
export const timingOf = (seed: number): number => Math.floor(seed / timingStep)

/** Returns the part of a seed that draws faults and load. */
export const scheduleSeedOf = (seed: number): number => seed % timingStep
