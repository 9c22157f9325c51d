import * as fs from 'node:fs'
import * as path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest'
import { type Inputs, makeEvidence } from '../../../cli/evidence/make.ts'
import { mupib, type Result } from '../../../cli/testing/programs.ts'
import { verifyFile } from '../../../cli/verify/verify.ts'
import { bytesOfHex } from '../../../proto/bytes.ts'
import { certificateToPem } from '../../../proto/certificates.ts'
import { MupibError } from '../../../proto/errors.ts'
import { parseEvidence } from '../../../proto/evidence/evidence-file.ts'
import { verifyEvidence } from '../../../proto/evidence/verify.ts'
import { type PresentedPayment, paymentDigest } from '../../../proto/payment/payment.ts'
import {
  type AnswerName,
  type Presentation,
  type SignedStatement,
  signStatement,
  statementToJson,
} from '../../../proto/statements.ts'
import { keyOf } from '../../../proto/testing/fixtures.ts'
import type { LooseToken } from '../../../proto/token.ts'
import { groupDigest, signToken } from '../../../proto/token.ts'
import { identityOf } from '../../party/party-home.ts'
import { signedCall } from '../../platform/http/client.ts'
import { CertificateChecks, type Identity } from '../../platform/http/identity.ts'
import { createServer } from '../../platform/http/server.ts'
import { writeRunFile } from '../../platform/runtime/run-file.ts'
import { admit, decideBlock, identify, openAccount } from '../../testing/parties/bank.ts'
import { forged } from '../../testing/parties/evidence.ts'
import { altered, type PaymentParts, payWith, returnWith, writeHome } from '../../testing/parties/homes.ts'
import { PartyWorld } from '../../testing/parties/party-world.ts'
import { until } from '../../testing/waiting.ts'
import { Auditor } from '../auditor.ts'
import { openAuditorHome } from '../home.ts'
import { tokenProof } from '../reports/tokens.ts'
import { createAuditorServer } from '../service.ts'
import { TrustStore } from '../trust/trust-store.ts'
import * as shown from './findings.ts'

const w0 = 6

let world: PartyWorld
let auditor: Auditor
let second: Auditor
let kiosk: Identity
let cinema: Identity
let users = 0
const bases = new Map<Auditor, string>()

/** Starts an auditor. It answers others once it serves. */
async function open(name: string): Promise<Auditor> {
  const folder = writeHome(world.net, 'auditor', { trust: { w0 } }, name)
  const opened = await Auditor.open({ extensions: [], home: openAuditorHome(folder) })
  world.onClose(() => opened.close())
  return opened
}

async function serve(which: Auditor): Promise<void> {
  const { home, checks } = which
  const server = createAuditorServer(which, { identity: identityOf(home), checks })
  const http = await world.serve(home.name, server)
  bases.set(which, http)
  writeRunFile(home.runFile, { pid: process.pid, startedAt: '', peerId: '', multiaddrs: [], http })
}

beforeAll(async () => {
  world = await PartyWorld.start({ moreAuditors: ['auditor-2'] })
  auditor = await open('auditor')
  second = await open('auditor-2')
  kiosk = await identify(world.net, 'vendor', 'kiosk')
  cinema = await identify(world.net, 'vendor', 'cinema')
  await serve(second)
}, 60_000)

afterEach(() => {
  vi.useRealTimers()
})

afterAll(() => world.close())

/** Creates a user with this many tokens, and returns how it pays. */
async function newUser(count: number) {
  users += 1
  const { key, certificate } = await openAccount(world.bank, world.net, 'user', `user-${users}`, count)
  const tokens = count === 0 ? [] : (await world.bank.issueFinal({ holder: key.publicKey, count })).tokens
  const pay = (of: readonly LooseToken[], parts: PaymentParts = {}) =>
    payWith(world.net.ledger.network, key, of, { vendor: 'kiosk', ...parts })
  return { name: certificate.name, key, certificate, tokens, pay }
}
type User = Awaited<ReturnType<typeof newUser>>

function presentationOf(payment: PresentedPayment, by: Identity, parts: Partial<Presentation> = {}) {
  const { network } = world.net.ledger
  const heading = { network, signer: by.certificate.facts.fingerprint, payload: paymentDigest(network, payment) }
  const content = { auditor: payment.auditor, holderSignature: payment.signature, time: Date.now() }
  return signStatement({ kind: 'presentation', ...heading, ...content, ...parts }, by.key)
}

