import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import * as http from '../../node/platform/http/client.ts'
import { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import { forged, Scene, tokenPage } from '../../node/testing/parties/evidence.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { genesisToJson } from '../../proto/genesis.ts'
import { Members } from '../../proto/payment/members.ts'
import { answerToJson, parseProof, verifyProof } from '../../proto/proof.ts'
import { decodeTransactionVerdict } from '../../proto/verdict.ts'
import { run } from '../testing/in-process.ts'
import { proveToken } from './proof.ts'

it('gets a user the evidence of a forged payment without the auditor, and believes no validator', async () => {
  const scene = await Scene.set(newestRules)
  const { ledger, network } = scene
  const dir = fs.mkdtempSync(join(tmpdir(), 'mupib-token-'))
  onTestFinished(() => fs.rmSync(dir, { recursive: true }))
  fs.writeFileSync(join(dir, 'genesis.json'), genesisToJson(ledger.genesis))
  const [first, second, third] = scene.issue(3)
  scene.decide([scene.pay([first!]), forged(scene.pay([second!]), network)])
  const record = scene.lastRecord
  const proof = answerToJson(ledger.answers.get(record)!)
  const asked = vi.spyOn(http, 'readPage')
  onTestFinished(() => asked.mockRestore())
  const prove = (answer: object, ...args: string[]) => {
    asked.mockResolvedValue({ ...tokenPage(record), proof, ...answer })
    return run('token', 'proof', ...args, '--dir', dir, '--http', 'v1')
  }
  const file = join(dir, 'proof.json')
  fs.writeFileSync(file, (await prove({}, 'bank-1-1')).output)
  const made = await run('evidence', 'make', 'forgery', '--proof', file, '--out', join(dir, 'e.json'), '--dir', dir)
  expect(JSON.parse(made.output)).toMatchObject({ guilty: 'auditor auditor' })
  expect(fs.statSync(join(dir, 'e.json')).mode & 0o777).toBe(0o600)
  const verified = await run('verify', file, '--genesis', join(dir, 'genesis.json'))
  expect(JSON.parse(verified.output)).toMatchObject({ holds: true, record: { digest: record } })
  expect((await prove({ consumed: undefined }, 'bank-1-1', '--record', record)).exitCode).toBe(0)
  scene.decide([scene.pay([first!])])
  const again = scene.lastRecord
  const duplicate = { ...tokenPage(again), proof: answerToJson(ledger.answers.get(again)!) }
  for (const [answer, serial, error] of [
    [{ consumed: undefined }, 'bank-1-1', /not_found/],
    [duplicate, 'bank-1-0', /bad_proof.*did not consume/],
    [{}, 'bank-1-2', /bad_proof.*does not hold/],
    [{}, 'other-1-1', /bad_proof.*does not hold/],
    [tokenPage(zeroDigest), 'bank-1-1', /bad_proof.*another record/],
    [{ proof: { ...proof, stateRoot: zeroDigest } }, 'bank-1-1', /bad_proof/],
    [{ proof: null }, 'bank-1-1', /bad_proof/],
    [tokenPage('\ud800'), 'bank-1-1', /malformed/],
  ] as const)
    expect((await prove(answer, serial)).errors).toMatch(error)

  // an auditor may put a payment that it has declined behind the one that spends its tokens again
  scene.decide([scene.pay([third!]), scene.pay([first!, third!])])
  const both = scene.lastRecord
  const answer = ledger.answers.get(both)!
  const { payload } = decodeTransactionVerdict(answer.transactionLeaves[1]!)
  const inPayment = (payment: string) =>
    prove({ ...tokenPage(both), proof: answerToJson(answer) }, 'bank-1-2', '--payment', payment)
  const later = verifyProof(parseProof((await inPayment(payload)).output), ledger.genesis)
  expect(later).toMatchObject({ transaction: { payload }, token: { verdict: '10' } })
  expect((await inPayment(zeroDigest)).errors).toMatch(/does not hold bank-1-2 in that payment/)
  expect((await inPayment('5d1e')).errors).toMatch(/usage/)

  const bankOf = vi.spyOn(Members.prototype, 'bankOf').mockReturnValue(undefined)
  onTestFinished(() => bankOf.mockRestore())
  asked.mockResolvedValue({ ...tokenPage(record), proof })
  const onGap = vi.fn()
  await proveToken({ dir, http: new ValidatorAddress('v1') }, 'other-1-0', onGap)
  expect(onGap).toHaveBeenCalledWith(expect.stringContaining("only http://v1 says that it is other's"))
})
