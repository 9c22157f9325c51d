import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import type { Identity } from '../../node/platform/http/identity.ts'
import type { TestNetwork } from '../../node/testing/client.ts'
import { admit, identify } from '../../node/testing/parties/bank.ts'
import { forged, Scene } from '../../node/testing/parties/evidence.ts'
import { altered } from '../../node/testing/parties/homes.ts'
import { createBlock, encodeProposal, type Proposal, signProposal } from '../chain.ts'
import { zeroDigest } from '../crypto/hash.ts'
import { createRootCertificate, issueCertificate } from '../issuing.ts'
import { createProof } from '../proof.ts'
import { authorityNamed } from '../testing/charters.ts'
import { digestOfName, keyOf, start } from '../testing/fixtures.ts'
import { evidenceId, evidenceToJson, parseEvidence } from './evidence-file.ts'
import type { Accusation } from './kinds.ts'
import { createFinding, verifyEvidence } from './verify.ts'

let scene: Scene

beforeEach(async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() })
  scene = await Scene.set()
})
afterEach(() => {
  vi.useRealTimers()
})

const certificates = () => {
  const { alice, kiosk, cinema, auditor, otherAuditor } = scene
  return [alice, kiosk, cinema, auditor, otherAuditor].map(({ certificate }) => certificate)
}

/** Creates a file of the accusation, reads it again, and returns what it proves. */
function judge(accusation: Accusation) {
  const { genesis } = scene.ledger
  const { id, json, verified } = createFinding(accusation, certificates(), genesis)
  const read = parseEvidence(json)
  expect([evidenceToJson(read), evidenceId(read)]).toEqual([json, id])
  expect(verifyEvidence(read, genesis)).toEqual(verified)
  return verified
}

function refuse(accusation: Accusation, why: RegExp): void {
  expect(() => judge(accusation)).toThrow(
    expect.objectContaining({ code: 'bad_proof', message: expect.stringMatching(why) }),
  )
}

const as = (name: string, role: string, charged = false) =>
  expect.objectContaining({ guilty: expect.objectContaining({ name, role }), charged })