/** Presents a payment; returns the last answer, or why it was refused. */
async function present(
  { certificate }: User,
  payment: PresentedPayment,
  to: Auditor = auditor,
  by: Identity = kiosk,
  presentation: SignedStatement<Presentation> = presentationOf(payment, by, { auditor: to.home.name }),
): Promise<string> {
  try {
    const { statement } = await to.intake.present(
      { certificate: certificate.der, payment, presentation },
      by.certificate,
    )
    const last = statement.answer === 'pending' ? await to.authorization(statement.payload) : undefined
    return (last?.statement ?? statement).answer
  } catch (error) {
    if (error instanceof MupibError) return error.code
    throw error
  }
}

const findings = async (of: Auditor = auditor): Promise<string[]> =>
  (await of.accusations.all()).map(piece => JSON.stringify(piece))

/** Does the work and returns the kinds of new evidence, after checking that all of it holds. */
async function newlyFound(work: () => Promise<unknown>, of: Auditor = auditor): Promise<string[]> {
  const before = new Set(await findings(of))
  await work()
  const after = await findings(of)
  expect(await findings(of)).toEqual(after)
  return after
    .filter(json => !before.has(json))
    .map(json => {
      const { kind, guilty, charged } = verifyEvidence(parseEvidence(json), world.net.genesis)
      return `${kind} ${guilty!.name}${charged ? ' charged' : ''}`
    })
    .sort()
}

