import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import * as fs from 'node:fs'
import { createServer } from 'node:net'
import * as path from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { signedCall } from '../node/platform/http/client.ts'
import { CertificateChecks } from '../node/platform/http/identity.ts'
import { readRunFile } from '../node/platform/runtime/run-file.ts'
import { createTestNetwork, type TestNetwork } from '../node/testing/client.ts'
import { identify, revoke } from '../node/testing/parties/bank.ts'
import { payWith, returnWith, userKey, writeHome } from '../node/testing/parties/homes.ts'
import { eventually } from '../node/testing/waiting.ts'
import { bytesOfHex, toHex } from '../proto/bytes.ts'
import { certificateToPem } from '../proto/certificates.ts'
import type { MupibError } from '../proto/errors.ts'
import { certificateToText } from '../proto/payment/certificate-text.ts'
import { groupFromJson, paymentDigest, returnToJson, userPaymentToJson } from '../proto/payment/payment.ts'
import { signStatement, statementToJson } from '../proto/statements.ts'
import { run as runHere } from './testing/in-process.ts'
import { mupib, type Result } from './testing/programs.ts'

const program = fileURLToPath(new URL('./mupib.js', import.meta.url))
const processes: ChildProcess[] = []
let net: TestNetwork
let bank: string
let auditor: string

beforeAll(async () => {
  net = await createTestNetwork({ validators: 4 })
}, 60_000)

beforeEach(() => {
  for (const role of ['bank', 'auditor']) fs.rmSync(path.join(net.dir, role, 'run.json'), { force: true })
  bank = writeHome(net, 'bank')
  auditor = writeHome(net, 'auditor', { trust: { w0: 6 } })
})

afterEach(async () => {
  for (const child of processes.splice(0)) {
    if (child.exitCode !== null || child.signalCode !== null) continue
    child.kill('SIGKILL')
    await once(child, 'exit')
  }
})

afterAll(() => net.close())

/** Each command is a separate process, which takes several seconds if the machine is busy with other tests. */
const manyProcessesMs = 200_000

