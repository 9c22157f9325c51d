// The work of the commands `charter …` and `node ready`, from their options to what they print.
import { join } from 'node:path'
import { authorityKeyFile } from '../../node/authority/home.ts'
import type { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { openKey } from '../../node/platform/runtime/encrypted-key.ts'
import { genesisFileOf } from '../../node/platform/runtime/files.ts'
import { readGenesis } from '../../node/platform/runtime/network-files.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { toHex } from '../../proto/bytes.ts'
import { epochOfCharter } from '../../proto/charter/approval.ts'
import { type CharterSignature, withSignatures } from '../../proto/charter/charter.ts'
import type { Epochs } from '../../proto/charter/epochs.ts'
import { toJson } from '../../proto/formatting.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { type PassphraseOptions, passphraseOf } from '../key/ask-passphrase.ts'
import type { Output } from '../terminal/output.ts'
import { writeOutput } from '../terminal/output-paths.ts'
import { type AnnexEdits, annexOf } from './annex.ts'
import { type Draft, draftToJson, readDraft, writeDraft } from './charter-file.ts'
import { changesOf, createDraft, type Edits, fetchEpochs } from './draft.ts'
import { draftText, epochText, shownAnnexes, shownDraft, shownEpoch } from './show.ts'
import { approve, signReady } from './sign.ts'
import { isPartyFolder, merged, openSubmitter, submitCharter } from './submit.ts'

const dayMs = 86_400_000

export interface NetworkOptions {
  readonly genesis?: string
  readonly http?: ValidatorAddress
}

const genesisOf = ({ dir }: Output, { genesis }: NetworkOptions): Genesis => readGenesis(genesis ?? genesisFileOf(dir))

const epochsOf = (output: Output, options: NetworkOptions): Promise<Epochs> =>
  fetchEpochs(genesisOf(output, options), { dir: output.dir, ...(options.http && { http: options.http }) })

export interface DraftOptions extends NetworkOptions, Edits, AnnexEdits {
  readonly out: string
  readonly days: number
}

export async function draft(output: Output, options: DraftOptions): Promise<void> {
  const epochs = await epochsOf(output, options)
  const changes = { ...changesOf(epochs.present, options), ...annexOf(epochs, options) }
  const made = createDraft(epochs, changes, Date.now() + options.days * dayMs)
  writeOutput(options.out, draftToJson(made))
  output.result(shownDraft(made), draftText)
}

function addSignatures(output: Output, file: string, before: Draft, signatures: readonly CharterSignature[]): void {
  const after = { ...before, ...withSignatures(before, signatures) }
  writeDraft(file, after)
  output.result(shownDraft(after), draftText)
}

export interface SignOptions extends NetworkOptions, PassphraseOptions {
  readonly key?: string
}

export async function sign(output: Output, file: string, options: SignOptions): Promise<void> {
  const read = readDraft(file, genesisOf(output, options))
  const keyFile = options.key ?? join(output.dir, 'key.json')
  const { key } = openKey(keyFile, await passphraseOf(keyFile, options))
  addSignatures(output, file, read, [approve(read, key)])
}

export async function ready(output: Output, file: string, { config }: { readonly config: string }): Promise<void> {
  const read = readDraft(file, readGenesis(readValidatorConfig(config).genesis))
  addSignatures(output, file, read, await signReady(read, config))
}

export interface SubmitOptions extends PassphraseOptions {
  readonly genesis?: string
  readonly peers?: string
  /** Seconds. */
  readonly timeout: number
}

export async function submit(output: Output, files: readonly string[], options: SubmitOptions): Promise<void> {
  const { dir } = output
  const passphrase = isPartyFolder(dir) ? undefined : await passphraseOf(authorityKeyFile(dir), options)
  const submitter = openSubmitter({ ...options, dir, passphrase })
  const signed = merged(files.map(file => readDraft(file, submitter.genesis)))
  output.progress(`submits charter ${signed.charter.epoch}`)
  const sealHeight = await submitCharter(signed, submitter, options.timeout * 1_000)
  output.result({ ...shownEpoch(epochOfCharter(signed.charter)), sealHeight }, shown =>
    epochText(shown, [['in force from', `height ${sealHeight + 1}`]]),
  )
}

export interface ShowOptions extends NetworkOptions {
  readonly out?: string
}

export async function show(output: Output, file: string | undefined, options: ShowOptions): Promise<void> {
  const read = file === undefined ? undefined : readDraft(file, genesisOf(output, options))
  const epochs = read?.epochs ?? (await epochsOf(output, options))
  if (options.out !== undefined) writeOutput(options.out, `${toJson({ charters: epochs.charters.map(toHex) }, 2)}\n`)
  if (read) output.result(shownDraft(read), draftText)
  else
    output.result({ ...shownEpoch(epochs.present), ...shownAnnexes(epochs) }, shown =>
      epochText(shown, [
        ["authority's key", shown.authority],
        ['daily budget', `${shown.clientBytesPerDay / 1e9} GB`],
      ]),
    )
}