describe('vendors', () => {
  it('that present one payment twice sold it twice', () => {
    const { kiosk, cinema } = scene
    const payment = scene.pay(scene.issue(2))
    const first = scene.present(kiosk, payment)
    const sold = (second: typeof first): Accusation => ({ kind: 'double_selling', presentations: [first, second] })
    expect(judge(sold(scene.present(kiosk, payment, { auditor: 'other-auditor' })))).toEqual(as('kiosk', 'vendor'))
    expect(judge(sold(scene.present(kiosk, payment, { time: 1 }))).statement).toMatch(
      /kiosk presented .*double selling/,
    )
    refuse(sold(first), /repeat/)
    refuse(sold(scene.present(kiosk, payment)), /repeat/)
    // the holder can create another valid signature at any time
    refuse(sold(scene.present(kiosk, payment, { holderSignature: new Uint8Array(64) })), /repeat/)
    refuse(sold(scene.present(cinema, payment, { time: 1 })), /two vendors/)
    refuse(sold(scene.present(kiosk, scene.pay(payment.tokens))), /two payments/)
    // an auditor puts another holder's signature into the vendor's statement
    const swapped = scene.present({ ...kiosk, key: keyOf('auditor') }, forged(payment, scene.network))
    refuse(sold(swapped), /kiosk did not sign/)
    refuse(sold(scene.present(kiosk, payment, { network: digestOfName('elsewhere') })), /another network/)
  })

  it('that name another certificate than their own are found by their key', () => {
    const payment = scene.pay(scene.issue(1))
    const [first, second] = [1, 2].map(time => scene.present(scene.kiosk, payment, { time, signer: 'ab'.repeat(32) }))
    expect(judge({ kind: 'double_selling', presentations: [first!, second!] })).toEqual(as('kiosk', 'vendor'))
  })

  it('that no root certified are nobody', async () => {
    const [key, validity] = [keyOf('false root'), { notBefore: start, notAfter: start + 1e11 }]
    const issuer = await createRootCertificate({ name: 'authority', key, ...validity })
    const request = { issuer, issuerKey: key, name: 'kiosk', role: 'vendor', ...validity } as const
    const certificate = await issueCertificate({ ...request, publicKey: key.publicKey })
    const framed = { ...scene.kiosk, key, certificate }
    const payment = scene.pay(scene.issue(1))
    const accusation: Accusation = {
      kind: 'double_selling',
      presentations: [scene.present(framed, payment), scene.present(framed, payment, { time: 1 })],
    }
    refuse(accusation, /is not in the evidence/)
    expect(() => createFinding(accusation, [certificate], scene.ledger.genesis)).toThrow(/no root certificate issued/)
    expect(() => createFinding({ ...accusation }, [scene.alice.certificate], scene.ledger.genesis)).toThrow(
      /not in the evidence/,
    )
  })

  it('that present a payment to another stole it', () => {
    const { kiosk, cinema, network } = scene
    const payment = scene.pay(scene.issue(2))
    const stolen = (parts: object = {}): Accusation => ({
      kind: 'stolen_payload',
      presentation: scene.present(cinema, payment),
      payment,
      ...parts,
    })
    expect(judge(stolen())).toEqual(as('cinema', 'vendor'))
    refuse(stolen({ presentation: scene.present(kiosk, payment) }), /names kiosk/)
    // the digest binds the purchase, so no purchase that names another vendor fits
    const details = { ...payment.details, vendor: 'cinema' }
    refuse(
      stolen({ presentation: scene.present(kiosk, payment), payment: scene.pay(payment.tokens, details) }),
      /another payment/,
    )
    const bad = forged(payment, network)
    refuse(stolen({ payment: bad }), /not the one that the vendor presented/)
    refuse(stolen({ presentation: scene.present(cinema, bad), payment: bad }), /would be a forgery/)
  })

  it('that present what the holder did not sign are forgers, whatever an auditor puts beside it', () => {
    const { kiosk, network } = scene
    const payment = scene.pay(scene.issue(1))
    const bad = forged(payment, network)
    const accusation = (of: typeof payment, beside = of): Accusation => ({
      kind: 'forgery',
      presentation: scene.present(kiosk, of),
      payment: beside,
    })
    expect(judge(accusation(bad))).toEqual(as('kiosk', 'vendor'))
    refuse(accusation(payment), /did sign/)
    refuse(accusation(payment, bad), /not the one that the vendor presented/)
    const otherHolder = payment.tokens.map(token => ({
      ...token,
      group: { ...token.group, holder: keyOf('mallory').publicKey },
    }))
    refuse(accusation(payment, { ...payment, tokens: otherHolder }), /another payment/)
  })
})

