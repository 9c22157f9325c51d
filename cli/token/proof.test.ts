import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { genesisToJson } from '../../proto/genesis.ts'
import { zeroDigest } from '../../proto/hash.ts'
import { answerToJson } from '../../proto/proof.ts'
import * as status from '../node/status.ts'
import { forged, Scene } from '../testing/evidence.ts'
import { run } from '../testing/in-process.ts'

it('gets a user the evidence of a forged payment without the auditor, and believes no validator', async () => {
  const scene = await Scene.set()
  const { ledger, network } = scene
  const dir = fs.mkdtempSync(join(tmpdir(), 'mupib-token-'))
  onTestFinished(() => fs.rmSync(dir, { recursive: true }))
  fs.writeFileSync(join(dir, 'genesis.json'), genesisToJson(ledger.genesis))
  const [first, second] = scene.issue(3)
  scene.decide([scene.pay([first!]), forged(scene.pay([second!]), network)])
  const record = ledger.order.at(-1)!.digest
  const proof = answerToJson(ledger.answers.get(record)!)
  const asked = vi.spyOn(status, 'askValidator')
  onTestFinished(() => asked.mockRestore())
  const prove = (answer: object, ...args: string[]) => {
    asked.mockResolvedValue({ answer: { consumed: { record }, proof, ...answer }, http: 'v1' })
    return run('token', 'proof', ...args, '--dir', dir)
  }
  const file = join(dir, 'proof.json')
  fs.writeFileSync(file, (await prove({}, 'bank-1-1')).output)
  const made = await run('evidence', 'make', 'forgery', '--proof', file, '--out', join(dir, 'e.json'), '--dir', dir)
  expect(JSON.parse(made.output)).toMatchObject({ guilty: 'auditor auditor' })
  expect((await prove({ consumed: undefined }, 'bank-1-1', '--record', record)).exitCode).toBe(0)
  scene.decide([scene.pay([first!])])
  const again = ledger.order.at(-1)!.digest
  const duplicate = { consumed: { record: again }, proof: answerToJson(ledger.answers.get(again)!) }
  for (const [answer, serial, error] of [
    [{ consumed: undefined }, 'bank-1-1', /not_found/],
    [duplicate, 'bank-1-0', /bad_proof.*did not consume/],
    [{}, 'bank-1-2', /bad_proof.*does not hold/],
    [{}, 'other-1-1', /bad_proof.*does not hold/],
    [{ consumed: { record: zeroDigest } }, 'bank-1-1', /bad_proof.*another record/],
    [{ proof: { ...proof, stateRoot: zeroDigest } }, 'bank-1-1', /bad_proof/],
    [{ proof: null }, 'bank-1-1', /bad_proof/],
  ] as const)
    expect((await prove(answer, serial)).errors).toMatch(error)
})
