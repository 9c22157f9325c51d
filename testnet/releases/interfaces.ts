// Everything that a user's program can rely on, one line for each, taken from the code as it runs.
import * as fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import * as z from 'zod'
import { createProgram } from '../../cli/main.ts'
import type { Command } from '../../cli/terminal/program.ts'
import { errorCodes } from '../../proto/errors.ts'
import { manifestSchema } from '../experiments/file/manifest.ts'
import type { Answer } from './command-line.ts'
import { configKeys } from './config-keys.ts'
import type { Visit } from './visit.ts'

const packageFile = new URL('../../package.json', import.meta.url)

export const listFile: string = fileURLToPath(new URL('interfaces.txt', import.meta.url))

const namesOf = (command: Command): string[] => [command.name(), ...command.aliases()]

/** Lists a command with its arguments, flags, their choices and its subcommands, whether help shows them or not. */
export function commandEntries(command: Command, above = ''): string[] {
  const choicesOf = (what: string, { argChoices = [] }: { readonly argChoices?: readonly string[] }): string[] => [
    what,
    ...argChoices.map(choice => `${what}=${choice}`),
  ]
  const operands = command.registeredArguments.flatMap((operand, index) => choicesOf(`<${index + 1}>`, operand))
  const flags = command.options.flatMap(option =>
    [option.short, option.long].flatMap(flag => (flag === undefined ? [] : choicesOf(flag, option))),
  )
  return namesOf(command).flatMap(name => [
    `command ${above}${name}`,
    ...[...operands, ...flags].map(part => `command ${above}${name} ${part}`),
    ...command.commands.flatMap(inner => commandEntries(inner, `${above}${name} `)),
  ])
}

/** Returns the code file of an entry of `exports`, if it names exactly one. */
function moduleOf(target: unknown): string | undefined {
  if (typeof target === 'string') return /^[^*]+\.[jt]s$/.test(target) ? target : undefined
  const conditions = target as { readonly import?: unknown; readonly default?: unknown } | null | undefined
  return conditions ? moduleOf(conditions.import ?? conditions.default) : undefined
}

/** Returns the names that a file of declarations exports, in the forms that the compiler writes. */
function declaredNames(file: URL): string[] {
  const text = fs.readFileSync(file, 'utf8')
  const matches = (pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, found]) => found!)
  return [
    ...matches(/^export (?:declare )?(?:interface|type|class|function|const) (\w+)/gm),
    ...matches(/^export (?:type )?\{([^}]*)\}/gm).flatMap(list => list.match(/\w+(?=\s*(,|$))/g) ?? []),
    ...matches(/^export (?:type )?\* from '(.+)\.js'/gm).flatMap(from => declaredNames(new URL(`${from}.d.ts`, file))),
  ]
}

/** Lists the scripts, programs and exports of a package, and the values and types that each exported module offers. */
export async function packageEntries(file: URL): Promise<string[]> {
  const { scripts = {}, bin = {}, exports = {} } = JSON.parse(fs.readFileSync(file, 'utf8'))
  const hasSubpaths = Object.keys(exports).every(key => key.startsWith('.')) && typeof exports === 'object'
  const entries = [
    ...Object.keys(scripts).map(name => `script ${name}`),
    ...Object.keys(bin).map(name => `bin ${name}`),
  ]
  for (const [subpath, target] of Object.entries(hasSubpaths ? exports : { '.': exports })) {
    if (target === null) continue
    const module = moduleOf(target)
    const names = module === undefined ? [] : Object.keys(await import(new URL(module, file).href))
    entries.push(`export ${subpath}`, ...names.map(name => `export ${subpath} ${name}`))
    const { types } = target as { readonly types?: string }
    if (types) entries.push(...declaredNames(new URL(types, file)).map(name => `declared ${subpath} ${name}`))
  }
  return entries
}