describe('users', () => {
  it('that spend a token in two payments, or return it and spend it, are charged', () => {
    const [a, b, c] = scene.issue(3)
    const [first, second, unrelated] = [scene.pay([a!, b!]), scene.pay([c!, b!]), scene.pay([a!])]
    scene.decide([first])
    const proof = scene.decide([second])(0, 1)
    const spent = (parts: object = {}): Accusation => ({ kind: 'double_spending', first, second, proof, ...parts })
    expect(judge(spent())).toEqual(as('alice', 'user', true))
    refuse(spent({ first: unrelated }), /another payment/)
    refuse(spent({ second: first }), /verdict is about another payment/)
    refuse(spent({ first: forged(first, scene.network) }), /did not sign the first/)
    refuse(spent({ second: forged(second, scene.network) }), /did not sign the second/)
    expect(() => createFinding(spent(), [], scene.ledger.genesis)).toThrow(/certificate of the user/)
    const forgedSecond = forged(scene.pay([b!]), scene.network)
    const uncharged = scene.decide([forgedSecond])(0, 0)
    refuse(spent({ second: forgedSecond, proof: uncharged }), /did not charge/)
    const [d] = scene.issue(1)
    const back = scene.giveBack([d!])
    const again = scene.pay([d!])
    expect(judge(spent({ first: back, second: again, proof: scene.decide([again])(0, 0) })).charged).toBe(true)
  })

  it('do not get away with a token of somebody else in the first payment', () => {
    const [token] = scene.issue(1)
    const invented = { ...token!, index: 77, group: { ...token!.group, holder: scene.kiosk.key.publicKey } }
    const [first, second] = [scene.pay([token!, invented]), scene.pay([token!])]
    scene.decide([first])
    const accusation = { kind: 'double_spending', first, second, proof: scene.decide([second])(0, 0) } as const
    expect(createFinding(accusation, [scene.alice.certificate], scene.ledger.genesis).verified.guilty.name).toBe(
      'alice',
    )
  })

  it('are charged without the certificate of the auditor, which may be newer than genesis', async () => {
    const { ledger, alice } = scene
    const net = { genesis: ledger.genesis, ledger } as TestNetwork
    const renewed = await identify(net, 'auditor', 'auditor', keyOf('auditor'))
    admit(net, renewed.certificate)
    const [token] = scene.issue(1)
    const [first, second] = [scene.pay([token!]), scene.pay([token!])]
    scene.decide([first])
    const proof = scene.decide([second], false, renewed.certificate.facts.fingerprint)(0, 0)
    const accusation: Accusation = { kind: 'double_spending', first, second, proof }
    expect(createFinding(accusation, [alice.certificate], ledger.genesis).verified).toEqual(as('alice', 'user', true))
  })

  it('are not charged for a repeat, nor for tokens of a rejected payment', () => {
    const [a, b] = scene.issue(2)
    const [once, more] = [scene.pay([a!]), scene.pay([a!])]
    scene.decide([once])
    const repeated: Accusation = {
      kind: 'double_spending',
      first: more,
      second: once,
      proof: scene.decide([once])(0, 0),
    }
    refuse(repeated, /a repeat/)
    refuse({ ...repeated, first: once }, /a repeat/)
    const rejected = scene.pay([b!, altered(b!)])
    scene.decide([rejected], true)
    const elsewhere = scene.pay([b!])
    const proof = scene.decide([elsewhere])(0, 0)
    refuse({ kind: 'double_spending', first: rejected, second: elsewhere, proof }, /no duplicate \(11\)/)
  })
})

describe('banks', () => {
  it('that sign a token and publish none or another are guilty; a token that they did not sign is not theirs', () => {
    const [hidden] = scene.issue(1, { published: false, publication: 7 })
    const accusation = (token = hidden!, reading = 0): Accusation => {
      const payment = scene.pay([token])
      return { kind: 'bank_unpublished', payment, proof: scene.decide([payment])(0, reading) }
    }
    expect(judge(accusation())).toEqual(as('bank', 'bank'))
    refuse(accusation(altered(hidden!)), /did not sign the token/)
    const [shown] = scene.issue(1)
    refuse(accusation(shown!), /did not miss its publication \(valid\)/)
    const [twin] = scene.issue(1, { published: false, publication: shown!.group.publication, issuedAt: Date.now() - 1 })
    expect(judge(accusation(twin!)).statement).toMatch(/published another one/)
    const two = (first = shown!, second = twin!): Accusation => ({ kind: 'bank_two_tokens', first, second })
    expect(judge(two())).toEqual(as('bank', 'bank'))
    refuse(two(shown!, shown!), /one token twice/)
    refuse(two(shown!, hidden!), /two serials/)
    refuse(two(shown!, altered(shown!)), /did not sign/)
  })
})

