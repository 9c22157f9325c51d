// What `mupib/experiments` offers to the authors of adversaries. An adversary's bundle gets this file under that name.
export type { Machine } from '../machine.ts'
export type { Effect, Input, Message } from '../types.ts'
export { withDelays } from './delays.ts'
export { adversaries } from './index.ts'
export { type Adversary, type Wrap, type WrapContext, withEffects, withInputs } from './wrap.ts'