/** Lists the keys that a JSON schema accepts, and the words that it accepts as their values. */
function schemaKeys(schema: z.core.JSONSchema._JSONSchema | undefined, at: string): string[] {
  if (typeof schema !== 'object') return []
  const { properties = {}, propertyNames, additionalProperties, items = [], prefixItems = [] } = schema
  const below = (name: unknown): string => (at === '' ? String(name) : `${at}.${name}`)
  const words = schema.enum ?? (schema.const === undefined ? [] : [schema.const])
  const mapKeys = (typeof propertyNames === 'object' && propertyNames.enum) || []
  return [
    ...words.map(word => `${at}=${word}`),
    ...mapKeys.map(below),
    ...Object.entries(properties).flatMap(([name, inner]) => [below(name), ...schemaKeys(inner, below(name))]),
    ...schemaKeys(additionalProperties, below('*')),
    ...[items, prefixItems].flat().flatMap(inner => schemaKeys(inner, `${at}[]`)),
    ...[schema.anyOf, schema.oneOf, schema.allOf].flatMap(list => list ?? []).flatMap(inner => schemaKeys(inner, at)),
  ]
}

/** Lists the paths of all fields in a value. A digest or a key in the place of a field's name becomes `*`. */
function fieldsOf(value: unknown, at: string): string[] {
  if (Array.isArray(value)) return value.flatMap(item => fieldsOf(item, `${at}[]`))
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inner]) => {
    const field = `${at}.${/^[0-9a-f]{64}$/.test(name) ? '*' : name}`
    return [field, ...fieldsOf(inner, field)]
  })
}

/** Returns the words at the start of a command line that name a command. */
function commandIn(command: Command, [word = '', ...rest]: readonly string[]): string[] {
  const inner = command.commands.find(candidate => namesOf(candidate).includes(word))
  return inner ? [word, ...commandIn(inner, rest)] : []
}

function answerEntries(program: Command, { command, output }: Answer): string[] {
  const name = commandIn(program, command.split(' ')).join(' ')
  const shipped = name === 'experiment list' ? (output as readonly { readonly name: string }[]) : []
  return [
    ...fieldsOf(output, '').map(field => `json ${name} ${field}`),
    ...shipped.map(experiment => `experiment-name ${experiment.name}`),
  ]
}

/** Returns all interfaces of today's code, given its visits to the stored networks. */
export async function offeredInterfaces(visits: readonly Visit[]): Promise<Set<string>> {
  const program = await createProgram('all')
  const experimentFile = z.toJSONSchema(manifestSchema, { io: 'input', unrepresentable: 'any' })
  return new Set([
    ...commandEntries(program),
    ...errorCodes.map(code => `error ${code}`),
    ...(await packageEntries(packageFile)),
    ...schemaKeys(experimentFile, '').map(key => `experiment-key ${key}`),
    ...configKeys().map(key => `config ${key}`),
    ...visits.flatMap(({ routes, found, later }) => [
      ...routes.map(route => `route ${route}`),
      ...[...found, ...later].flatMap(answer => answerEntries(program, answer)),
    ]),
  ])
}

const heading = '# What programs can rely on. No line is ever removed; "npm run release:interfaces" adds new ones.'

const listedIn = (file: string): string[] =>
  fs
    .readFileSync(file, 'utf8')
    .split(/\r?\n/)
    .filter(line => line !== '' && !line.startsWith('#'))

/** Returns the entries of a list that are not offered any more. */
export const missingFrom = (file: string, offered: ReadonlySet<string>): string[] =>
  listedIn(file).filter(entry => !offered.has(entry))

/** Adds what is offered to a list, which keeps all that it has. Returns the new entries. */
export function addTo(file: string, offered: ReadonlySet<string>): string[] {
  const listed = new Set(listedIn(file))
  const added = [...offered].filter(entry => !listed.has(entry)).sort()
  fs.writeFileSync(file, `${[heading, ...[...listed, ...added].sort()].join('\n')}\n`)
  return added
}
