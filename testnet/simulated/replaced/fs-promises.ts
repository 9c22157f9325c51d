// node:fs/promises of the simulated build.
import { constants } from 'node:fs'
import * as fs from './fs.ts'

export { constants }

const promised =
  <Args extends unknown[], Result>(call: (...args: Args) => Result) =>
  async (...args: Args): Promise<Result> =>
    call(...args)

export const readdir = promised(fs.readdirSync)
export const stat = promised(fs.statSync)
export const readFile = promised(fs.readFileSync)
export const realpath = promised(fs.realpathSync)

export async function open(file: string) {
  const descriptor = fs.openSync(file)
  return {
    stat: async () => fs.fstatSync(descriptor),
    read: async (into: Buffer, offset: number, length: number, position: number) => ({
      bytesRead: fs.readSync(descriptor, into, offset, length, position),
    }),
    close: async () => fs.closeSync(descriptor),
  }
}
