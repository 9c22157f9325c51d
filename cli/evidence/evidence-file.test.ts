import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { CertificateChecks } from '../../node/platform/http/identity.ts'
import { createServer } from '../../node/platform/http/server.ts'
import type { TestNetwork } from '../../node/testing/client.ts'
import { Scene } from '../../node/testing/parties/evidence.ts'
import { writeHome } from '../../node/testing/parties/homes.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import { requireSodium } from '../../proto/crypto/sodium.ts'
import { parseEvidence } from '../../proto/evidence/evidence-file.ts'
import type { Accusation } from '../../proto/evidence/kinds.ts'
import { createFinding, verifyEvidence } from '../../proto/evidence/verify.ts'
import { createGenesis, genesisToJson } from '../../proto/genesis.ts'
import { genesisContent } from '../../proto/testing/fixtures.ts'
import { silentFor } from '../testing/in-process.ts'
import { verifyFile } from '../verify/verify.ts'
import { listEvidence, showEvidence } from './evidence.ts'

let scene: Scene

beforeEach(async () => {
  scene = await Scene.set()
})

const certificates = () => [scene.alice, scene.kiosk, scene.cinema].map(({ certificate }) => certificate)

describe('evidence', () => {
  it('has one strict form and one network', async () => {
    const { json } = createFinding(scene.sold(), certificates(), scene.ledger.genesis)
    const file = JSON.parse(json) as Record<string, unknown>
    const broken: Record<string, string> = {
      'unknown field': JSON.stringify({ ...file, note: 1 }),
      'a field twice': json.replace('{', '{"kind":"double_selling",'),
      'another format': JSON.stringify({ ...file, format: 'mupib-evidence/2' }),
      'another kind': JSON.stringify({ ...file, kind: 'forgery' }),
      'no kind': JSON.stringify({ ...file, kind: undefined }),
      'one presentation': JSON.stringify({ ...file, presentations: (file.presentations as unknown[]).slice(1) }),
      'too many certificates': JSON.stringify({ ...file, certificates: Array(9).fill('AA==') }),
      'cut off': json.slice(0, -1),
      nothing: 'null',
    }
    for (const [name, text] of Object.entries(broken))
      expect(() => parseEvidence(text), name).toThrow(expect.objectContaining({ code: 'bad_proof' }))
    const other = createGenesis({ ...(await genesisContent()), name: 'other-net' })
    expect(() => verifyEvidence(parseEvidence(json), other)).toThrow(/another network/)
  })

  it('does not hold, or says the same, after any change', () => {
    const [a, b] = scene.issue(2)
    const [first, second] = [scene.pay([a!, b!]), scene.pay([b!])]
    scene.decide([first])
    const spent: Accusation = { kind: 'double_spending', first, second, proof: scene.decide([second])(0, 0) }
    const stolen: Accusation = {
      kind: 'stolen_payload',
      presentation: scene.present(scene.cinema, first),
      payment: first,
    }
    const { genesis } = scene.ledger
    for (const accusation of [spent, stolen]) {
      const { json, verified } = createFinding(accusation, [scene.alice.certificate, scene.cinema.certificate], genesis)
      let refused = 0
      for (let at = 130; at < json.length; at += Math.ceil(json.length / 25)) {
        const changed = json.slice(0, at) + (json[at] === '7' ? '8' : '7') + json.slice(at + 1)
        try {
          expect(verifyEvidence(parseEvidence(changed), genesis), changed).toEqual(verified)
        } catch (error) {
          expect(error, changed).toMatchObject({ code: 'bad_proof' })
          refused += 1
        }
      }
      expect(refused).toBeGreaterThan(18)
    }
  })

  it('is listed from validators and auditors that answer, shown as a file, and verified by the genesis file', async () => {
    const { genesis } = scene.ledger
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-evidence-'))
    const [genesisFile, file] = [path.join(dir, 'genesis.json'), path.join(dir, 'evidence.json')]
    fs.writeFileSync(genesisFile, genesisToJson(genesis))
    const finding = createFinding(scene.sold(), certificates(), genesis)
    const found = JSON.parse(finding.json) as { presentations: { signature: string }[] }
    const slander = {
      ...found,
      presentations: found.presentations.map(({ signature: _, ...rest }) => ({ ...rest, signature: '00'.repeat(64) })),
    }
    const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
    const votes = {
      type: 'two_votes',
      guilty: 'validator-2',
      role: 'validator',
      first: hex(scene.vote('notarize', 'a')),
      second: hex(scene.vote('notarize', 'b')),
    }
    const reuse = {
      type: 'number_reuse',
      guilty: scene.bank,
      role: 'client',
      kind: 'publication',
      number: 3,
      first: zeroDigest,
      second: zeroDigest,
    }
    const server = createServer({ identity: scene.auditor, checks: new CertificateChecks(scene.auditor.roots) })
    server.get('/evidence', { config: { access: 'anyone' } }, async () => [
      null,
      { id: 'x', ...votes },
      { id: 'swapped', ...votes, first: votes.second, second: votes.first },
      { id: 'y', ...reuse },
    ])
    server.get('/findings', { config: { access: ['self'] } }, async () => [found, slander])
    const http = await server.listen({ port: 0, host: '127.0.0.1' })
    try {
      expect(
        (await listEvidence({ dir, http }))
          .map(({ kind, guilty, role, charged }) => [kind, guilty, role, charged])
          .sort(),
      ).toEqual([
        ['number_reuse', 'bank', 'bank', false],
        ['two_votes', 'validator-2', 'validator', false],
      ])
      expect(await listEvidence({ dir: path.join(dir, 'none'), http, genesis: genesisFile })).toHaveLength(2)
      writeHome({ dir, genesis: scene.ledger.genesis } as TestNetwork, 'auditor')
      fs.writeFileSync(path.join(dir, 'services.json'), JSON.stringify({ auditor: http }))
      const listed = await listEvidence({ dir, http })
      expect(listed).toHaveLength(3)
      expect(listed).toContainEqual({
        id: finding.id,
        kind: 'double_selling',
        guilty: 'kiosk',
        role: 'vendor',
        charged: false,
        proved: true,
      })
      // of four validators, two must say what cannot be proved
      for (const [name, expected] of [
        ['v1', []],
        ['v2', ['number_reuse']],
      ] as const) {
        fs.mkdirSync(path.join(dir, 'validators', name), { recursive: true })
        fs.writeFileSync(path.join(dir, 'validators', name, 'run.json'), JSON.stringify({ pid: process.pid, http }))
        const gaps: string[] = []
        const items = await listEvidence({ dir, onGap: note => gaps.push(note) })
        expect(items.flatMap(({ kind, proved }) => (proved ? [] : kind))).toEqual(expected)
        expect(gaps).toEqual([expect.stringContaining(`${name.slice(1)} of 4 validators were asked`)])
      }
      fs.rmSync(path.join(dir, 'validators'), { recursive: true })
      const write = (content: unknown): void => fs.writeFileSync(file, JSON.stringify(content, undefined, 2))
      for (const { id, kind } of listed) {
        write(await showEvidence({ dir, http }, `${id.slice(0, 12)}…`))
        if (kind === 'number_reuse')
          expect(() => verifyFile(file, genesisFile)).toThrow(expect.objectContaining({ code: 'bad_proof' }))
        else expect(verifyFile(file, genesisFile).result).toMatchObject({ holds: true, network: 'test-net', kind })
      }
      const verify = vi.spyOn(requireSodium(), 'crypto_sign_verify_detached')
      onTestFinished(() => verify.mockRestore())
      await showEvidence({ dir, http }, finding.id)
      const checksForOnePiece = verify.mock.calls.splice(0).length
      await expect(showEvidence({ dir, http }, zeroDigest)).rejects.toMatchObject({ code: 'not_found' })
      expect(verify.mock.calls.length, 'pieces with other ids').toBeLessThan(checksForOnePiece)
      await expect(showEvidence({ dir, http }, finding.id.slice(0, 3))).rejects.toMatchObject({ code: 'usage' })
      // an empty list would say that nobody cheated
      await expect(listEvidence({ dir, http: 'http://127.0.0.1:1' })).rejects.toMatchObject({ code: 'unreachable' })
      const silent = await silentFor(5_000)
      fs.writeFileSync(path.join(dir, 'services.json'), JSON.stringify({ auditor: silent }))
      const notes: string[] = []
      expect(await listEvidence({ dir, http, onGap: note => notes.push(note) })).toHaveLength(2)
      expect(notes).toEqual([expect.stringContaining(`${silent}/findings`)])
      fs.mkdirSync(path.join(dir, 'validators', 'v1'), { recursive: true })
      const running = JSON.stringify({ pid: process.pid, http: silent })
      fs.writeFileSync(path.join(dir, 'validators', 'v1', 'run.json'), running)
      await expect(listEvidence({ dir })).rejects.toMatchObject({ code: 'timeout' })
      write(slander)
      expect(() => verifyFile(file, genesisFile)).toThrow(expect.objectContaining({ code: 'bad_proof' }))
      write({ ...found, kind: 'nothing' })
      expect(() => verifyFile(file, genesisFile)).toThrow(expect.objectContaining({ code: 'bad_input' }))
    } finally {
      await server.close()
      fs.rmSync(dir, { recursive: true, force: true })
    }
  })
})