/** Starts `mupib ROLE serve` and waits until it says where it answers. */
async function serve(role: 'bank' | 'auditor', ...flags: string[]): Promise<ChildProcess> {
  const child = spawn(process.execPath, [program, role, 'serve', '--dir', net.dir, ...flags], {
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  processes.push(child)
  const said: string[] = []
  for await (const line of createInterface({ input: child.stderr! })) {
    said.push(line)
    if (line.includes('answers at')) return child
  }
  throw new Error(`${role} ended: ${said.join('\n')}`)
}

async function terminate(child: ChildProcess): Promise<number | null> {
  child.kill('SIGTERM')
  const [exitCode] = (await once(child, 'exit')) as [number | null]
  return exitCode
}

const json = <T>({ output, errors, exitCode }: Result): T => {
  expect([exitCode, exitCode === 0 ? '' : errors]).toEqual([0, ''])
  return JSON.parse(output) as T
}

/** Returns the exit code and error code of a failure, whose last line on stderr is JSON. */
function failure({ exitCode, output, errors }: Result): [number | null, string] {
  expect(output).toBe('')
  const { error } = JSON.parse(errors.trimEnd().split('\n').at(-1)!) as { error: { code: string; message: string } }
  expect(error.message).not.toBe('')
  return [exitCode, error.code]
}

const changeConfig = (folder: string, change: Record<string, unknown>): void => {
  const file = path.join(folder, 'config.json')
  fs.writeFileSync(file, JSON.stringify({ ...(JSON.parse(fs.readFileSync(file, 'utf8')) as object), ...change }))
}

interface TokensJson {
  readonly publication: number
  readonly tokens: { group: unknown; index: number; signature: string }[]
  readonly proof: unknown
}

const loose = ({ tokens }: TokensJson) => {
  const group = groupFromJson(tokens[0]!.group, 'tokens')
  return tokens.map(({ index, signature }) => ({ group, index, signature: bytesOfHex(signature) }))
}

/** Creates a party with a certificate, which opens its account. */
async function party(role: 'user' | 'vendor', name: string, key = userKey(name)) {
  const identity = await identify(net, role, name, key)
  const file = path.join(net.dir, `${role}s`, name, 'certificate.pem')
  fs.mkdirSync(path.dirname(file), { recursive: true })
  fs.writeFileSync(file, certificateToPem(identity.certificate))
  json(await run('bank', 'open', file))
  return identity
}

const hasPromtool = spawnSync('promtool', ['--version']).error === undefined

const run = (...args: string[]): Promise<Result> => mupib(...args, '--dir', net.dir)

describe('bank and auditor', () => {
  it(
    'issue, publish, pay, take back and prove, at the services and without them',
    async () => {
      const alice = userKey('alice at the command line')
      const holder = toHex(alice.publicKey)
      const bankProcess = await serve('bank')
      const user = await party('user', 'alice', alice)
      const vendor = await party('vendor', 'vendor-1')
      json(await run('bank', 'open', path.join(auditor, 'certificate.pem')))
      json(await run('bank', 'deposit', 'auditor', '1000', '--reference', 'float'))
      json(await run('bank', 'deposit', 'alice', '100', '--reference', 'r1'))
      const issued = json<{ publication: number }>(await run('bank', 'issue', holder, '--count', '9'))
      expect(issued).toMatchObject({ count: 9, published: false })
      const { publication } = issued
      expect(failure(await run('bank', 'tokens', `${publication}`))).toEqual([1, 'undecided'])
      expect(json(await run('bank', 'publish'))).toEqual({ published: [publication] })
      const tokens = loose(json<TokensJson>(await run('bank', 'tokens', `${publication}`, '--holder', holder)))
      expect(tokens).toHaveLength(9)
      const { http: bankHttp } = readRunFile(path.join(bank, 'run.json'))!
      const metrics = await (await fetch(`${bankHttp}/metrics`)).text()
      expect(metrics).toMatch(/^mupib_info\{name="bank",role="bank",version="[^"]+"\} 1$/m)
      expect(metrics).toMatch(
        /^mupib_http_request_seconds_count\{method="POST",route="\/accounts",status="2\d\d"\} \d+$/m,
      )
      if (hasPromtool) expect(execFileSync('promtool', ['check', 'metrics'], { input: metrics })).toHaveLength(0)
      fs.writeFileSync(path.join(net.dir, 'services.json'), JSON.stringify({ bank: bankHttp }))

      const auditorProcess = await serve('auditor')
      const payments = [tokens.slice(0, 2), tokens.slice(2, 5), [tokens[0]!, tokens[5]!]].map(of => {
        const payment = payWith(net.ledger.network, alice, of)
        const heading = { network: net.ledger.network, payload: paymentDigest(net.ledger.network, payment), time: 1 }
        const presentation = signStatement(
          {
            kind: 'presentation',
            ...heading,
            signer: vendor.certificate.facts.fingerprint,
            auditor: 'auditor',
            holderSignature: payment.signature,
          },
          vendor.key,
        )
        return {
          ...userPaymentToJson({ certificate: user.certificate.der, payment }),
          presentation: statementToJson(presentation),
          vendorCertificate: certificateToText(vendor.certificate),
        }
      })
      const blockFile = path.join(net.dir, 'block.json')
      fs.writeFileSync(blockFile, JSON.stringify({ payments }))
      const told = json<{ digest: string; answer: string; reason?: string }[]>(
        await run('auditor', 'submit', blockFile),
      )
      expect(told.map(({ answer, reason }) => [answer, reason])).toEqual([
        ['approved', undefined],
        ['approved', undefined],
        ['declined', 'invalid_tokens'],
      ])
      fs.writeFileSync(blockFile, (await run('auditor', 'payload', told[2]!.digest)).output)
      expect(json(await run('auditor', 'submit', blockFile))).toEqual([told[2]])
      expect(json(await run('auditor', 'trust', holder))).toMatchObject({
        gamma: 1,
        blockSize: 5,
        history: [{ beta: 1 }],
      })
      const trustFile = path.join(net.dir, 'trust.json')
      json(await run('auditor', 'trust', holder, '--explain', '--out', trustFile))
      expect(fs.statSync(trustFile).mode & 0o777).toBe(0o600)
      expect(json(await run('verify', trustFile, '--genesis', net.genesisFile))).toMatchObject({ blockSize: 5 })
      expect(json(await run('auditor', 'risk', holder))).toMatchObject({ paid: '4', received: '5', risk: '-1' })
      expect(json(await run('auditor', 'books', '--reconcile'))).toMatchObject({ holds: true })
      const proofFile = path.join(net.dir, 'proof.json')
      const serial = `bank-${publication}-0`
      const proved = await run('auditor', 'proof', serial)
      fs.writeFileSync(proofFile, proved.output)
      const verified = json(await run('verify', proofFile, '--genesis', net.genesisFile))
      expect(verified).toMatchObject({ token: { serial, verdict: '11' } })
      const forged = proved.output.replace(/(?<="verdictRoot":")./, digit => (digit === '0' ? '1' : '0'))
      fs.writeFileSync(proofFile, forged)
      expect(failure(await run('verify', proofFile, '--genesis', net.genesisFile))).toEqual([1, 'bad_proof'])

      const back = returnWith(net.ledger.network, alice, tokens.slice(6))
      const returnFile = path.join(net.dir, 'return.json')
      fs.writeFileSync(returnFile, JSON.stringify(returnToJson(back)))
      expect(json(await run('bank', 'return', returnFile))).toMatchObject({ return: 1, refundedTokens: 3 })

      const blocks = json<unknown[]>(await run('auditor', 'blocks'))
      expect(await terminate(bankProcess)).toBe(0)
      expect(await terminate(auditorProcess)).toBe(0)
      for (const folder of [bank, auditor]) expect(fs.existsSync(path.join(folder, 'run.json'))).toBe(false)

      // no service is running, so the commands read the stores themselves and find the same
      expect(json(await run('auditor', 'blocks', holder, '--quiet'))).toEqual(blocks)
      expect(json(await run('bank', 'issue', holder, '--count', '1', '--publish', '--quiet'))).toMatchObject({
        publication: publication + 1,
      })
      expect(json(await run('bank', 'status', '--quiet'))).toMatchObject({
        publications: publication + 1,
        returns: 1,
        unpublished: 0,
      })
    },
    manyProcessesMs,
  )

  it(
    'are killed and go on',
    async () => {
      const bob = userKey('bob at the command line')
      const first = await serve('bank')
      await party('user', 'bob', bob)
      json(await run('bank', 'deposit', 'bob', '5', '--reference', 'r2'))
      json(await run('bank', 'issue', toHex(bob.publicKey), '--count', '2'))
      first.kill('SIGKILL')
      await once(first, 'exit')
      expect(readRunFile(path.join(bank, 'run.json'))).toBeUndefined()
      await serve('bank')
      const { published } = json<{ published: number[] }>(await run('bank', 'publish'))
      expect(published).toHaveLength(1)
      const { tokens } = json<TokensJson>(await run('bank', 'tokens', String(published[0])))
      expect(tokens).toHaveLength(2)
    },
    manyProcessesMs,
  )
})

describe('a bank does not start with', () => {
  it(
    'a wrong config, genesis, key or certificate',
    async () => {
      const refused = async (): Promise<[number | null, string]> =>
        failure(await runHere('bank', 'serve', '--dir', net.dir))
      changeConfig(bank, { http: { host: '127.0.0.1', port: 99_999 } })
      expect(await refused()).toEqual([2, 'bad_config'])
      bank = writeHome(net, 'bank', { blocksize: 5 })
      expect(await refused()).toEqual([2, 'bad_config'])
      fs.writeFileSync(path.join(bank, 'config.json'), '{')
      expect(await refused()).toEqual([2, 'bad_config'])
      bank = writeHome(net, 'bank')
      fs.chmodSync(path.join(bank, 'key.json'), 0o644)
      expect(await refused()).toEqual([1, 'permission'])
      bank = writeHome(net, 'bank')
      fs.writeFileSync(path.join(bank, 'certificate.pem'), 'nothing')
      expect(await refused()).toEqual([2, 'bad_certificate'])
      bank = writeHome(net, 'bank')
      fs.copyFileSync(path.join(auditor, 'certificate.pem'), path.join(bank, 'certificate.pem'))
      expect(await refused()).toEqual([2, 'bad_config'])
      bank = writeHome(net, 'bank', { genesis: 'genesis.json' })
      fs.writeFileSync(path.join(bank, 'genesis.json'), '{}')
      expect(await refused()).toEqual([2, 'bad_genesis'])
      bank = writeHome(net, 'bank', { peers: 'nobody.json' })
      expect(await refused()).toEqual([2, 'bad_config'])
      expect(failure(await mupib('bank', 'serve', '--dir', '/nowhere/at/all'))).toEqual([2, 'bad_config'])
      bank = writeHome(net, 'bank')
      expect(failure(await run('bank', 'issue', 'nobody', '--count', '1'))).toEqual([2, 'bad_input'])
    },
    manyProcessesMs,
  )

  it(
    'a port that is taken, or a second process',
    async () => {
      const other = createServer()
      other.listen(0, '127.0.0.1')
      await once(other, 'listening')
      const { port } = other.address() as { port: number }
      changeConfig(bank, { http: { host: '127.0.0.1', port } })
      expect(failure(await run('bank', 'serve'))).toEqual([1, 'port_taken'])
      expect(fs.existsSync(path.join(bank, 'run.json'))).toBe(false)
      other.close()
      bank = writeHome(net, 'bank')
      await serve('bank')
      expect(failure(await run('bank', 'serve'))).toEqual([1, 'already_running'])
      // without run.json, the store still shows it
      fs.rmSync(path.join(bank, 'run.json'))
      expect(failure(await run('bank', 'serve', '--quiet'))).toEqual([1, 'store_locked'])
    },
    manyProcessesMs,
  )

  it(
    'nothing of a run.json whose process id is another process by now',
    async () => {
      const left = { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http: 'http://127.0.0.1:1' }
      fs.writeFileSync(path.join(bank, 'run.json'), JSON.stringify(left))
      await serve('bank')
    },
    manyProcessesMs,
  )
})

describe('bad requests', () => {
  it(
    'get an error with a code and the field, and change nothing',
    async () => {
      await serve('auditor')
      const { http } = readRunFile(path.join(auditor, 'run.json'))!
      // an unsigned body cannot be blamed on anybody, so it is refused before it is read
      const ask = async (at: string, init = {}): Promise<[number, string]> => {
        const response = await fetch(`${http}${at}`, init)
        const { error } = (await response.json()) as { error: { code: string } }
        return [response.status, error.code]
      }
      const post = (body: string) =>
        ask('/payments', { method: 'POST', body, headers: { 'content-type': 'application/json' } })
      for (const body of ['{', '{"holder":"xyz"}', `{"x":"${'y'.repeat(9_000_000)}"}`])
        expect(await post(body)).toEqual([401, 'bad_signature'])
      expect(await ask('/nothing')).toEqual([404, 'not_found'])
      expect(await ask(`/payments/${'0'.repeat(64)}?wait=1`)).toEqual([401, 'bad_signature'])
      const bad = path.join(net.dir, 'bad.json')
      fs.writeFileSync(bad, '{"payments":[]}')
      expect(failure(await run('auditor', 'submit', bad))).toEqual([2, 'bad_input'])
      expect(json(await run('auditor', 'status'))).toMatchObject({ queued: 0, users: expect.any(Number) })
    },
    manyProcessesMs,
  )
})

describe('a bank', () => {
  it(
    'serves nobody whose certificate the ledger has revoked',
    async () => {
      await serve('bank')
      const { http } = readRunFile(path.join(bank, 'run.json'))!
      const identity = await identify(net, 'user', 'revoked-user')
      const account = (): Promise<string> =>
        signedCall(
          { identity, checks: new CertificateChecks(identity.roots) },
          { base: http, name: 'bank', role: 'bank' },
          'GET',
          '/account',
        ).then(
          () => 'answered',
          error => (error as MupibError).code,
        )
      expect(await account()).toBe('no_account')
      revoke(net, identity.certificate.facts.fingerprint)
      await eventually(async () => expect(await account()).toBe('certificate_dead'), 10_000)
    },
    manyProcessesMs,
  )
})

it("shows a bank's real state in its metrics, and counts failures from 0", async () => {
  await serve('bank', '--no-spending')
  const { http } = readRunFile(path.join(bank, 'run.json'))!
  const metrics = await (await fetch(`${http}/metrics`)).text()
  expect(metrics.match(/^mupib_state.*$/gm)).toEqual(['mupib_state{state="no-spending"} 1'])
  expect(metrics).toContain('mupib_http_responses_total{status="5xx"} 0')
})
