// Faults in which parties switch to another bank or auditor while they have open business with the old one, and later
// switch back.

import * as path from 'node:path'
import { editConfig } from '../../../network/folders.ts'
import type { Begin, FaultContext } from './fault.ts'

type Role = 'bank' | 'auditor'

/** Edits a party's config to name the next bank or auditor (1), or the previous one (-1). */
function nameAnother(
  { supervisor: { files, removed } }: FaultContext,
  folder: string,
  role: Role,
  places: 1 | -1,
): void {
  const names = files.names[`${role}s`].filter(name => role === 'auditor' || !removed.has(name))
  editConfig<Record<Role, string>>(path.join(folder, 'config.json'), config => ({
    [role]: names.at((names.indexOf(config[role]) + places) % names.length),
  }))
}

async function change(context: FaultContext, party: string, role: Role): ReturnType<Begin<'changeBank'>> {
  const { supervisor, purchases } = context
  const users = purchases.honest
  const move = async (places: 1 | -1): Promise<void> => {
    const rewrite = (folder: string): void => nameAnother(context, folder, role, places)
    if (party === 'users') await Promise.all(users.map(user => user.restart(rewrite)))
    else await supervisor.restart(party, () => rewrite(supervisor.actor(party).folder))
  }
  await move(1)
  const nodes = party === 'users' ? users.map(({ name }) => name) : [party]
  return { nodes, text: `another ${role} for ${party}`, end: () => move(-1) }
}

export const changeBank: Begin<'changeBank'> = (context, { party }) => change(context, party, 'bank')

export const changeAuditor: Begin<'changeAuditor'> = context => change(context, 'users', 'auditor')
