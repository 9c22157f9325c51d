// Figures 2 to 12 of the first paper, as settings and statements (section 7.2). Where the paper gives no value, this
// file chooses one: rates from 0.01 to 0.5, figure 10's ten costs, and the assumption under which figures 7 and 8 fall
// as users are added.

import type { Measure } from './measures.ts'
import type { Setting } from './setting.ts'
import type { Statement } from './statements.ts'

/** What a figure varies: a setting's number, or γ in the figure of the trust functions, which simulates nothing. */
export type Varied = 'doubleSpendRate' | 'initialBlockSize' | 'users' | 'withholdingBp' | 'earlyBp' | 'gamma'

export type Plotted = Measure | 'trust'

export interface FigureSeries {
  readonly name: string
  readonly label?: string
  /** Series of one panel share a picture; the others stand beside it. */
  readonly panel?: string
  /** Overrides the figure's measure. */
  readonly measure?: Measure
  readonly change: Partial<Setting>
}

/** The figure's number in the paper, or `early` for our own figure on checking early. */
export type FigureName = number | 'early'

export interface Figure {
  readonly figure: FigureName
  readonly title: string
  readonly measure: Plotted
  readonly vary: Varied
  readonly values: readonly number[]
  readonly base: Partial<Setting>
  readonly series: readonly FigureSeries[]
  readonly statements: readonly Statement[]
  /** The default number of seeds. It is lower if a run is slow, or already averages over many users. */
  readonly seeds: number
  /** Panels whose values span powers of ten. */
  readonly logarithmic?: readonly string[]
}

const rates = [0.01, 0.02, 0.05, 0.1, 0.15, 0.2, 0.3, 0.4, 0.5] as const
/** At q = 0 every model stays at W0, so the curves start there, but no statement compares that point. */
const ratesFromZero = [0, ...rates] as const
const firstRate = rates[0]
const costs = [1, 5, 10, 15, 20, 25] as const
const userCounts = [10, 30, 50, 70, 90] as const

const models: readonly FigureSeries[] = (['optimistic', 'neutral', 'pessimistic'] as const).map(model => ({
  name: model,
  change: { model },
}))

const costSeries: readonly FigureSeries[] = costs.map(cost => ({ name: `c = ${cost}`, change: { costs: [cost] } }))
const costNames = costSeries.map(({ name }) => name)

/** Each series once in every panel, under the panel's change. */
const inPanels = (
  series: readonly FigureSeries[],
  panels: readonly (readonly [string, Partial<Setting>])[],
): FigureSeries[] =>
  panels.flatMap(([panel, change]) =>
    series.map(one => ({
      name: `${one.name}, ${panel}`,
      label: one.name,
      panel,
      change: { ...one.change, ...change },
    })),
  )

const namesIn = (series: readonly FigureSeries[], panel: string): string[] =>
  series.filter(one => one.panel === panel).map(({ name }) => name)

const neighbours = [
  ['optimistic', 'neutral'],
  ['neutral', 'pessimistic'],
] as const

const order = (suffix = '', where = '', from?: number): Statement[] =>
  neighbours.map(([higher, lower]) => ({
    text: `the ${higher} model lies above the ${lower} one${where}`,
    kind: 'above',
    higher: `${higher}${suffix}`,
    lower: `${lower}${suffix}`,
    ...(from === undefined ? {} : { from }),
  }))

/** The paper's "decreases rapidly, moderately, slowly", tested as each model's drop from the first value to `to`. */
const speeds = (to: number, between: string, suffix = '', isProportional = false): Statement[] =>
  (
    [
      ['pessimistic', 'neutral'],
      ['neutral', 'optimistic'],
    ] as const
  ).map(([faster, slower]) => ({
    text: `the ${faster} model falls faster than the ${slower} one, ${between}`,
    kind: 'falls faster',
    faster: `${faster}${suffix}`,
    slower: `${slower}${suffix}`,
    to,
    isProportional,
  }))

