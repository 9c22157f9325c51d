import * as fs from 'node:fs'
import * as path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createTestNetwork, seedOfName, type TestNetwork } from '../../node/testing/client.ts'
import { toHex } from '../../proto/bytes.ts'
import { derToPem } from '../../proto/pem.ts'
import { writeKeyFile } from '../shared/files.ts'
import { userKey } from '../testing/homes.ts'
import { issue, revoke } from './authority.ts'
import { openAuthorityHome } from './home.ts'
import { revokedCertificates } from './records.ts'

/** Returns a network with the authority's folder. */
async function start(): Promise<TestNetwork> {
  const net = await createTestNetwork()
  onTestFinished(() => net.close())
  const folder = path.join(net.dir, 'authority')
  fs.mkdirSync(folder)
  writeKeyFile(path.join(folder, 'key.json'), seedOfName('authority'))
  fs.writeFileSync(path.join(folder, 'certificate.pem'), derToPem(net.genesis.roots[0]!.der))
  return net
}

it("revokes every certificate of a user's key", async () => {
  const net = await start()
  const options = { role: 'user', days: 1, publicKey: toHex(userKey('alice').publicKey) } as const
  const issued = (out: string) => issue({ dir: net.dir }, 'alice', { ...options, out: path.join(net.dir, out) })
  const certificates = [(await issued('first')).certificate, (await issued('renewed')).certificate]
  await revoke({ dir: net.dir, limitMs: 30_000, progress: () => {} }, 'alice', 'stolen')
  expect(revokedCertificates(openAuthorityHome({ dir: net.dir })).sort()).toEqual(certificates.sort())
  await expect(issued('revived')).rejects.toMatchObject({ code: 'certificate_dead' })
})

it('keeps a record that an interrupted command left if it is the last of its sequence, whoever denies it', async () => {
  const net = await start()
  const revokeBank = () => revoke({ dir: net.dir, limitMs: 30_000, progress: () => {} }, 'bank', 'stolen')

  // the ledger decides the record, and the command ends without hearing so
  for (const validator of net.validators)
    validator.script = (frame, reply) => {
      if (frame.type !== 'submit') return false
      net.ledger.take(frame.record)
      reply({ type: 'error', code: 'bad_input', message: 'no', hint: undefined })
      return true
    }
  await expect(revokeBank()).rejects.toMatchObject({ code: 'bad_input' })

  for (const validator of net.validators)
    validator.script = (frame, reply) => {
      if (frame.type === 'queryRecord') reply({ type: 'received', digest: frame.digest, state: 'held' })
      return frame.type === 'queryRecord'
    }
  await revokeBank()
  expect(net.ledger.order).toHaveLength(1)
})
