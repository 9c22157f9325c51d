// The file that operators pass around while they sign a charter. It also carries the earlier charters, so a governor
// can check offline, from genesis alone, what the charter would change.
import { readText, writeAtomic } from '../../node/platform/runtime/files.ts'
import { toHex } from '../../proto/bytes.ts'
import { charterFormFault, signatureFault, successionFault } from '../../proto/charter/approval.ts'
import { type NamedKey, type SignedCharter, withSignatures } from '../../proto/charter/charter.ts'
import { Epochs } from '../../proto/charter/epochs.ts'
import { publicKeyBytes, signatureBytes } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import type { Genesis } from '../../proto/genesis.ts'
import { type JsonField, parseStrictJson } from '../../proto/json.ts'
import { limits } from '../../proto/limits.ts'
import { isoTime } from '../../proto/time.ts'
import { annexFault, annexToJson, readAnnexJson } from './annex.ts'

const charterFormat = 'mupib-charter/1'

/** A charter that the ledger has not accepted yet, with the chain that it would extend. */
export interface Draft extends SignedCharter {
  readonly epochs: Epochs
}

export const namedKeysToJson = (list: readonly NamedKey[]): { name: string; publicKey: string }[] =>
  list.map(({ name, publicKey }) => ({ name, publicKey: toHex(publicKey) }))

export function draftToJson({ charter, signatures, epochs }: Draft): string {
  const file = {
    format: charterFormat,
    ...charter,
    deadline: isoTime(charter.deadline),
    validators: namedKeysToJson(charter.validators),
    standbys: namedKeysToJson(charter.standbys),
    governors: namedKeysToJson(charter.governors),
    annex: charter.annex && annexToJson(charter.annex),
    signatures: signatures.map(each => ({ publicKey: toHex(each.publicKey), signature: toHex(each.signature) })),
    history: epochs.charters.map(toHex),
  }
  return `${JSON.stringify(file, undefined, 2)}\n`
}

export const writeDraft = (file: string, draft: Draft): void => writeAtomic(file, draftToJson(draft))

const readNamedKeys = (field: JsonField, most: number): NamedKey[] =>
  field.list(0, most).map(entry => {
    const { name, publicKey } = entry.object(['name', 'publicKey'])
    return { name: name.text(limits.nameBytes), publicKey: publicKey.hex(publicKeyBytes, true) }
  })

function parseDraft(text: string): SignedCharter & { readonly history: Uint8Array[] } {
  const fields = parseStrictJson(text, limits.genesisChars, 'bad_charter').object(
    [
      'format',
      'network',
      'epoch',
      'previous',
      'deadline',
      'rules',
      'validators',
      'standbys',
      'governors',
      'threshold',
      'signatures',
      'history',
    ],
    ['annex'],
  )
  fields.format.oneOf([charterFormat])
  const charter = {
    network: fields.network.digest(),
    epoch: fields.epoch.integer(1, limits.epochs - 1),
    previous: fields.previous.digest(),
    deadline: fields.deadline.time(),
    rules: fields.rules.integer(1, 0xffff),
    validators: readNamedKeys(fields.validators, limits.validators),
    standbys: readNamedKeys(fields.standbys, limits.standbys),
    governors: readNamedKeys(fields.governors, limits.governors),
    threshold: fields.threshold.integer(1, limits.governors),
    ...(fields.annex && { annex: readAnnexJson(fields.annex) }),
  }
  const signatures = fields.signatures.list(0, limits.charterSignatures).map(entry => {
    const { publicKey, signature } = entry.object(['publicKey', 'signature'])
    return { publicKey: publicKey.hex(publicKeyBytes, true), signature: signature.hex(signatureBytes, true) }
  })
  const history = fields.history.list(0, limits.epochs).map(each => each.hex(limits.certifiedCharterBytes))
  return { ...withSignatures({ charter, signatures: [] }, signatures), history }
}

/**
 * Reads a charter's file, and checks everything but its deadline and whether signatures are missing. Throws
 * `bad_charter`, `wrong_network`, and `bad_proof` if the earlier charters do not hold.
 */
export function readDraft(file: string, genesis: Genesis): Draft {
  const { history, ...signed } = parseDraft(readText(file, 'bad_charter', limits.genesisChars))
  const founding = new Epochs(genesis)
  if (signed.charter.network !== founding.network)
    throw new MupibError('wrong_network', `${file} is a charter of another network`, {
      hint: 'name the genesis file of its network with --genesis',
    })
  const epochs = founding.extendedBy(history)
  const fault =
    charterFormFault(signed.charter) ??
    successionFault(signed.charter, epochs.present, 0) ??
    annexFault(signed.charter, epochs) ??
    signatureFault(signed, epochs.present)
  if (fault)
    throw new MupibError('bad_charter', `${file} is no valid charter: ${fault}`, {
      hint: 'if it was edited, draft it anew with "mupib charter draft"',
    })
  return { ...signed, epochs }
}
