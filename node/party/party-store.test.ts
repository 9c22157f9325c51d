import { existsSync } from 'node:fs'
import { expect, it } from 'vitest'
import { folderWith } from '../../cli/testing/folder.ts'
import { openPartyStore } from './party-store.ts'

it('opens no local store in place of one in PostgreSQL if it lacks the extension', async () => {
  const store = folderWith({})('store')
  const postgres = { url: 'postgres://bank@db.invalid/books', leaseMs: 4_000 }
  const opened = openPartyStore({ name: 'bank', network: 'ab'.repeat(32), store, postgres }, { extensions: [{}] })
  await expect(opened).rejects.toMatchObject({ code: 'bad_config', fields: { field: 'postgres' } })
  expect(existsSync(store)).toBe(false)
})