describe('an auditor', () => {
  it('holds to vendors what they presented', async () => {
    const user = await newUser(3)
    const payment = user.pay(user.tokens.slice(0, 1))
    const sell = async (): Promise<void> => {
      expect(await present(user, payment, auditor, kiosk, presentationOf(payment, kiosk, { time: 1 }))).toBe('approved')
      expect(await present(user, payment, auditor, kiosk, presentationOf(payment, kiosk, { time: 2 }))).toBe('approved')
    }
    expect(await newlyFound(sell)).toEqual(['double_selling kiosk'])
    expect(await newlyFound(sell)).toEqual([])
    const stolen = user.pay(user.tokens.slice(1, 2))
    expect(
      await newlyFound(async () => expect(await present(user, stolen, auditor, cinema)).toBe('wrong_role')),
    ).toEqual(['stolen_payload cinema'])
    const madeUp = forged(user.pay(user.tokens.slice(2)), world.net.ledger.network)
    expect(await newlyFound(async () => expect(await present(user, madeUp)).toBe('bad_signature'))).toEqual([
      'forgery kiosk',
    ])
    // it was stolen and then forged, so anybody could have made it up
    expect(await newlyFound(() => present(user, madeUp, auditor, cinema))).toEqual([])
  })

  it('holds one piece for each pair of payments to a user who spends twice, and nothing to one who spends once', async () => {
    const user = await newUser(6)
    const [one, two] = [user.pay(user.tokens.slice(0, 2)), user.pay(user.tokens.slice(2, 3))]
    const honest = async (): Promise<void> => {
      for (const payment of [one, two]) expect(await present(user, payment)).toBe('approved')
      await auditor.queues.flush()
      // the wallet, or its vendor, repeats the signed messages
      const again = presentationOf(one, kiosk, { time: 1 })
      for (let times = 0; times < 2; times++) await present(user, one, auditor, kiosk, again)
      await auditor.queues.flush()
    }
    expect(await newlyFound(honest)).toEqual(['double_selling kiosk'])
    const cheat = async (): Promise<void> => {
      expect(await present(user, user.pay(user.tokens.slice(0, 4)))).toBe('approved')
      await auditor.queues.flush()
    }
    expect(await newlyFound(cheat)).toEqual([
      `double_spending ${user.name} charged`,
      `double_spending ${user.name} charged`,
    ])
  })

  it('sets a payment against only a few of the earlier ones whose tokens it spends again', async () => {
    const user = await newUser(6)
    for (const token of user.tokens) await present(user, user.pay([token]))
    await auditor.queues.flush()
    expect(
      await newlyFound(() => present(user, user.pay(user.tokens)).then(() => auditor.queues.flush())),
    ).toHaveLength(4)
  })

  it('finds the one earlier payment that it has behind several that it has not', async () => {
    const user = await newUser(5)
    const { network } = world.net.ledger
    for (const token of user.tokens.slice(0, 4)) {
      await world.bank.returnTokens(returnWith(network, user.key, [token]))
    }
    await present(user, user.pay(user.tokens.slice(4)))
    await auditor.queues.flush()
    const cheat = () => present(user, user.pay(user.tokens)).then(() => auditor.queues.flush())
    expect(await newlyFound(cheat)).toEqual([`double_spending ${user.name} charged`])
    const steps = vi.spyOn(TrustStore.prototype, 'steps')
    await findings()
    expect(steps).toHaveBeenCalledOnce()
    steps.mockRestore()
  })

  it('proves one unsigned payment of a block, and only of a few blocks', async () => {
    const user = await newUser(7)
    const { ledger, genesis } = world.net
    const { fingerprint } = genesis.members.find(({ name }) => name === 'auditor-2')!.certificate
    const unsigned = user.tokens.map(token => forged(user.pay([token], { auditor: 'auditor-2' }), ledger.network))
    for (const block of [unsigned.slice(0, 3), ...unsigned.slice(3).map(one => [one])])
      decideBlock(ledger, user.key, block, false, fingerprint)
    expect(await newlyFound(() => present(user, user.pay(user.tokens)))).toEqual(Array(4).fill('forgery auditor-2'))
  })

  it('lists a megabyte or so about one party, and still all about the others', async () => {
    const user = await newUser(1_000)
    const thief = await identify(world.net, 'vendor', 'thief')
    const found = await newlyFound(async () => {
      for (let left = 0; left < 12; left++) await present(user, user.pay(user.tokens.slice(left)), auditor, thief)
      await present(user, user.pay(user.tokens.slice(0, 1)), auditor, cinema)
    })
    expect(found).toContain('stolen_payload cinema')
    expect(found.filter(piece => piece === 'stolen_payload thief').length).toBeLessThan(8)
  })

  it('holds unpublished tokens to the bank that signed them; the user whose payment is rejected spends its others elsewhere', async () => {
    const user = await newUser(6)
    const group = { ...user.tokens[0]!.group, publication: 9_999 }
    const digest = groupDigest(bytesOfHex(world.net.ledger.network), group)
    const unpublished = [0, 1].map(index => ({ group, index, signature: signToken(digest, index, keyOf('bank')) }))
    const reject = async (): Promise<void> => {
      expect(await present(user, user.pay([...unpublished, altered(user.tokens[5]!)]))).toBe('approved')
      expect(await present(user, user.pay(user.tokens.slice(0, 3)))).toBe('declined')
    }
    expect(await newlyFound(reject)).toEqual(['bank_unpublished bank'])
    const elsewhere = async (): Promise<void> => {
      expect(await present(user, user.pay(user.tokens.slice(0, 3), { auditor: 'auditor-2' }), second)).toBe('approved')
      await second.queues.flush()
    }
    expect(await newlyFound(elsewhere, second)).toEqual([])
    expect(await newlyFound(async () => {})).toEqual([])
  })

  it('needs no help from a bank that has another certificate than in genesis', async () => {
    const user = await newUser(1)
    const { certificate, key } = await identify(world.net, 'bank', 'bank', keyOf('bank'))
    admit(world.net, certificate, user.tokens[0]!.group.value)
    await until(() => auditor.home.members.bankOf(certificate.facts.fingerprint), 1_000)
    const group = { ...user.tokens[0]!.group, bank: certificate.facts.fingerprint, publication: 9_998 }
    const signature = signToken(groupDigest(bytesOfHex(world.net.ledger.network), group), 0, key)
    const pay = async (): Promise<void> => {
      await present(user, user.pay([{ group, index: 0, signature }]))
      await auditor.queues.flush()
    }
    expect(await newlyFound(pay)).toEqual(['bank_unpublished bank'])
  })

  it('asks another for the first payment, and does without while that is silent', async () => {
    const user = await newUser(3)
    const [first, sold] = [user.pay(user.tokens.slice(0, 1)), user.pay(user.tokens.slice(2))]
    for (const payment of [first, sold]) expect(await present(user, payment)).toBe('approved')
    await auditor.queues.flush()
    const spendAgain = async (): Promise<void> => {
      expect(await present(user, user.pay(user.tokens.slice(0, 2), { auditor: 'auditor-2' }), second)).toBe('approved')
      await second.queues.flush()
      // the vendor presents to one auditor what is meant for the other
      expect(await present(user, sold, second)).toBe('declined')
    }
    expect(await newlyFound(spendAgain, second)).toEqual([])
    // what the holder did not sign is no answer, and must not close the case
    const { payload } = auditor.intake
    const lying = vi.spyOn(auditor.intake, 'payload').mockImplementation((...asked) => {
      const kept = payload.apply(auditor.intake, asked)
      return { ...kept, payment: forged(kept.payment, world.net.ledger.network) }
    })
    expect(await newlyFound(() => serve(auditor), second)).toEqual([])
    // nor is another payment under the genuine signature
    lying.mockImplementation((...asked) => {
      const kept = payload.apply(auditor.intake, asked)
      return { ...kept, payment: { ...kept.payment, time: kept.payment.time + 1 } }
    })
    expect(await newlyFound(async () => {}, second)).toEqual([])
    // nor a payment without its presentation
    const log = vi.spyOn(second.context, 'log')
    const { presentedMaterial } = shown
    const partial = vi.spyOn(shown, 'presentedMaterial')
    partial.mockImplementation(kept => ({ ...presentedMaterial(kept), presentation: undefined }))
    await findings(second).finally(() => partial.mockRestore())
    expect(log).toHaveBeenCalledWith(expect.objectContaining({ kind: 'not_shown', code: 'bad_input' }))
    // an auditor that lacks a payment is asked for the others, and for that one again next time
    lying.mockClear().mockImplementation(() => {
      throw new MupibError('not_found', 'not here')
    })
    for (const calls of [2, 4]) {
      await findings(second)
      expect(lying).toHaveBeenCalledTimes(calls)
    }
    const found = await newlyFound(async () => lying.mockRestore(), second)
    expect(found).toEqual(['double_selling kiosk', `double_spending ${user.name} charged`])
  })

  it('shows it to its operator only', async () => {
    const checks = new CertificateChecks(auditor.home.roots)
    const peer = { base: bases.get(auditor)!, name: 'auditor', role: 'auditor' } as const
    const ask = (identity: Identity) => signedCall<unknown[]>({ identity, checks }, peer, 'GET', '/findings')
    const bank = await identify(world.net, 'bank', 'bank', keyOf('bank'))
    expect((await ask(identityOf(auditor.home))).length).toBeGreaterThan(3)
    const { key, certificate } = await newUser(0)
    for (const identity of [identityOf(second.home), bank, kiosk, { ...kiosk, key, certificate }])
      await expect(ask(identity)).rejects.toMatchObject({ code: 'wrong_role' })
  })
})

