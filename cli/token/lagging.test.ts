// Looking a token up among four validators, of which some lag, lie or are down.
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import * as http from '../../node/platform/http/client.ts'
import { Scene, tokenPage } from '../../node/testing/parties/evidence.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { MupibError } from '../../proto/errors.ts'
import { genesisToJson } from '../../proto/genesis.ts'
import { answerToJson } from '../../proto/proof.ts'
import { proveToken } from './proof.ts'
import { showToken } from './show.ts'

/** A validator that is given as a number has reached that height, and knows no use. */
async function among(nodes: readonly (string | number)[]) {
  const scene = await Scene.set(newestRules)
  const dir = fs.mkdtempSync(join(tmpdir(), 'mupib-token-'))
  onTestFinished(() => fs.rmSync(dir, { recursive: true }))
  fs.writeFileSync(join(dir, 'genesis.json'), genesisToJson(scene.ledger.genesis))
  scene.decide([scene.pay(scene.issue(1))])
  const record = scene.lastRecord
  const proof = answerToJson(scene.ledger.answers.get(record)!)
  // Only the proof has the true verdict.
  const payments = [{ tokens: [{ publication: 1, index: 0, verdict: '01', use: 'consumed' }] }]
  const asked = vi.spyOn(http, 'readPage').mockImplementation(async (address, path) => {
    const kind = nodes[Number(address)]
    if (typeof kind === 'number') return { ...tokenPage(record), state: 'unspent', consumed: undefined, height: kind }
    if (kind === 'expires') return { ...tokenPage(record), state: 'expired', consumed: undefined, height: 8 }
    if (kind !== 'proves' && kind !== 'claims') throw new MupibError(kind, 'no')
    if (path.startsWith('/blocks')) return [{ digest: 'its digest', time: 'then' }]
    return { ...tokenPage(record), payments, proof: kind === 'proves' ? proof : null }
  })
  onTestFinished(() => asked.mockRestore())
  return { dir, genesis: join(dir, 'genesis.json'), nodes: nodes.map((_, at) => String(at)) }
}

it.for([
  ['the first lags', [3, 'proves', 'proves', 'proves'], { state: 'consumed', verdict: { verdict: '11' } }],
  ['one calls it expired', ['expires', 7, 9, 7], { state: 'unspent', height: 7 }],
  ['one lags, and one denies the token', [3, 'not_found', 'proves', 'proves'], { state: 'consumed' }],
  ['one claims a use without proof', ['claims', 8, 9, 9], { state: 'unspent', height: 8 }],
  ['one lags, and one boasts', [3, 1_000, 9, 9], { state: 'unspent', height: 9 }],
  ['one is down', ['unreachable', 9, 9, 9], { state: 'unspent', height: 9 }],
  ['only one answers', [3, 'unreachable', 'unreachable', 'unreachable'], { code: 'not_found' }],
  ['one makes the token up', [9, 'not_found', 'not_found', 'not_found'], { code: 'not_found' }],
  ['one lags, and the others have pruned it', [3, 'pruned', 'pruned', 'pruned'], { code: 'pruned' }],
] as const)('shows a token if %s', async ([, nodes, expected]) => {
  expect(await showToken(await among(nodes), 'bank-1-0').catch(error => error)).toMatchObject(expected)
})

it('proves a use although one validator lags and another denies it', async () => {
  const asked = await among([3, 'not_found', 'proves', 'proves'])
  expect(await proveToken(asked, 'bank-1-0', () => {})).toHaveProperty('record')
})
