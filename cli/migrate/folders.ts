// Writes the new network's files: the old ones without stores and logs, a new genesis file, and configs in today's form.
import { copyFileSync, mkdirSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { openAuditorHome } from '../../node/auditor/home.ts'
import { openAuthorityHome } from '../../node/authority/home.ts'
import { personRoles, remember } from '../../node/authority/users.ts'
import { openBankHome } from '../../node/bank/home.ts'
import { openVendorHome } from '../../node/extensions/till.ts'
import { statOf, writeAtomic } from '../../node/platform/runtime/files.ts'
import { toHex } from '../../proto/bytes.ts'
import { type Certificate, certificateToPem, parseCertificate } from '../../proto/certificates.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Json, toJson } from '../../proto/formatting.ts'
import { createGenesis, type Genesis, genesisToJson } from '../../proto/genesis.ts'
import { limits } from '../../proto/limits.ts'
import { historyFolder } from './history.ts'
import { admittedCertificates, type OldFolder, type OldParty } from './old/folder.ts'
import type { Member, Survey } from './survey.ts'

/**
 * Returns the certificate with which a member founds the new network. Revoking a member's certificate ends its key
 * today, but did not in 4c72fac, so a member that was revoked and then renewed must come with the renewed one.
 */
function certificateOf(
  { name, role, certificates }: Member,
  old: OldFolder,
  survey: Survey,
  known: readonly Certificate[],
): Certificate {
  const all = certificates.flatMap(fingerprint => known.find(({ facts }) => facts.fingerprint === fingerprint) ?? [])
  const alive = all.filter(({ facts }) => !survey.revocations.has(facts.fingerprint))
  const key = old.parties.find(party => party.role === role && party.name === name)?.publicKey
  const chosen = alive.findLast(({ facts }) => toHex(facts.publicKey) === key) ?? alive.at(-1) ?? all.at(-1)
  if (!chosen || (survey.isAlive(name) && alive.length === 0))
    throw new MupibError('bad_input', `${old.dir} lacks the certificate of ${name}`, {
      hint: `put it into the folder of ${name}`,
    })
  const hasRevokedKey = all.some(
    each => !alive.includes(each) && toHex(each.facts.publicKey) === toHex(chosen.facts.publicKey),
  )
  if (hasRevokedKey && survey.isAlive(name))
    survey.warnings.push(
      `${name} keeps a key for which an earlier certificate was revoked: if that key was stolen, replace it`,
    )
  return chosen
}

/** Returns the new genesis, which has every member that the old network ever had. */
export function newGenesis(old: OldFolder, survey: Survey, time: number): Genesis {
  const known = [
    ...[...old.genesis.members.map(({ certificateDer }) => certificateDer), ...admittedCertificates(old)].map(
      parseCertificate,
    ),
    ...old.parties.flatMap(({ certificate }) => certificate ?? []),
  ]
  const members = [...survey.members.values()].map(member => {
    const { facts, der } = certificateOf(member, old, survey, known)
    return { ...member, certificate: facts, certificateDer: der }
  })
  // genesis now sets the least time that a bank must leave for settlement
  const given = old.parties.flatMap(({ role, config }) =>
    role === 'bank' ? Number(Object(config.lifetime).settlementMs) : [],
  )
  const settlementMs = Math.max(1, Math.min(old.genesis.timing.settlementMs, ...given.filter(Number.isInteger)))
  const roots = old.genesis.roots.map(({ der }) => der)
  // The old network had no governors, so the first charter of the new one names them.
  const governance = { rules: newestRules, governors: [], threshold: 0 }
  return createGenesis({
    ...old.genesis,
    time,
    timing: { ...old.genesis.timing, settlementMs },
    roots,
    members,
    governance,
  })
}

function newConfig({ config, paths, folder }: OldParty): Json {
  const { deadlineMsMax: _inGenesis, tokenValue: _inGenesisToo, sessions, ...kept } = config
  // an absolute path would lead back into the old folder
  for (const [field, path] of Object.entries(paths)) if (field in kept) kept[field] = relative(folder, path)
  const [lifetime, channels] = [kept.lifetime, sessions] as (Json | undefined)[]
  if (lifetime?.settlementMs === 0) kept.lifetime = { ...lifetime, settlementMs: 1 }
  if (Number(channels?.paymentsMax) > limits.channelPayments)
    return { ...kept, channels: { ...channels, paymentsMax: limits.channelPayments } }
  return { ...kept, channels }
}

function copyFiles({ dir, files, parties, authority }: OldFolder, draft: string): void {
  // wallets and tills have a second store, for their channels
  const stores = new Set(parties.flatMap(({ paths, folder }) => [paths.store, join(folder, 'channels')]))
  const runFiles = parties.map(({ paths }) => paths.runFile)
  for (const file of files.keys()) {
    const isOfRun = runFiles.includes(file) || ['run.json', 'log.jsonl', 'clock.json'].includes(basename(file))
    if (isOfRun || stores.has(dirname(file))) continue
    const isOldRecord = dirname(file) === join(authority, 'records')
    const copy = join(draft, isOldRecord ? join(historyFolder, 'authority', basename(file)) : file)
    mkdirSync(dirname(copy), { recursive: true, mode: 0o700 })
    copyFileSync(join(dir, file), copy)
  }
}

const openers: Readonly<Record<string, (dir: string) => unknown>> = {
  bank: openBankHome,
  auditor: openAuditorHome,
  vendor: openVendorHome,
}

/** Throws `bad_config` if today's programs would not start with a config. */
export function writeFolders(old: OldFolder, survey: Survey, genesis: Genesis, draft: string): void {
  copyFiles(old, draft)
  const { paths } = old.parties.find(({ role }) => role === 'bank') ?? old.parties[0]!
  // gathered folders have these only in each party's, and commands for users and the authority look for them here
  for (const [name, path] of [
    ['peers.json', paths.peers],
    ['services.json', paths.services],
  ] as const)
    if (path && !statOf(join(draft, name))) copyFileSync(join(old.dir, path), join(draft, name))
  copyFileSync(join(old.dir, paths.genesis), join(draft, historyFolder, 'genesis.json'))
  const copies = [...old.files.keys()].filter(file => basename(file) === 'genesis.json')
  for (const file of new Set(['genesis.json', ...copies, ...old.parties.map(party => party.paths.genesis)]))
    writeAtomic(join(draft, file), genesisToJson(genesis))
  for (const party of old.parties) {
    writeAtomic(join(draft, party.folder, 'config.json'), `${toJson(newConfig(party), 2)}\n`)
    const member = genesis.members.find(
      ({ role, certificate }) => role === party.role && toHex(certificate.publicKey) === party.publicKey,
    )
    if (member)
      writeAtomic(join(draft, party.paths.certificate!), certificateToPem(parseCertificate(member.certificateDer)))
    openers[party.role]?.(join(draft, party.folder))
  }
  // today's authority knows whom it has certified, and gives nobody else their names
  const home = openAuthorityHome({ dir: join(draft, old.authority), genesis: join(draft, 'genesis.json') })
  const holders = survey.banks.flatMap(({ accounts }) =>
    accounts.map(({ certificate }) => parseCertificate(certificate)),
  )
  for (const certificate of [...holders, ...old.parties.flatMap(party => party.certificate ?? [])])
    if (personRoles.includes(certificate.role)) remember(home, certificate)
}
