// Figures from settings to files: the same bytes from the same seeds, statements that can fail, pictures that stand
// alone.
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { drawChart } from '../shared/chart.ts'
import { runProgram } from '../shared/run-program.ts'
import { figureCsv, figureNamed, runFigures } from './figure.ts'
import { earlyFigure, figures } from './figures.ts'
import { chartOf } from './picture.ts'

describe('runFigures', () => {
  test('the same seeds give the same CSV and picture, more seeds another', async () => {
    const figure = figureNamed(3)
    const [first] = await runFigures([figure], { seeds: 3, slots: 60 })
    const [again] = await runFigures([figure], { seeds: 3, slots: 60 })
    const [more] = await runFigures([figure], { seeds: 4, slots: 60 })
    expect(figureCsv(again!)).toBe(figureCsv(first!))
    expect(drawChart(chartOf(again!))).toBe(drawChart(chartOf(first!)))
    expect(figureCsv(more!)).not.toBe(figureCsv(first!))
  })

  test('a statement that is turned round does not hold', async () => {
    const figure = figureNamed(3)
    const statements = [
      { text: 'planted', kind: 'above', higher: 'pessimistic', lower: 'optimistic', from: 0.1 },
      { text: 'true', kind: 'above', higher: 'optimistic', lower: 'pessimistic', from: 0.1 },
    ] as const
    const [report] = await runFigures([{ ...figure, statements }], { seeds: 8, slots: 300 })
    expect(report!.claims.map(({ holds, outcome }) => [holds, outcome])).toEqual([
      [false, 'does not hold'],
      [true, 'holds'],
    ])
  })

  test('every figure runs, names its series rightly in its statements, and is a small picture of its own', async () => {
    const reports = await runFigures([...figures, earlyFigure], { seeds: 2, slots: 12 })
    expect(reports.map(({ figure }) => figure)).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 'early'])
    for (const report of reports) {
      const svg = drawChart(chartOf(report))
      expect(svg).toMatch(/^<svg xmlns="http:\/\/www\.w3\.org\/2000\/svg"/)
      expect(svg).not.toMatch(/NaN|undefined/)
      expect(svg.length).toBeLessThan(60_000)
      expect(svg).not.toMatch(/<text[^>]*>[^<]*(Figure|seeds)/)
      expect(figureCsv(report).split('\n')[0]).toMatch(/^[a-z0-9_,]+$/)
      if (report.figure !== 2) expect(report.claims.length).toBeGreaterThan(2)
    }
  })

  test("figure 2 has the paper's equations 3 to 5", async () => {
    const [report] = await runFigures([figureNamed(2)], { slots: 1 })
    const delta = Math.log(101) / 100
    const equations = {
      neutral: (beta: number) => (101 - beta) / 102,
      optimistic: (beta: number) => 1 - (101 / 102) * Math.exp(-delta * (100 - beta)),
      pessimistic: (beta: number) => Math.exp(delta * (100 - beta)) / 102,
    }
    for (const [model, trustAt] of Object.entries(equations)) {
      const { points } = report!.series.find(({ name }) => name === model)!
      expect(points.at(-1)!.x).toBe(100)
      for (const { x, mean } of points) expect(mean).toBeCloseTo(trustAt(x), 5)
    }
  })
})

test('the documentation shows every figure', () => {
  const page = readFileSync(new URL('../../docs/research/papers.md', import.meta.url), 'utf8')
  for (const { figure } of [...figures, earlyFigure])
    expect(page).toContain(figure === 'early' ? '/early.svg' : `/figure-${figure}.svg`)
})

test('the command prints every statement of every figure', async () => {
  const printed = await Promise.all(
    ['all', 'early'].map(which =>
      runProgram(['simulate', 'figure', which, '--seeds', '2', '--slots', '3', '--no-json']),
    ),
  )
  const text = printed.map(({ output }) => output).join('\n')
  const statements = [...figures, earlyFigure].flatMap(({ statements }) => statements)
  expect(statements.filter(statement => !text.includes(statement.text))).toEqual([])
})