describe('auditors', () => {
  it('that let a token expire after they took it bear that', () => {
    const { auditor, otherAuditor } = scene
    const [token] = scene.issue(1, { lifeMs: 1_000 })
    const payment = scene.pay([token!])
    const authorization = scene.rule(auditor, payment, 'approved')
    vi.setSystemTime(Date.now() + 5_000)
    const proof = scene.decide([payment])(0, 0)
    const expired = (parts: object = {}): Accusation => ({
      kind: 'expired_in_queue',
      authorization,
      payment,
      proof,
      ...parts,
    })
    expect(judge(expired())).toEqual(as('auditor', 'auditor'))
    refuse(expired({ authorization: scene.rule(auditor, payment, 'pending') }), /after the token had expired/)
    refuse(expired({ authorization: scene.rule(otherAuditor, payment, 'pending', 1) }), /two auditors/)
    refuse(expired({ authorization: scene.rule(auditor, payment, 'declined', 1) }), /did not take/)
    const other = scene.pay(scene.issue(1))
    const inTime = scene.decide([other])(0, 0)
    refuse(
      expired({ authorization: scene.rule(auditor, other, 'pending'), payment: other, proof: inTime }),
      /did not expire/,
    )
    refuse(expired({ payment: other, proof: inTime }), /another payment/)
  })

  it('that put into a block what its holder had not signed for them are guilty of it', () => {
    const [a, b, c, d] = scene.issue(4)
    const good = scene.pay([a!, altered(b!)])
    const made = forged(scene.pay([b!]), scene.network)
    const stolen = scene.pay([c!], { auditor: 'other-auditor' })
    const prove = scene.decide([good, made, stolen, scene.pay([d!])])
    for (const payment of [1, 2])
      expect(judge({ kind: 'forgery', proof: prove(payment) })).toEqual(as('auditor', 'auditor'))
    for (const payment of [0, 3]) refuse({ kind: 'forgery', proof: prove(payment) }, /the holder did sign/)
    scene.giveBack(scene.issue(1))
    const returned = scene.ledger.answers.get(scene.ledger.order.at(-1)!.digest)!
    refuse(
      { kind: 'forgery', proof: createProof(returned, scene.network, { transaction: 0 }) },
      /no block of an auditor/,
    )
  })

  it('are held to their authorizations, and not to those that follow from a verdict', () => {
    const { auditor, otherAuditor } = scene
    const [a, b] = scene.issue(2)
    const payment = scene.pay([a!])
    const authorization = scene.rule(auditor, payment, 'not_queued')
    vi.setSystemTime(Date.now() + 1_000)
    const proof = scene.decide([payment])(0)
    const broken = (parts: object = {}): Accusation =>
      ({ kind: 'broken_authorization', authorization, proof, ...parts }) as Accusation
    expect(judge(broken())).toEqual(as('auditor', 'auditor'))
    // the payment was consumed and then given up, so the holder would spend the tokens again and be charged
    expect(judge(broken({ authorization: scene.rule(auditor, payment, 'declined', Date.now() + 9_000) }))).toEqual(
      as('auditor', 'auditor'),
    )
    refuse(broken({ authorization: scene.rule(auditor, payment, 'approved', 1) }), /did not give/)
    refuse(broken({ authorization: scene.rule(otherAuditor, payment, 'declined', 1) }), /two auditors/)
    refuse(broken({ authorization: scene.rule(auditor, scene.pay([b!]), 'declined', 1) }), /another payment/)
    const pending = scene.pay([b!, altered(b!)])
    const verdict = scene.decide([pending], true)(0)
    vi.setSystemTime(Date.now() + 1_000)
    refuse(broken({ authorization: scene.rule(auditor, pending, 'declined'), proof: verdict }), /follows the block/)
    expect(
      judge(broken({ authorization: scene.rule(auditor, pending, 'declined', 1), proof: verdict })).guilty?.name,
    ).toBe('auditor')
  })

  it('do not get away by rejecting a payment with one key and using it with another', async () => {
    const { genesis } = scene.ledger
    const { auditor } = scene
    const next = await identify({ genesis, ledger: scene.ledger } as TestNetwork, 'auditor', 'auditor', keyOf('next'))
    const payment = scene.pay(scene.issue(1))
    const authorization = scene.rule(next, payment, 'declined')
    const accusation: Accusation = { kind: 'broken_authorization', authorization, proof: scene.decide([payment])(0) }
    expect(createFinding(accusation, [auditor.certificate, next.certificate], genesis).verified).toMatchObject({
      guilty: { role: 'auditor', name: 'auditor' },
      statement: expect.stringContaining('with two keys'),
    })
  })

  it('sign no two final authorizations of one payment', () => {
    const { auditor, otherAuditor } = scene
    const payment = scene.pay(scene.issue(1))
    const deliver = scene.rule(auditor, payment, 'approved')
    const two = (second: typeof deliver, first = deliver): Accusation => ({
      kind: 'broken_authorization',
      authorizations: [first, second],
    })
    expect(judge(two(scene.rule(auditor, payment, 'declined')))).toEqual(as('auditor', 'auditor'))
    for (const answer of ['approved', 'pending'] as const)
      refuse(two(scene.rule(auditor, payment, answer)), /do not contradict/)
    refuse(two(scene.rule(auditor, payment, 'pending'), scene.rule(auditor, payment, 'declined')), /do not contradict/)
    refuse(two(scene.rule(otherAuditor, payment, 'declined')), /two auditors/)
    refuse(two(scene.rule(auditor, scene.pay(payment.tokens), 'declined')), /two payments/)
  })
})

