// Completes the commands that hints and results advise, so that they can be pasted. Their authors, some of them in other
// processes, do not know how the reader has chosen a folder and a wallet.
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'

/** What was typed: the first word after `mupib`, and those two options if they were given. */
export interface Typed {
  readonly group: string
  readonly dir?: string | undefined
  readonly user?: string | undefined
}

/** Returns an argument as a shell takes it back. */
export const quoted = (argument: string): string =>
  /^[\w./=,:@%+-]+$/.test(argument) ? argument : `'${argument.replaceAll("'", "'\\''")}'`

/** A command that needs a folder, its group, and what may be its arguments. */
const advised =
  /mupib (user|channel|vendor|bank|auditor|authority|evidence|testnet) (?!generate)(?:frozen )?\w[\w-]*(?=([^";,\n]{0,200}))/g

const partyOf = (group: string): string => (group === 'channel' ? 'user' : group)

/** What a group's commands need in a network's folder, where that is not a folder of the group's name. */
const neededBy: Readonly<Record<string, string>> = {
  user: 'users',
  vendor: 'vendors',
  evidence: 'validators',
  testnet: 'network.json',
}

/** Returns whether a folder is a network's, and has this party but no second such one: commands would take the first. */
function leadsTo(dir: string, party: string): boolean {
  const has = (name: string): boolean => existsSync(join(dir, name))
  return has('genesis.json') && !has('key.json') && has(neededBy[party] ?? party) && !has(`${party}-2`)
}

/** Adds --user and --dir where they are right. A party's own folder is of no use to the commands of another. */
export function completeAdvice(text: string, { group, dir, user }: Typed): string {
  return text.replace(advised, (command: string, advisedGroup: string, rest: string) => {
    const party = partyOf(advisedGroup)
    const needsUser = user && party === 'user' && !command.endsWith(' create') && !rest.includes(' --user')
    const needsDir = dir && !rest.includes(' --dir') && (party === partyOf(group) || leadsTo(dir, party))
    // in full, because the hints of a service are read in other working directories
    return command + (needsUser ? ` --user ${quoted(user)}` : '') + (needsDir ? ` --dir ${quoted(resolve(dir))}` : '')
  })
}
