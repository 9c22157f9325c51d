// The steps that several parts of a stored network's history use.
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { genesisHash } from '../../proto/genesis.ts'
import { paymentReference } from '../../proto/joining/payment-reference.ts'
import type { CommandLine } from './command-line.ts'

/** As long as the root certificate of a new network lasts, and the longest life that a bank can give its tokens. */
export const lifeDays = 3_650
export const longLife = { payByMs: lifeDays * 86_400_000 }

export function write({ folder }: CommandLine, file: string, value: unknown): void {
  fs.writeFileSync(path.join(folder, file), typeof value === 'string' ? value : `${JSON.stringify(value, null, 2)}\n`)
}

export const read = ({ folder }: CommandLine, file: string): Record<string, unknown> =>
  JSON.parse(fs.readFileSync(path.join(folder, file), 'utf8'))

export function configure(mupib: CommandLine, party: string, settings: object): void {
  const config = `.mupib/${party}/config.json`
  write(mupib, config, { ...read(mupib, config), ...settings })
}

/** Issues a long-lived certificate for the key of a vendor or a user, and returns its file. */
async function reissue(mupib: CommandLine, role: 'vendor' | 'user', name: string): Promise<string> {
  const { publicKey } = read(mupib, `.mupib/${role}s/${name}/key.json`)
  const out = `issued/${name}`
  await mupib.run(`authority issue ${name} --role ${role} --public-key ${publicKey} --days ${lifeDays} --out ${out}`)
  return `${out}/certificate.pem`
}

/** Gives a vendor whose till is stopped a long-lived certificate. */
export async function renewVendor(mupib: CommandLine, name: string): Promise<void> {
  const certificate = path.join(mupib.folder, await reissue(mupib, 'vendor', name))
  fs.copyFileSync(certificate, path.join(mupib.folder, `.mupib/vendors/${name}/certificate.pem`))
}

export async function addUser(mupib: CommandLine, name: string, deposit: number, tokens: number): Promise<void> {
  await mupib.run(`user create ${name}`)
  await mupib.run(`user renew ${await reissue(mupib, 'user', name)} --user ${name}`)
  await mupib.run(`bank open ${name}`)
  await mupib.run(`bank deposit ${name} ${deposit}`)
  await mupib.run(`user withdraw --user ${name} --count ${tokens}`)
}

/** Opens an account, and returns its payment reference. */
export async function openAccount(mupib: CommandLine, name: string): Promise<string> {
  await mupib.run(`user create ${name}`)
  const { key } = await mupib.run<{ key: string }>(`bank open ${name}`)
  return paymentReference(genesisHash(readGenesis(`${mupib.folder}/.mupib/genesis.json`)), key)
}

export const configOf = (validator: string): string => `.mupib/validators/${validator}/config.json`

/** Holds the ceremony for `charter.json`. */
export async function signAndSubmitCharter(mupib: CommandLine): Promise<void> {
  for (const governor of ['governor-1', 'governor-2'])
    await mupib.run(`charter sign charter.json --key .mupib/governors/${governor}/key.json`)
  for (const validator of ['v1', 'v2', 'v3']) await mupib.run(`node ready charter.json --config ${configOf(validator)}`)
  await mupib.run('charter submit charter.json --dir .mupib/bank')
}

/** Runs a server that always gives one answer, for as long as `use` takes. */
export async function withUpstream(body: string, use: (origin: string) => Promise<void>): Promise<void> {
  const upstream = createServer((_, response) => response.setHeader('x-report', 'first').end(body))
  await once(upstream.listen(0, '127.0.0.1'), 'listening')
  await use(`http://127.0.0.1:${(upstream.address() as AddressInfo).port}`).finally(() => upstream.close())
}
