// Tests the statements that the first paper's section 7.2 makes about its figures. A statement is a set of comparisons,
// each a difference over seeds whose mean must be above 0. They are tested together at 95 % (Bonferroni), so many
// comparisons do not raise the chance of a false result.
import { estimate, meanOf } from './statistics.ts'

/** Values of one series: for each place on the x axis one value per seed, the seeds in the same order everywhere. */
export interface Samples {
  readonly name: string
  readonly values: readonly (readonly number[])[]
}

/** A statement about a figure. Series and places are named as the figure has them; without `series`, all of them. */
export type Statement = {
  readonly text: string
  /** If true, the statement compares absolute values. */
  readonly isOfSize?: boolean
} & (
  | { readonly kind: 'falls' | 'rises'; readonly series?: readonly string[]; readonly margin?: number }
  /** One series is above another at every x, or from `from` on. */
  | { readonly kind: 'above'; readonly higher: string; readonly lower: string; readonly from?: number }
  | { readonly kind: 'negative'; readonly series?: readonly string[] }
  /**
   * One series drops more than another between the first x and `to`. If `isProportional`, each drop is relative to the
   * series' first mean.
   */
  | {
      readonly kind: 'falls faster'
      readonly faster: string
      readonly slower: string
      readonly to: number
      readonly isProportional?: boolean
    }
  /** The series `at` has its extreme at `x`, compared with all other points of the series in `among`. */
  | { readonly kind: 'highest' | 'lowest'; readonly at: string; readonly x: number; readonly among: readonly string[] }
  /** Every point of a series is above, or below, its last point. */
  | { readonly kind: 'above last' | 'below last'; readonly series: readonly string[] }
  /** No point differs from the first point's mean by more than `share` of that mean. */
  | { readonly kind: 'level'; readonly series?: readonly string[]; readonly share: number }
  /** Each series is below its partner in another figure, at every x that both have, or from `from` on. */
  | {
      readonly kind: 'below figure'
      readonly figure: number
      readonly pairs: Readonly<Record<string, string>>
      readonly from?: number
    }
)

/** A figure's values, as statements need them. */
export interface FigureSamples {
  readonly xs: readonly number[]
  readonly series: readonly Samples[]
}

/** Differences over seeds whose mean has to lie above 0. */
interface Comparison {
  readonly where: string
  readonly differences: readonly number[]
  /** If the difference's interval lies wholly at or below this margin, the comparison fails. */
  readonly margin: number
}

export type StatementOutcome = 'holds' | 'does not hold' | 'not decided'

export interface JudgedStatement {
  readonly text: string
  /** True if the statement is shown to hold. False if it does not hold, or if these seeds do not decide it. */
  readonly holds: boolean
  readonly outcome: StatementOutcome
  readonly comparisons: number
  /** The comparison that speaks most against the statement, with the interval of its difference. */
  readonly weakest: { readonly where: string; readonly mean: number; readonly low: number; readonly high: number }
}

const familyError = 0.05

/** Judges a statement. `figureOf` returns the values of another figure. */
export function judge(
  statement: Statement,
  samples: FigureSamples,
  figureOf: (figure: number) => FigureSamples,
): JudgedStatement {
  const comparisons = comparisonsOf(statement, statement.isOfSize ? sizesOf(samples) : samples, figureOf)
  const confidence = 1 - familyError / comparisons.length
  const results = comparisons.map(({ where, differences, margin }) => {
    const { mean, low, high } = estimate(differences, confidence)
    const outcome: StatementOutcome = low > 0 ? 'holds' : high <= margin ? 'does not hold' : 'not decided'
    return { where, mean, low, high, outcome }
  })
  const worst = results.reduce((a, b) => (b.low < a.low ? b : a))
  const failed = results.find(({ outcome }) => outcome === 'does not hold')
  const outcome = failed ? 'does not hold' : worst.outcome
  const { where, mean, low, high } = failed ?? worst
  return {
    text: statement.text,
    holds: outcome === 'holds',
    outcome,
    comparisons: comparisons.length,
    weakest: { where, mean, low, high },
  }
}

const subtract = (a: readonly number[], b: readonly number[]): number[] => a.map((value, at) => value - b[at]!)
const negate = (values: readonly number[]): number[] => values.map(value => -value)

const sizesOf = ({ xs, series }: FigureSamples): FigureSamples => ({
  xs,
  series: series.map(({ name, values }) => ({ name, values: values.map(at => (meanOf(at) < 0 ? negate(at) : at)) })),
})

function seriesNamed({ series }: FigureSamples, names?: readonly string[]): Samples[] {
  const chosen = names === undefined ? [...series] : series.filter(({ name }) => names.includes(name))
  if (chosen.length === 0 || (names !== undefined && chosen.length !== names.length))
    throw new RangeError(`a statement names a series that its figure has not: ${names?.join(', ')}`)
  return chosen
}

