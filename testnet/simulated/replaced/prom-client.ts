// The package `@prometheus-io/client` of the simulated build: a simulated process has no heap and no event loop of its own to measure.
export * from '@prometheus-io/client'
export const collectDefaultMetrics = (): void => {}
