// `postgres import` and `postgres export`.
import { join } from 'node:path'
import type { StoreHome } from '../../node/extensions/postgres/follower.ts'
import { exportStore, importStore } from '../../node/extensions/postgres/ownership.ts'
import { openActorHome, readCertificateFile } from '../../node/party/party-home.ts'
import { exampleUrl, placeOf, postgresVariable } from '../../node/party/postgres-setting.ts'
import { besideFile, readConfig, readJson, statOf, writeAtomic } from '../../node/platform/runtime/files.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Output } from '../terminal/output.ts'

export interface Moved {
  readonly name: string
  /** The local folder. */
  readonly store: string
  /** Host, port and name, without the password. */
  readonly database: string
}

const configIn = (dir: string): string => join(dir, 'config.json')

/** Throws `bad_config` unless the folder is that of a bank or an auditor that names a database. */
function openStoreHome(dir: string): StoreHome {
  const [file, hint] = [configIn(dir), 'name the own folder of a bank or an auditor, such as --dir .mupib/bank']
  const config = readConfig(file, hint)
  const role = config.has('certificate') && readCertificateFile(besideFile(file, config.text('certificate'))).role
  if (role !== 'bank' && role !== 'auditor')
    throw new MupibError('bad_config', `${file} is not of a bank or an auditor`, { hint })
  const { name, network, store, postgres } = openActorHome(dir, role)
  if (postgres) return { name, network, store, postgres }
  throw new MupibError('bad_config', `${file} names no PostgreSQL`, {
    field: 'postgres',
    hint: `add "postgres": "${exampleUrl}" to it, or set ${postgresVariable}`,
  })
}

const moved = ({ name, store, postgres }: StoreHome): Moved => ({ name, store, database: placeOf(postgres) })

/** Throws like `importStore`. */
export async function moveIn(output: Output): Promise<Moved> {
  const home = openStoreHome(output.dir)
  output.progress(`copying ${home.store} to PostgreSQL at ${placeOf(home.postgres)}`)
  await importStore(home)
  return moved(home)
}

/** Throws like `exportStore`. */
export async function moveOut(output: Output): Promise<Moved> {
  const home = openStoreHome(output.dir)
  output.progress(`fetching what ${home.store} lacks from PostgreSQL at ${placeOf(home.postgres)}`)
  await exportStore(home)
  const file = configIn(output.dir)
  const { postgres, ...rest } = readJson(file, 'bad_config') as Record<string, unknown>
  if (postgres !== undefined) writeAtomic(file, `${JSON.stringify(rest, null, 2)}\n`, statOf(file)!.mode & 0o777)
  if (process.env[postgresVariable]) output.progress(`unset ${postgresVariable} before you start ${home.name}`)
  return moved(home)
}