const ownUsers = 'independent users, q = 0.2'
// This panel uses q = 0.01: with Table 2's q = 0.2, ninety users that share one W are blocked within the first slot.
const sharedUsers = 'one W for all, q = 0.01'
const usersPanels: readonly (readonly [string, Partial<Setting>])[] = [
  [ownUsers, { sharing: 'own', doubleSpendRate: 0.2 }],
  [sharedUsers, { sharing: 'shared', doubleSpendRate: 0.01 }],
]
const figure7Series = inPanels(
  [20, 40, 60, 80].map(initialBlockSize => ({ name: `W0 = ${initialBlockSize}`, change: { initialBlockSize } })),
  usersPanels,
)
const figure8Series = inPanels(models, usersPanels)

/** A change by less than this share between two numbers of users counts as no change. */
const usersMargin = 0.02

const usersStatements = (series: readonly FigureSeries[]): Statement[] => [
  {
    text: `the mean W falls with the number of users (${ownUsers})`,
    kind: 'falls',
    series: namesIn(series, ownUsers),
    margin: usersMargin,
  },
  {
    text: `beside the paper: the mean W changes by less than 10 % from 10 users to any other number (${ownUsers})`,
    kind: 'level',
    series: namesIn(series, ownUsers),
    share: 0.1,
  },
  {
    text: `the mean W falls with the number of users (${sharedUsers})`,
    kind: 'falls',
    series: namesIn(series, sharedUsers),
  },
]

const perTransaction = 'q of transactions'
const perToken = 'q of tokens'
const readings: readonly (readonly [string, Partial<Setting>])[] = [
  [perTransaction, { per: 'transaction' }],
  [perToken, { per: 'token' }],
]
const riskSeries = inPanels(models, readings)

const riskStatements = (direction: 'falls' | 'rises', along: string): Statement[] =>
  [perTransaction, perToken].flatMap((reading): Statement[] => [
    { text: `the risk is negative (${reading})`, kind: 'negative', series: namesIn(riskSeries, reading) },
    {
      text: `the size of the risk ${direction} with ${along} (${reading})`,
      kind: direction,
      isOfSize: true,
      series: namesIn(riskSeries, reading),
    },
    ...neighbours.map(
      ([higher, lower]): Statement => ({
        text: `the size of the risk is larger for the ${higher} model than for the ${lower} one (${reading})`,
        kind: 'above',
        isOfSize: true,
        higher: `${higher}, ${reading}`,
        lower: `${lower}, ${reading}`,
      }),
    ),
  ])

// The paper says only that the costs are "varied". We try two sets: the range of its figure 4, and one that continues
// figure 9's two costs.
const tenCosts = [1, 4, 6, 9, 12, 14, 17, 20, 22, 25] as const
const tenLargerCosts = [10, 15, 20, 25, 30, 35, 40, 45, 50, 55] as const
const costsSmall = 'costs 1 to 25'
const costsLarge = 'costs 10 to 55'
const figure10Series = inPanels(models, [
  [costsSmall, { costs: tenCosts }],
  [costsLarge, { costs: tenLargerCosts }],
])

const belowFigure = (figure: number, text: string, suffix: string): Statement => ({
  text,
  kind: 'below figure',
  figure,
  pairs: Object.fromEntries(models.map(({ name }) => [`${name}${suffix}`, name])),
  from: firstRate,
})

const fallsWithRate = (series?: readonly string[], where = ''): Statement => ({
  text: `the mean W falls with q${where}`,
  kind: 'falls',
  ...(series ? { series } : {}),
})

const fallsWithCost = costs.slice(1).map(
  (cost, at): Statement => ({
    text: `the mean W falls with the cost (${costs[at]} to ${cost} tokens)`,
    kind: 'above',
    higher: `c = ${costs[at]}`,
    lower: `c = ${cost}`,
  }),
)

