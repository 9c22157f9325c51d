// The measures of a run that tables and charts compare, each with its names there.

/** `head` is for pages, `shortHead` for terminals. */
export const quantities = [
  {
    of: 'tokensPerSecond',
    head: 'tokens/s',
    shortHead: 'tokens/s',
    chart: { name: 'sweep-throughput', title: 'Throughput', label: 'throughput' },
    unit: 'tokens per second',
  },
  {
    of: 'latencyP50',
    head: 'latency p50 (ms)',
    shortHead: 'p50 ms',
    chart: { name: 'sweep-latency-p50', title: 'Latency, median of each run', label: 'latency p50' },
    unit: 'milliseconds',
  },
  {
    of: 'latencyP99',
    head: 'latency p99 (ms)',
    shortHead: 'p99 ms',
    chart: { name: 'sweep-latency-p99', title: 'Latency, 99th percentile of each run', label: 'latency p99' },
    unit: 'milliseconds',
  },
  {
    of: 'recoveryMs',
    head: 'recovery (ms)',
    shortHead: 'recovery ms',
    chart: { name: 'sweep-recovery', title: 'Next verdict after the faults', label: 'recovery' },
    unit: 'milliseconds',
  },
  {
    of: 'blockPeriodMs',
    head: 'block period (ms)',
    shortHead: 'block ms',
    chart: { name: 'sweep-block-period', title: 'Block period, mean of each run', label: 'block period' },
    unit: 'milliseconds',
  },
  {
    of: 'finalityMs',
    head: 'finality (ms)',
    shortHead: 'final ms',
    chart: { name: 'sweep-finality', title: 'Proposal to finality, median of each run', label: 'finality' },
    unit: 'milliseconds',
  },
  {
    of: 'verdictP50',
    head: 'verdict p50 (ms)',
    shortHead: 'verdict ms',
    chart: { name: 'sweep-verdict-p50', title: 'Latency of verdicts, median of each run', label: 'verdict p50' },
    unit: 'milliseconds',
  },
  {
    of: 'finalityMeanMs',
    head: 'finality, mean (ms)',
    shortHead: 'final mean',
    chart: { name: 'sweep-finality-mean', title: 'Proposal to finality, mean of each run', label: 'mean finality' },
    unit: 'milliseconds',
  },
  {
    of: 'verdictMeanMs',
    head: 'verdict, mean (ms)',
    shortHead: 'verdict mean',
    chart: { name: 'sweep-verdict-mean', title: 'Latency of verdicts, mean of each run', label: 'mean verdict' },
    unit: 'milliseconds',
  },
  {
    of: 'messagesPerBlock',
    head: 'messages/block',
    shortHead: 'msgs/block',
    chart: { name: 'sweep-messages', title: 'Messages between validators', label: 'messages' },
    unit: 'messages for each block',
  },
  {
    of: 'bytesPerBlock',
    head: 'bytes/block',
    shortHead: 'bytes/block',
    chart: { name: 'sweep-bytes', title: 'Bytes between validators', label: 'bytes' },
    unit: 'bytes for each block',
  },
] as const

/** The first paper's quantities, which share one chart. */
export const trustQuantities = [
  { of: 'loss', head: 'loss', title: "The auditor's loss", unit: 'minor units' },
  {
    of: 'meanWaitMs',
    head: 'wait (ms)',
    title: "The users' waiting time",
    unit: 'milliseconds for each purchase',
  },
  { of: 'meanBlockSize', head: 'mean W', title: 'Mean block size W', unit: 'tokens' },
  { of: 'waitedShare', head: 'share that waits', title: 'Purchases that wait', unit: 'share' },
  { of: 'deficit', head: 'deficit', title: "The auditor's deficit", unit: 'minor units' },
] as const

export const allQuantities = [...quantities, ...trustQuantities]

export type Quantity = (typeof allQuantities)[number]['of']

/** A value for each quantity; null where there is none. */
export type Quantities = Readonly<Record<Quantity, number | null>>