function proposal(content: string, key = keyOf('validator-1'), view = 5): Uint8Array {
  const parts = { height: 3, view, parent: zeroDigest, parentOutcome: zeroDigest, time: start }
  const block = createBlock({ network: scene.network, ...parts }, [digestOfName(content)])
  const signature = signProposal(scene.network, block, key)
  const whole: Proposal = { block, signature, parentCertificate: undefined, nullifications: [] }
  return encodeProposal(whole)
}

describe('validators', () => {
  it('sign one vote of a kind and one proposal in a view; a number used twice is only told', () => {
    const vote: Scene['vote'] = (...of) => scene.vote(...of)
    const votes = (first: Uint8Array, second: Uint8Array): Accusation => ({ kind: 'two_votes', first, second })
    expect(judge(votes(vote('notarize', 'a'), vote('notarize', 'b')))).toEqual(as('validator-2', 'validator'))
    expect(judge(votes(vote('finalize', 'a'), vote('nullify', '')))).toEqual(as('validator-2', 'validator'))
    refuse(votes(vote('notarize', 'a'), vote('nullify', '')), /do not contradict/)
    refuse(votes(vote('notarize', 'a'), vote('notarize', 'a')), /do not contradict/)
    refuse(votes(vote('notarize', 'a'), vote('notarize', 'b', 6)), /two views/)
    refuse(votes(vote('notarize', 'a'), vote('notarize', 'b', 5, 1)), /two validators/)
    const unsigned = vote('notarize', 'b')
    unsigned[unsigned.length - 1]! ^= 1
    refuse(votes(vote('notarize', 'a'), unsigned), /did not sign/)
    const proposals = (second: Uint8Array): Accusation => ({ kind: 'two_proposals', first: proposal('a'), second })
    expect(judge(proposals(proposal('b')))).toEqual(as('validator-1', 'validator'))
    refuse(proposals(proposal('a')), /one block/)
    refuse(proposals(proposal('b', keyOf('validator-0'))), /leader/)
    // it leads again four views later
    refuse(proposals(proposal('b', keyOf('validator-1'), 9)), /two views/)
    const digests = { signer: scene.bank, first: digestOfName('a'), second: digestOfName('b') }
    refuse({ kind: 'number_reuse', record: 'publication', number: 3, ...digests }, /their word, not a proof/)
  })
})

it('evidence under a later root carries its charters, and is doubtful once its root is cut off', async () => {
  const { ledger } = scene
  const findingAgainst = (vendor: Identity) => {
    const payment = scene.pay(scene.issue(1))
    const presentations = [scene.present(vendor, payment), scene.present(vendor, payment, { time: 1 })] as const
    return parseEvidence(
      createFinding({ kind: 'double_selling', presentations }, [vendor.certificate], ledger.epochs).json,
    )
  }
  const old = findingAgainst(scene.kiosk)
  for (const next of [{ rules: 4 }, { annex: await authorityNamed('second', Date.now() + 1_000) }]) {
    ledger.seal(next)
    ledger.idle()
  }
  const { facts, name, role } = scene.kiosk.certificate
  const issuer = { issuer: ledger.epochs.roots.all[1]!, issuerKey: keyOf('second') }
  const later = findingAgainst({
    ...scene.kiosk,
    certificate: await issueCertificate({ ...issuer, ...facts, name, role }),
  })
  expect([old.charters, later.charters?.length]).toEqual([undefined, 2])
  const doubts = known => [old, later].map(evidence => verifyEvidence(evidence, known).doubtful)
  expect(doubts(ledger.epochs)).toEqual([undefined, undefined])
  ledger.seal({ annex: await authorityNamed('second', 0) })
  expect([doubts(ledger.epochs), doubts(ledger.genesis)]).toEqual([
    [true, undefined],
    [undefined, undefined],
  ])
})
