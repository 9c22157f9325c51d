// Turns a stopped network of release 4c72fac into a new one. The signed bytes differ, so the old ledger cannot go on:
// keys, members and money move to a new genesis, and the history is kept as files. The old folder is only read.
import { mkdirSync, realpathSync, rmSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import { statOf } from '../../node/platform/runtime/files.ts'
import { makeWhole } from '../../node/platform/runtime/own-folders.ts'
import { MupibError } from '../../proto/errors.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { checkFree, followLinks } from '../terminal/output-paths.ts'
import { balanceSheet, escrowCredits, oldTotals, type Totals, tokenCredits, writeBooks } from './books.ts'
import { newGenesis, writeFolders } from './folders.ts'
import { History, historyFolder } from './history.ts'
import { leadsOutside, listFiles, type OldFolder, openOldFolder } from './old/folder.ts'
import type { Reading } from './old/store.ts'
import { Survey } from './survey.ts'
import { checkFinished } from './unfinished.ts'

export interface Migrated {
  readonly dir: string
  readonly history: string
  readonly banks: readonly { readonly name: string; readonly before: Totals; readonly after: Totals }[]
  /** How many certificates stay revoked. */
  readonly revoked: number
  readonly ended: readonly string[]
  /** Users whom the old ledger had charged for invalid tokens. */
  readonly charged: readonly { readonly name: string | undefined; readonly key: string; readonly gamma: number }[]
  readonly warnings: readonly string[]
}

/** Throws `already_running`, `refused`, `store_missing`, `store_behind`, `store_corrupt`, `usage`, `bad_input`, `bad_config`, `stopped`. */
export async function migrate(
  from: string,
  to: string,
  progress: (line: string) => void,
  signal: AbortSignal,
): Promise<Migrated> {
  const old = openOldFolder(from)
  const dir = resolve(followLinks(to))
  checkFree(dir)
  checkApart(old, dir)
  checkStopped(old)
  return makeWhole(dir, async draft => {
    const reading = { old, scratch: join(draft, '.scratch'), signal }
    mkdirSync(reading.scratch)
    const migrated = await fill(reading, draft, progress)
    rmSync(reading.scratch, { recursive: true })
    // a command of the old release that runs by itself leaves no run.json
    if (String(listFiles(old.dir)) !== String([...old.files]))
      throw new MupibError('already_running', `files in ${old.dir} have changed meanwhile`, {
        hint: 'stop what uses them, and repeat',
      })
    signal.throwIfAborted()
    return { dir, history: join(dir, historyFolder), ...migrated }
  })
}

async function fill(
  reading: Reading,
  draft: string,
  progress: (line: string) => void,
): Promise<Omit<Migrated, 'dir' | 'history'>> {
  const { old } = reading
  const history = new History(draft)
  const survey = await Survey.of(reading, history, progress)
  progress('reading auditors, tills and wallets')
  await checkFinished(reading, survey, history)

  progress('writing the new network')
  const time = Date.now()
  const genesis = newGenesis(old, survey, time)
  writeFolders(old, survey, genesis, draft)
  const banks: Migrated['banks'][number][] = []
  for (const bank of survey.banks) {
    const { name, paths } = bank.party
    const credits = { tokens: tokenCredits(bank, time, survey.warnings), escrow: escrowCredits(bank, survey) }
    const after = await writeBooks(bank, credits, join(draft, paths.store), { network: genesisHash(genesis), time })
    banks.push({ name, before: oldTotals(bank), after })
    for (const { key, name: holder, role } of bank.accounts)
      history.add('accounts', { bank: name, name: holder, role, key, ...balanceSheet(bank, credits, key) })
  }
  const charged = writeTrust(old, survey, history)
  history.flush()

  const ended = [...survey.members.values()].filter(({ hasEnded }) => hasEnded).map(({ name }) => name)
  if (ended.length + survey.revocations.size > 0) {
    progress('putting revocations and ended memberships on the new ledger')
    await (await import('./dismissals.ts')).repeatDismissals(reading, survey, draft)
  }
  const names = charged.map(({ name, key, gamma }) => `${name ?? key} (γ = ${gamma})`).join(', ')
  const trust = `trust starts anew for every user; the old ledger had charged ${names || 'nobody'}`
  return {
    banks,
    revoked: survey.revocations.size,
    ended,
    charged,
    warnings: [trust, ...survey.warnings, ...absentValidators(old)],
  }
}

function writeTrust(old: OldFolder, survey: Survey, history: History): Migrated['charged'] {
  const names = new Map([
    ...old.parties.map(({ publicKey, name }) => [publicKey, name] as const),
    ...survey.banks.flatMap(({ accounts }) => accounts.map(({ key, name }) => [key, name] as const)),
  ])
  const users = [...survey.trust].map(([key, trust]) => ({ name: names.get(key), key, ...trust }))
  for (const user of users) history.add('trust', user)
  return users.filter(({ gamma }) => gamma > 0).map(({ name, key, gamma }) => ({ name, key, gamma }))
}

/** Returns warnings about validators that cannot start in the new network. */
const absentValidators = ({ genesis, parties }: OldFolder): string[] =>
  genesis.validators
    .filter(({ name }) => !parties.some(party => party.role === 'validator' && party.name === name))
    .map(({ name }) => `the validator ${name} had no folder here: give it the new genesis.json and an empty store`)

function checkApart(old: OldFolder, dir: string): void {
  let nearest = dir
  while (!statOf(nearest)) nearest = dirname(nearest)
  if (!leadsOutside(relative(realpathSync(old.dir), realpathSync(nearest))))
    throw new MupibError('usage', `${dir} is inside ${old.dir}, which must stay as it is`, {
      hint: 'name a folder beside it',
    })
}

/** The old release removes run.json when it stops. The process id in it proves nothing: it may be of another host. */
function checkStopped({ dir, files, parties }: OldFolder): void {
  for (const { name, paths } of parties)
    if (files.has(paths.runFile!))
      throw new MupibError('already_running', `${name} is running, here or on another host, or has crashed`, {
        hint: `stop it with the old release, and copy its folder again if it is a copy; if you are sure that it has not run since this folder was written, remove ${join(dir, paths.runFile!)}`,
      })
}
