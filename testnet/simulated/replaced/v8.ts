// node:v8 of the simulated build. A simulated process sets no flag of the real one, whose cached code V8 would then refuse.
export * from 'node:v8'

export function setFlagsFromString(): void {}