const earlyLoss = 'loss'
const earlyExposure = 'exposure'
const earlyWaiting = 'waiting'
const earlyLoad = 'load on the ledger'
const earlyPanels: readonly (readonly [string, Measure])[] = [
  [earlyLoss, 'lossPerHundredPurchases'],
  [earlyExposure, 'largestExposure'],
  [earlyWaiting, 'waitedShare'],
  [earlyLoad, 'blocksPerHundredPurchases'],
]
const earlySeries: readonly FigureSeries[] = earlyPanels.flatMap(([panel, measure]) =>
  models.map(({ name, change }) => ({ name: `${name}, ${panel}`, label: name, panel, measure, change })),
)

/** Not in the paper: the auditor submits a queue when it reaches a share of W, without making any payment wait. */
export const earlyFigure: Figure = {
  figure: 'early',
  title: 'Checking a queue early, at a share of W',
  measure: 'lossPerHundredPurchases',
  vary: 'earlyBp',
  values: [1_000, 2_000, 3_000, 4_000, 5_000, 6_000, 7_000, 8_000, 9_000, 10_000],
  seeds: 60,
  base: { doubleSpendRate: 0.02 },
  series: earlySeries,
  statements: [
    {
      text: 'checking early loses more on tokens that are spent again now and then',
      kind: 'above last',
      series: namesIn(earlySeries, earlyLoss),
    },
    {
      text: 'the smaller the share, the less is delivered before it is checked',
      kind: 'rises',
      series: namesIn(earlySeries, earlyExposure),
    },
    {
      text: 'checking early lets fewer purchases wait',
      kind: 'below last',
      series: namesIn(earlySeries, earlyWaiting),
    },
    {
      text: 'the smaller the share, the more blocks go to the ledger',
      kind: 'falls',
      series: namesIn(earlySeries, earlyLoad),
    },
  ],
}

