// A thief with the key of a bank or an auditor. It signs records in the owner's name, which use up the owner's sequence
// numbers.

import { connectLedger } from '../../../node/party/ledger-client/client.ts'
import { readCertificateFile } from '../../../node/party/party-home.ts'
import { unlessAborted } from '../../../node/platform/runtime/interrupt.ts'
import { readGenesis, readIdentity } from '../../../node/platform/runtime/network-files.ts'
import type { Digest } from '../../../proto/crypto/hash.ts'
import { signatureBytes } from '../../../proto/crypto/keys.ts'
import { type Genesis, genesisHash } from '../../../proto/genesis.ts'
import type { PresentedPayment } from '../../../proto/payment/payment.ts'
import type { SignedRecord } from '../../../proto/records.ts'
import type { Accomplice } from '../../load/accomplice.ts'
import type { Baiter } from '../../load/baiter.ts'
import { type GenesisClient, signBlock, submitInBatch } from '../../load/genesis-client.ts'
import type { NetworkClient } from '../../load/network-client.ts'
import { unlessBug } from '../../load/shopper.ts'
import type { WalletShopper } from '../../load/wallet-shopper.ts'
import { bankOperator } from '../../network/accounts.ts'
import type { Actor } from '../../network/folders.ts'
import type { SeededRandom } from '../../shared/random.ts'
import { pause } from '../../shared/waiting.ts'
import { bankTricks, type Trick } from '../file/actions.ts'
import { type BankThief, frauds } from './bank-thief.ts'

const lookEveryMs = 20
const fraudPauseMsMax = 300

/** Share of the overheard payments that the thief puts into a block, and share that its accomplice presents. */
const theftShare = 0.4

const unsigned = (payment: PresentedPayment): PresentedPayment => ({
  ...payment,
  signature: new Uint8Array(signatureBytes),
})

/** What an auditor's thief puts into a block, given a user's newest payment and an earlier one. */
const tricks = {
  ahead: newest => newest,
  again: (_, earlier) => earlier,
  unsigned,
  // Backdate the payment, so that it looks like one that the auditor accepted before it lost a store.
  madeUp: newest =>
    unsigned({
      ...newest,
      time: 0,
      tokens: newest.tokens.map(token => ({ ...token, index: token.index + 1_000_000 })),
    }),
} as const satisfies Record<string, (newest: PresentedPayment, earlier: PresentedPayment) => PresentedPayment>

export interface KeyTheft {
  readonly owner: Actor
  /** The users whose payments the thief overhears. */
  readonly users: readonly WalletShopper[]
  readonly tricks: readonly Trick[]
  /** Brings the auditor what the thief has approved. */
  readonly accomplice: Accomplice | undefined
  /** Has the thief prepare payments for an honest till. */
  readonly baiter: Baiter | undefined
  readonly random: SeededRandom
  /** Called with each record before it is submitted. */
  readonly onRecord: (record: Digest) => void
  readonly signal: AbortSignal
}

function submit({ ledger }: GenesisClient, { onRecord }: KeyTheft, record: SignedRecord): Promise<unknown> {
  onRecord(record.digest)
  return ledger.submit(record)
}

async function putInBlock(thief: GenesisClient, theft: KeyTheft, payment: PresentedPayment): Promise<void> {
  const last = await thief.ledger.sequenceHead('tokenBlock', payment.holder)
  const block = signBlock(thief, payment, last, { w0: 100, pending: theft.random.fraction() < 0.5 })
  theft.onRecord(block.digest)
  await (last.number % 2 === 0 ? submitInBatch(thief, block) : thief.ledger.submit(block))
}

async function layBait(thief: GenesisClient, theft: KeyTheft): Promise<void> {
  const { baiter, owner, random } = theft
  if (!baiter) return
  const trick = random.pick([tricks.ahead, tricks.unsigned])
  await baiter.prepare(owner, random, payment => putInBlock(thief, theft, trick(payment))).catch(unlessBug)
}

async function signBlocks(thief: GenesisClient, theft: KeyTheft, user: WalletShopper): Promise<void> {
  const { random, signal } = theft
  const chosen = theft.tricks.filter((trick): trick is keyof typeof tricks => trick in tricks)
  const heard = new Map<number, PresentedPayment>()
  const steal = (newest: PresentedPayment): Promise<void> =>
    putInBlock(thief, theft, tricks[random.pick(chosen)](newest, random.pick([...heard.values()])))
  const isDrawn = (): boolean => !signal.aborted && random.fraction() < theftShare
  for (; !signal.aborted; await pause(lookEveryMs, signal))
    for (const entry of user.wallet.state.openEntries) {
      if (entry.kind !== 'payment' || entry.payment.auditor !== thief.name || heard.has(entry.number)) continue
      heard.set(entry.number, entry.payment)
      if (chosen.length > 0 && isDrawn()) await steal(entry.payment).catch(unlessBug)
      if (theft.accomplice && isDrawn())
        await theft.accomplice.presentForged(thief, entry.payment, random).catch(unlessBug)
    }
}

/**
 * Repeats all tricks concurrently, with random pauses. The order matters, because the thief's first record may stop the
 * bank.
 */
async function defraud(
  client: GenesisClient,
  theft: KeyTheft,
  networkClient: NetworkClient,
  { timing }: Genesis,
): Promise<void> {
  const { owner, random, signal } = theft
  const thief: BankThief = {
    ...client,
    networkClient,
    random,
    settlementMs: timing.settlementMs,
    call: bankOperator(networkClient.files, owner),
    submit: record => submit(client, theft, record),
  }
  const play = async (fraud: (thief: BankThief) => Promise<unknown>): Promise<void> => {
    for (;;) {
      await pause(random.between(0, fraudPauseMsMax), signal)
      if (signal.aborted) return
      await fraud(thief).catch(unlessBug)
    }
  }
  await Promise.all(bankTricks.filter(trick => theft.tricks.includes(trick)).map(trick => play(frauds[trick])))
}

/** Uses the key until the signal aborts. Throws only for bugs. */
export async function useStolenKey(networkClient: NetworkClient, theft: KeyTheft): Promise<void> {
  const { genesisFile, peersFile } = networkClient.files
  const { owner, users, signal } = theft
  const { seed, key } = readIdentity(owner.keyFile)
  const genesis = readGenesis(genesisFile)
  const heading = {
    network: genesisHash(genesis),
    signer: readCertificateFile(owner.certificateFile).facts.fingerprint,
  }
  const thief = { name: owner.name, key, heading, ledger: await connectLedger({ genesis, seed, peersFile }) }
  const work =
    owner.kind === 'bank'
      ? [defraud(thief, theft, networkClient, genesis)]
      : [...users.map(user => signBlocks(thief, theft, user)), layBait(thief, theft)]
  try {
    await unlessAborted(signal, Promise.all(work))
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    await thief.ledger.close()
  }
}