const json = <T>({ output, errors, exitCode }: Result): T => {
  expect([exitCode, exitCode === 0 ? '' : errors]).toEqual([0, ''])
  return JSON.parse(output) as T
}

it('users and vendors make evidence of the files that they have', async () => {
  const { dir, genesisFile, ledger } = world.net
  const run = (...args: string[]): Promise<Result> => mupib(...args, '--dir', dir)
  const file = (name: string, content?: unknown): string => {
    const at = path.join(dir, name)
    if (content !== undefined) fs.writeFileSync(at, JSON.stringify(content))
    return at
  }
  const user = await newUser(1)
  const payment = user.pay(user.tokens)
  const presentation = presentationOf(payment, kiosk)
  await present(user, payment, auditor, kiosk, presentation)
  await auditor.queues.flush()
  const digest = paymentDigest(ledger.network, payment)
  const rule = (answer: AnswerName, payload = digest) => {
    const heading = { network: ledger.network, signer: auditor.home.fingerprint, payload, time: Date.now() }
    return statementToJson(
      signStatement({ kind: 'authorization', ...heading, answer, reason: '', block: 0 }, auditor.home.key),
    )
  }
  const proof = file('proof.json', await tokenProof(auditor, serialOf(user.tokens[0]!), undefined))
  const kept = file('kept.json', json(await run('auditor', 'payload', digest)))
  const other = file('other.json', statementToJson(presentationOf(payment, kiosk, { time: 1 })))
  const plain = file('plain.json', statementToJson(presentation))
  // in the form in which wallets list their payments
  const history = file('history.json', [
    { authorization: rule('not_queued') },
    { authorization: rule('approved', '00'.repeat(32)) },
  ])
  const delivered = file('delivered.json', { evidence: { authorization: rule('approved') } })
  const certificate = file('kiosk.pem')
  fs.writeFileSync(certificate, certificateToPem(kiosk.certificate))
  const made = file('made.json')
  const mupibMakes = (kind: string, ...inputs: string[]) => run('evidence', 'make', kind, '--out', made, ...inputs)
  for (const [kind, guilty, ...inputs] of [
    ['broken_authorization', 'auditor auditor', '--authorization', history, '--proof', proof],
    ['double_selling', 'vendor kiosk', '--presentation', other, '--other', plain, '--certificate', certificate],
  ] as const) {
    expect(json(await mupibMakes(kind, ...inputs))).toMatchObject({ kind, guilty, file: made })
    expect(verifyFile(made, genesisFile).result).toMatchObject({ holds: true, kind })
    fs.rmSync(made)
  }
  const make = (kind: string, inputs: Inputs) => makeEvidence(kind, inputs, genesisFile, made)
  expect(make('broken_authorization', { authorization: history, otherAuthorization: delivered }).guilty).toBe(
    'auditor auditor',
  )
  // the auditor keeps the vendor's certificate with the payment
  expect(make('double_selling', { presentation: other, other: kept }).guilty).toBe('vendor kiosk')
  fs.rmSync(made)
  const hostile = path.join(world.net.dir, 'hostile.json')
  fs.writeFileSync(hostile, '{"terms":{"toString":1}}')
  for (const [code, kind, inputs] of [
    ['bad_input', 'bad_lock', { misconduct: hostile }],
    ['bad_proof', 'broken_authorization', { authorization: delivered, proof }],
    ['bad_proof', 'double_selling', { presentation: kept, other: kept }],
    ['bad_input', 'broken_authorization', { authorization: kept, proof }],
    ['bad_proof', 'forgery', { proof }],
    ['bad_input', 'stolen_payload', { proof }],
  ] as const)
    expect(() => make(kind, inputs)).toThrow(expect.objectContaining({ code }))
  expect(() => make('double_selling', { proof })).toThrow('is made of --presentation with --other')
  expect(() => make('bad_lock', { misconduct: proof })).toThrow('shows no misconduct in a channel')
  for (const vendorCertificate of ['AAAA', 'A'.repeat(10_000)]) {
    const damaged = file('damaged.json', { ...JSON.parse(fs.readFileSync(plain, 'utf8')), vendorCertificate })
    expect(() => make('double_selling', { presentation: other, other: damaged })).toThrow(`${damaged} cannot be read`)
  }
  expect(fs.existsSync(made)).toBe(false)
  const validator = createServer({ identity: kiosk, checks: new CertificateChecks(kiosk.roots) })
  validator.get('/evidence', { config: { access: 'anyone' } }, async () => [])
  const http = await world.serve('validator', validator)
  const listed = json<{ kind: string }[]>(await run('evidence', 'list', '--http', http))
  expect(new Set(listed.map(({ kind }) => kind))).toEqual(
    new Set(['double_selling', 'stolen_payload', 'forgery', 'double_spending', 'bank_unpublished']),
  )
  const config = path.join(dir, 'auditor', 'config.json')
  const sound = fs.readFileSync(config)
  onTestFinished(() => fs.writeFileSync(config, sound))
  fs.writeFileSync(config, '{')
  expect((await run('evidence', 'list', '--http', http)).errors).toContain('evidence may be missing')
}, 200_000)

