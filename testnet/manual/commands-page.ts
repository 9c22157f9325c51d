// docs/reference/commands.md: every command, argument and option that the help shows, taken from the command tree.
import type { Argument, Option } from 'commander'
import type { Command } from '../../cli/terminal/program.ts'
import { exitCodes } from '../../node/platform/runtime/errors.ts'
import { code, escaped, page, table } from './markdown.ts'

const exitMeanings: Readonly<Record<keyof typeof exitCodes, string>> = {
  done: 'done',
  refused: 'refused or failed, or a check does not hold',
  usage: 'a wrong command line, config or input',
  unreachable: 'a party could not be reached in time',
  unknown: 'an experiment or a search could not decide',
  bug: 'a bug in mupib',
}

const fileRules = `- Text files may be UTF-8, or UTF-16 with a byte-order mark. Other encodings are refused.
- No output replaces an input of its command, a key, or a file that a network or a party lives on. The one exception is
  \`authority renew --out\`, for that member's certificate.
- In paths, links are followed and \`~/\` is expanded.
- In CSV output, text that begins with \`=\`, \`+\`, \`-\` or \`@\` gets a leading apostrophe, so that no spreadsheet runs it.`

/** Defaults that differ between machines, by flag. The page must be the same on all of them. */
const machineDefaults: Readonly<Record<string, string>> = { '--jobs': 'one for each core' }

const pathOf = (command: Command): string =>
  command.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name()

function visibleChildren(command: Command): Command[] {
  const visible = command.createHelp().visibleCommands(command)
  return command.commands.filter(child => visible.includes(child))
}

const descendants = (command: Command): Command[] =>
  visibleChildren(command).flatMap(child => [child, ...descendants(child)])

function operandText(operand: Argument): string {
  const name = operand.variadic ? `${operand.name()}...` : operand.name()
  return operand.required ? `<${name}>` : `[${name}]`
}

/** Returns a description with its choices and its default. */
function meaningOf(parameter: Argument | Option, shownDefault = parameter.defaultValueDescription): string {
  const { argChoices, defaultValue } = parameter
  // If the description states the default in words, those replace the bare value.
  const [, description = parameter.description, inWords] = /^(.*) \(default: (.*)\)$/.exec(parameter.description) ?? []
  const fallback = inWords ?? shownDefault ?? String(defaultValue ?? '')
  const notes = [
    'mandatory' in parameter && parameter.mandatory && fallback === '' ? 'required' : '',
    argChoices?.map(code).join(', ') ?? '',
    fallback === '' ? '' : `default: ${fallback}`,
  ].filter(note => note !== '')
  return escaped(notes.length === 0 ? description : `${description} (${notes.join('; ')})`.trim())
}

const visibleOptions = (command: Command): Option[] => command.options.filter(({ hidden }) => !hidden)

const optionLine = (option: Option): string =>
  `${code(option.flags)}: ${meaningOf(option, machineDefaults[option.long ?? ''])}`

/** Formats a command. If an option was last described with the same text, it is only named, under "as above". */
function commandItem(command: Command, described: Map<string, string>): string {
  const operands = command.registeredArguments
  const lines = operands
    .filter(operand => meaningOf(operand) !== '')
    .map(operand => `${code(operandText(operand))}: ${meaningOf(operand)}`)
  const repeated: string[] = []
  for (const option of visibleOptions(command)) {
    const line = optionLine(option)
    if (described.get(option.name()) === line) repeated.push(code(option.long ?? option.flags))
    else lines.push(line)
    described.set(option.name(), line)
  }
  if (repeated.length > 0) lines.push(`as above: ${repeated.join(', ')}`)
  const usage = [pathOf(command), ...operands.map(operandText)].join(' ')
  return [`- **${code(usage)}**: ${escaped(command.description())}`, ...lines].join('\n  - ')
}

/** Returns the commands under each heading of their help. A list without headings has the one heading ''. */
const byHeading = (commands: Command[]): [string, Command[]][] =>
  [...new Set(commands.map(command => command.helpGroup()))].map(heading => [
    heading.slice(0, -1),
    commands.filter(command => command.helpGroup() === heading),
  ])

function groupBlocks(group: Command): string[] {
  const described = new Map<string, string>()
  const listOf = (commands: Command[]): string =>
    commands
      .flatMap(command => [command, ...descendants(command)])
      .map(command => commandItem(command, described))
      .join('\n')
  const lists = byHeading(visibleChildren(group)).flatMap(([heading, commands]) =>
    heading === '' ? [listOf(commands)] : [`#### ${heading}`, listOf(commands)],
  )
  return [`### ${group.name()}`, ...(lists.length === 0 ? [listOf([group])] : lists)]
}

/** Returns the page for a program with all of its groups loaded. */
export function commandsPage(program: Command): string {
  const parts = byHeading(visibleChildren(program))
  const link = (group: Command): string => `[${group.name()}](#${group.name()})`
  const exits = Object.entries(exitMeanings).map(([name, meaning]) => [
    String(exitCodes[name as keyof typeof exitCodes]),
    meaning,
  ])
  return page("a command's help, or testnet/manual/commands-page.ts", [
    '# Commands',
    parts.map(([heading, groups]) => `- ${heading}: ${groups.map(link).join(' · ')}`).join('\n'),
    '`mupib help COMMAND` adds examples. These options come with `mupib` itself:',
    visibleOptions(program)
      .map(option => `- ${optionLine(option)}`)
      .join('\n'),
    table(['exit code', 'meaning'], exits),
    '## Files',
    fileRules,
    ...parts.flatMap(([heading, groups]) => [`## ${heading}`, ...groups.flatMap(groupBlocks)]),
  ])
}