const oneNamed = (samples: FigureSamples, name: string): Samples => seriesNamed(samples, [name])[0]!

function comparisonsOf(
  statement: Statement,
  samples: FigureSamples,
  figureOf: (figure: number) => FigureSamples,
): readonly Comparison[] {
  const { xs } = samples
  switch (statement.kind) {
    case 'falls':
    case 'rises':
      return seriesNamed(samples, statement.series).flatMap(({ name, values }) =>
        steps(name, xs, statement.kind === 'falls' ? values : values.map(negate), statement.margin ?? 0),
      )
    case 'above': {
      const higher = oneNamed(samples, statement.higher)
      const lower = oneNamed(samples, statement.lower)
      return xs.flatMap((x, at) => {
        if (x < (statement.from ?? x)) return []
        const differences = subtract(higher.values[at]!, lower.values[at]!)
        return [{ where: `${statement.higher} over ${statement.lower} at ${x}`, differences, margin: 0 }]
      })
    }
    case 'negative':
      return seriesNamed(samples, statement.series).flatMap(({ name, values }) =>
        xs.map((x, at) => ({ where: `${name} at ${x}`, differences: negate(values[at]!), margin: 0 })),
      )
    case 'falls faster':
      return [fallsFaster(statement, samples)]
    case 'highest':
    case 'lowest':
      return extremes(statement, samples)
    case 'above last':
    case 'below last':
      return seriesNamed(samples, statement.series).flatMap(({ name, values }) =>
        values.slice(0, -1).map((value, at) => {
          const difference = subtract(value, values.at(-1)!)
          const differences = statement.kind === 'above last' ? difference : negate(difference)
          return { where: `${name}, ${xs[at]} against ${xs.at(-1)}`, differences, margin: 0 }
        }),
      )
    case 'level':
      return seriesNamed(samples, statement.series).flatMap(({ name, values }) =>
        level(name, xs, values, statement.share),
      )
    case 'below figure':
      return belowFigure(statement, samples, figureOf(statement.figure))
  }
}

function steps(
  name: string,
  xs: readonly number[],
  values: readonly (readonly number[])[],
  marginShare: number,
): Comparison[] {
  return xs.slice(1).map((x, at) => ({
    where: `${name}, ${xs[at]} to ${x}`,
    differences: subtract(values[at]!, values[at + 1]!),
    margin: marginShare * Math.abs(meanOf(values[at]!)),
  }))
}

function fallsFaster(statement: Statement & { kind: 'falls faster' }, samples: FigureSamples): Comparison {
  const end = samples.xs.indexOf(statement.to)
  const loss = (name: string): number[] => {
    const { values } = oneNamed(samples, name)
    const unit = statement.isProportional === true ? Math.abs(meanOf(values[0]!)) : 1
    return subtract(values[0]!, values[end]!).map(lost => lost / unit)
  }
  const where = `${statement.faster} against ${statement.slower}, ${samples.xs[0]} to ${statement.to}`
  return { where, differences: subtract(loss(statement.faster), loss(statement.slower)), margin: 0 }
}

function extremes(statement: Statement & { kind: 'highest' | 'lowest' }, samples: FigureSamples): Comparison[] {
  const place = samples.xs.indexOf(statement.x)
  const extreme = oneNamed(samples, statement.at).values[place]!
  return seriesNamed(samples, statement.among).flatMap(({ name, values }) =>
    values.flatMap((value, at) => {
      if (name === statement.at && at === place) return []
      const difference = subtract(extreme, value)
      const differences = statement.kind === 'highest' ? difference : negate(difference)
      return [
        { where: `${statement.at} at ${statement.x} against ${name} at ${samples.xs[at]}`, differences, margin: 0 },
      ]
    }),
  )
}

/** Both "not much lower" and "not much higher" have to be shown. */
function level(
  name: string,
  xs: readonly number[],
  values: readonly (readonly number[])[],
  share: number,
): Comparison[] {
  const [first, ...others] = values
  const allowed = share * Math.abs(meanOf(first!))
  return others.flatMap((other, at) => {
    const difference = subtract(other, first!)
    const where = `${name}, ${xs[0]} to ${xs[at + 1]}`
    return [difference, negate(difference)].map(side => ({
      where,
      differences: side.map(value => allowed - value),
      margin: 0,
    }))
  })
}

function belowFigure(
  statement: Statement & { kind: 'below figure' },
  samples: FigureSamples,
  other: FigureSamples,
): Comparison[] {
  return Object.entries(statement.pairs).flatMap(([name, otherName]) => {
    const own = oneNamed(samples, name)
    const theirs = oneNamed(other, otherName)
    return samples.xs.flatMap((x, at) => {
      const there = other.xs.indexOf(x)
      if (there < 0 || x < (statement.from ?? x)) return []
      const differences = subtract(theirs.values[there]!, own.values[at]!)
      return [{ where: `${name} at ${x} against figure ${statement.figure}`, differences, margin: 0 }]
    })
  })
}
