// `charter sign` and `node ready`: a governor approves a charter, and a validator says that it can serve under it.
import { silentMs } from '../../node/platform/http/client.ts'
import { readIdentity } from '../../node/platform/runtime/network-files.ts'
import { readValidatorConfig } from '../../node/validator/config.ts'
import { bytesEqual, toHex } from '../../proto/bytes.ts'
import { type Requirement, requirementsOf } from '../../proto/charter/approval.ts'
import { type Charter, type CharterSignature, signCharter } from '../../proto/charter/charter.ts'
import type { SigningKey } from '../../proto/crypto/keys.ts'
import { MupibError } from '../../proto/errors.ts'
import { isoTime } from '../../proto/time.ts'
import { askValidator, readStatus, type ValidatorStatus } from '../node/status.ts'
import type { Draft } from './charter-file.ts'

const approves = ({ who }: Requirement): boolean => who === 'governors' || who === 'authority'

const isAmong = (requirements: readonly Requirement[], key: SigningKey): boolean =>
  requirements.some(({ of }) => of.some(({ publicKey }) => bytesEqual(publicKey, key.publicKey)))

/** Throws `too_late` if the ledger would not accept the charter any more. */
export function checkDeadline({ deadline }: Charter): void {
  if (Date.now() <= deadline) return
  throw new MupibError('too_late', `the deadline of this charter passed at ${isoTime(deadline)}`, {
    hint: 'draft it anew, with more --days',
  })
}

/** Signs as a governor, or as the authority of a network without governors. Throws `wrong_role`, `too_late`. */
export function approve({ charter, epochs }: Draft, key: SigningKey): CharterSignature {
  checkDeadline(charter)
  const approvers = requirementsOf(charter, epochs.present).filter(approves)
  if (isAmong(approvers, key)) return signCharter(charter, key)
  const names = approvers.flatMap(({ of }) => of.map(({ name }) => name))
  throw new MupibError('wrong_role', `this key cannot approve charter ${charter.epoch}: only ${names.join(', ')} can`, {
    hint: 'a validator signs with "mupib node ready"; new governors sign from the next charter on',
  })
}

/** Throws unless the running node could vote under the charter with these keys. */
export function checkReady(status: ValidatorStatus, { charter, epochs }: Draft, keys: readonly SigningKey[]): void {
  const { name, epoch, newestRules, publicKeys } = status
  if (!(Number(newestRules) >= charter.rules))
    throw new MupibError(
      'upgrade_needed',
      `the program that ${name} runs does not know protocol version ${charter.rules}`,
      {
        hint: 'install a newer mupib, and restart the validator',
      },
    )
  if (Number(epoch) >= charter.epoch)
    throw new MupibError(
      'too_late',
      `${name} is in epoch ${epoch} already, and this charter is for epoch ${charter.epoch}`,
      {
        hint: '"mupib charter show" shows the charter in force',
      },
    )
  if (status.charter !== charter.previous || status.caughtUp !== true)
    throw new MupibError('too_early', `${name} has not caught up: it is at height ${status.height} in epoch ${epoch}`, {
      hint: 'watch it with "mupib node status", and repeat this',
    })
  // A thief can keep a validator suspended until its key is replaced, and that charter needs this signature.
  const hasNewKey = keys.some(({ publicKey }) => !epochs.present.keys.some(key => bytesEqual(key, publicKey)))
  if (status.state === 'halted' || (status.state === 'suspended' && !hasNewKey))
    throw new MupibError('too_early', `${name} is ${status.state}, so it could not vote under the charter`, {
      hint: '"mupib node status" says why; repeat this once it votes',
    })
  if (status.state === 'standby' && status.mayRejoin !== undefined)
    throw new MupibError(
      'too_early',
      `the store of ${name} is marked as lost, so it could not vote under the charter`,
      {
        hint: 'a non-voting node has no votes to lose: stop it, run "mupib node rejoin --anyway", start it, and repeat this',
      },
    )
  if (!keys.every(({ publicKey }) => Array.isArray(publicKeys) && publicKeys.includes(toHex(publicKey))))
    throw new MupibError('too_early', `${name} runs without the key that the charter names`, {
      hint: 'restart it, so that it reads "nextKey" of its config',
    })
}

/**
 * Signs with those keys of a running node that the charter needs. Throws `wrong_role`, `unreachable`, `too_early`,
 * `too_late`, `upgrade_needed`.
 */
export async function signReady(draft: Draft, configFile: string): Promise<CharterSignature[]> {
  const { charter, epochs } = draft
  checkDeadline(charter)
  const { key, nextKey } = readValidatorConfig(configFile)
  const validators = requirementsOf(charter, epochs.present).filter(each => !approves(each))
  const held = [key, ...(nextKey ? [nextKey] : [])].map(file => readIdentity(file).key)
  const keys = held.filter(each => isAmong(validators, each))
  if (keys.length === 0)
    throw new MupibError('wrong_role', `charter ${charter.epoch} needs no signature by a key of this node`, {
      hint: 'non-voting nodes and leaving validators do not sign; a new key belongs into the config as "nextKey"',
    })
  const status = await askValidator({ dir: '.', config: configFile }, (http, limits) =>
    readStatus(http, { ...limits, limitMs: silentMs }),
  )
  checkReady(status, draft, keys)
  return keys.map(each => signCharter(charter, each))
}