export const figures: readonly Figure[] = [
  {
    figure: 2,
    title: 'Trust against the invalid tokens',
    measure: 'trust',
    vary: 'gamma',
    values: Array.from({ length: 21 }, (_, at) => 5 * at),
    seeds: 0,
    base: {},
    series: models,
    statements: [],
  },
  {
    figure: 3,
    title: 'Mean tokens block size against q',
    measure: 'meanBlockSize',
    vary: 'doubleSpendRate',
    values: ratesFromZero,
    seeds: 200,
    base: {},
    series: models,
    statements: [
      fallsWithRate(),
      ...order('', '', firstRate),
      ...speeds(0.02, 'from q = 0 to 0.02'),
      ...speeds(0.5, 'from q = 0 to 0.5'),
    ],
  },
  {
    figure: 4,
    title: 'Mean tokens block size against q and the product cost',
    measure: 'meanBlockSize',
    vary: 'doubleSpendRate',
    values: rates,
    seeds: 60,
    base: { model: 'neutral' },
    series: costSeries,
    statements: [
      fallsWithRate(),
      ...fallsWithCost,
      { text: 'highest at the lowest cost and q', kind: 'highest', at: 'c = 1', x: 0.01, among: costNames },
      { text: 'lowest at the highest cost and q', kind: 'lowest', at: 'c = 25', x: 0.5, among: costNames },
    ],
  },
  {
    figure: 5,
    title: 'Mean tokens block size against W0',
    measure: 'meanBlockSize',
    vary: 'initialBlockSize',
    values: [20, 40, 60, 80, 100],
    seeds: 200,
    base: {},
    series: models,
    statements: [{ text: 'the mean W rises with W0', kind: 'rises' }, ...order()],
  },
  {
    figure: 6,
    title: 'Mean tokens block size against W0 and the product cost',
    measure: 'meanBlockSize',
    vary: 'initialBlockSize',
    values: [20, 40, 60, 80, 100],
    seeds: 100,
    base: { model: 'pessimistic' },
    series: costSeries,
    statements: [
      { text: 'the mean W rises with W0', kind: 'rises' },
      ...fallsWithCost,
      { text: 'highest at the highest W0 and the lowest cost', kind: 'highest', at: 'c = 1', x: 100, among: costNames },
    ],
  },
  {
    figure: 7,
    title: 'Mean tokens block size of all users against their number and W0',
    measure: 'meanBlockSize',
    vary: 'users',
    values: userCounts,
    seeds: 20,
    base: { model: 'pessimistic' },
    series: figure7Series,
    logarithmic: [sharedUsers],
    statements: [
      ...usersStatements(figure7Series),
      ...[ownUsers, sharedUsers].flatMap(panel =>
        [40, 60, 80].map(
          (w0): Statement => ({
            text: `the mean W rises with W0 (${w0 - 20} to ${w0}; ${panel})`,
            kind: 'above',
            higher: `W0 = ${w0}, ${panel}`,
            lower: `W0 = ${w0 - 20}, ${panel}`,
          }),
        ),
      ),
      {
        text: `highest at the fewest users and the highest W0 (${sharedUsers})`,
        kind: 'highest',
        at: `W0 = 80, ${sharedUsers}`,
        x: 10,
        among: namesIn(figure7Series, sharedUsers),
      },
    ],
  },
  {
    figure: 8,
    title: 'Mean tokens block size of all users against their number',
    measure: 'meanBlockSize',
    vary: 'users',
    values: userCounts,
    seeds: 20,
    base: {},
    series: figure8Series,
    logarithmic: [sharedUsers],
    statements: [
      ...usersStatements(figure8Series),
      ...order(`, ${ownUsers}`, ` (${ownUsers})`),
      ...order(`, ${sharedUsers}`, ` (${sharedUsers})`),
      ...speeds(90, `from 10 to 90 users (${sharedUsers})`, `, ${sharedUsers}`),
      ...speeds(90, `from 10 to 90 users, in proportion (${sharedUsers})`, `, ${sharedUsers}`, true),
    ],
  },
  {
    figure: 9,
    title: 'Mean tokens block size against q, two vendors',
    measure: 'meanBlockSize',
    vary: 'doubleSpendRate',
    values: ratesFromZero,
    seeds: 200,
    base: { costs: [10, 20] },
    series: models,
    statements: [
      fallsWithRate(),
      ...order('', '', firstRate),
      ...speeds(0.01, 'from q = 0 to 0.01'),
      belowFigure(3, 'lower than with one vendor (figure 3)', ''),
    ],
  },
  {
    figure: 10,
    title: 'Mean tokens block size against q, ten vendors',
    measure: 'meanBlockSize',
    vary: 'doubleSpendRate',
    values: ratesFromZero,
    seeds: 200,
    base: {},
    series: figure10Series,
    statements: [costsSmall, costsLarge].flatMap((panel): Statement[] => [
      fallsWithRate(namesIn(figure10Series, panel), ` (${panel})`),
      ...order(`, ${panel}`, ` (${panel})`, firstRate),
      belowFigure(3, `lower than with one vendor (figure 3; ${panel})`, `, ${panel}`),
      belowFigure(9, `lower than with two vendors (figure 9; ${panel})`, `, ${panel}`),
    ]),
  },
  {
    figure: 11,
    title: 'Mean risk of a block against q',
    measure: 'meanRisk',
    vary: 'doubleSpendRate',
    values: rates,
    seeds: 200,
    base: { initialBlockSize: 50 },
    series: riskSeries,
    statements: riskStatements('falls', 'q'),
  },
  {
    figure: 12,
    title: "Mean risk of a block against the auditor's withholding",
    measure: 'meanRisk',
    vary: 'withholdingBp',
    values: [500, 1000, 1500, 2000, 2500, 3000, 4000, 5000],
    seeds: 100,
    base: { initialBlockSize: 50 },
    series: riskSeries,
    statements: riskStatements('rises', 'ρ'),
  },
]