const serialOf = ({ group, index }: LooseToken): string => `bank-${group.publication}-${index}`

it('an auditor holds to itself what expired in its queue', async () => {
  const user = await newUser(1)
  const late = async (): Promise<void> => {
    expect(await present(user, user.pay(user.tokens))).toBe('approved')
    vi.useFakeTimers({ toFake: ['Date'], now: user.tokens[0]!.group.expiry + 1 })
    await auditor.queues.flush()
  }
  expect(await newlyFound(late)).toEqual(['expired_in_queue auditor'])
})

it('a vendor cannot hide behind findings that prove nothing', async () => {
  const user = await newUser(1)
  const before = await findings(second)
  const junk = payWith(world.net.ledger.network, keyOf('nobody'), user.tokens, { vendor: 'another' })
  await Promise.all(Array.from({ length: 1_000 }, () => present(user, junk, second, cinema)))
  const payment = user.pay(user.tokens, { vendor: 'cinema', auditor: 'auditor-2' })
  for (const time of [1, 2]) await present(user, payment, second, cinema, presentationOf(payment, cinema, { time }))
  const found = (await findings(second)).filter(piece => !before.includes(piece))
  expect(found.map(piece => parseEvidence(piece).accusation.kind)).toEqual(['double_selling'])
}, 60_000)
