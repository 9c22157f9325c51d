// node:path of the simulated build: relative paths start where the simulated process runs.
import real from 'node:path'
import { process } from './process.ts'

export const { basename, dirname, extname, isAbsolute, join, normalize, parse, sep } = real

export const resolve = (...parts: string[]): string => real.resolve(process.cwd(), ...parts)
export const relative = (from: string, to: string): string => real.relative(resolve(from), resolve(to))
