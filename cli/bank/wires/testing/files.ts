// A bank with a real account, and short ways to write its statements of January 2027, for tests.
import * as fs from 'node:fs'
import { camtOf, type TestEntry } from './statements.ts'
import { bankWithRealAccount } from './world.ts'

export async function withFiles() {
  const world = await bankWithRealAccount()
  const putBack = world.backUp()
  let count = 0
  const keep = (content: string | Buffer): string => {
    const file = world.file(`kept-${++count}`)
    fs.writeFileSync(file, content)
    return file
  }
  const text = (day: number, opening: number, entries: TestEntry[], more = {}) =>
    camtOf([{ id: `S${count}`, date: `2027-01-${day}`, opening, entries, ...more }])
  const decisions = world.file('decisions.json')
  return {
    ...world,
    putBack,
    keep,
    text,
    decisions,
    day: (...args: Parameters<typeof text>) => keep(text(...args)),
    to: (name: string, amount: number, more = {}) => ({ amount, text: world.reference(name), ...more }),
    reasons: async () => (await world.cli('unmatched')).map(({ amount, reason }) => `${amount} ${reason}`),
    acceptGap: (...files: string[]) => world.cli('import', ...files, '--accept-gap', '--decisions', decisions),
  }
}
