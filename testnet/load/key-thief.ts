// Somebody who has an auditor's key, and overhears the payments that are sent to it. It signs token blocks in the
// auditor's name, which take the numbers of the auditor's own.
import { readOwnCertificate } from '../../cli/shared/actor-home.ts'
import { unlessAborted } from '../../cli/shared/interrupt.ts'
import type { PresentedPayment } from '../../cli/shared/payment.ts'
import { connectLedger } from '../../node/client/client.ts'
import type { LedgerClient } from '../../node/client/types.ts'
import { readGenesis, readIdentity } from '../../node/config.ts'
import { genesisHash } from '../../proto/genesis.ts'
import type { Digest } from '../../proto/hash.ts'
import { signatureBytes } from '../../proto/keys.ts'
import type { Actor, NetworkFiles } from '../network/folders.ts'
import type { SeededRandom } from '../shared/random.ts'
import { pause } from '../shared/waiting.ts'
import { unlessBug } from './shopper.ts'
import { stolenBlock } from './thief.ts'
import type { WalletShopper } from './wallet-shopper.ts'

const lookEveryMs = 20

/** Share of the overheard payments that lead to a block. */
const theftShare = 0.4

const unsigned = (payment: PresentedPayment): PresentedPayment => ({
  ...payment,
  signature: new Uint8Array(signatureBytes),
})

/** What a thief puts into a block, given a user's newest payment and an earlier one. */
export const tricks = {
  ahead: newest => newest,
  again: (_, earlier) => earlier,
  unsigned,
  madeUp: newest =>
    unsigned({ ...newest, tokens: newest.tokens.map(token => ({ ...token, index: token.index + 1_000_000 })) }),
} as const satisfies Record<string, (newest: PresentedPayment, earlier: PresentedPayment) => PresentedPayment>

export interface KeyTheft {
  readonly auditor: Actor
  readonly users: readonly WalletShopper[]
  readonly tricks: readonly (keyof typeof tricks)[]
  readonly random: SeededRandom
  /** Hears of each block before it is submitted. */
  readonly onBlock: (record: Digest) => void
}

/** Uses the key until the signal aborts. Throws only for bugs. */
export async function useStolenKey(files: NetworkFiles, theft: KeyTheft, signal: AbortSignal): Promise<void> {
  const { auditor, random } = theft
  const { seed, key } = readIdentity(auditor.keyFile)
  const genesis = readGenesis(files.genesisFile)
  const { fingerprint: signer } = readOwnCertificate(auditor.certificateFile).facts
  const thief = { key, heading: { network: genesisHash(genesis), signer } }
  const submit = async (ledger: LedgerClient, payment: PresentedPayment): Promise<void> => {
    const last = await ledger.sequenceHead('tokenBlock', payment.holder)
    const record = stolenBlock(thief, payment, last, { w0: 100, pending: random.fraction() < 0.5 })
    theft.onBlock(record.digest)
    await ledger.submit(record)
  }
  const watch = async (ledger: LedgerClient, user: WalletShopper): Promise<void> => {
    const heard = new Map<number, PresentedPayment>()
    for (; !signal.aborted; await pause(lookEveryMs, signal))
      for (const entry of user.wallet.book.openEntries) {
        if (entry.kind !== 'payment' || entry.payment.auditor !== auditor.name || heard.has(entry.number)) continue
        heard.set(entry.number, entry.payment)
        if (signal.aborted || random.fraction() >= theftShare) continue
        const trick = tricks[random.pick(theft.tricks)]
        await submit(ledger, trick(entry.payment, random.pick([...heard.values()]))).catch(unlessBug)
      }
  }
  const ledger = await connectLedger({ genesis, seed, peersFile: files.peersFile })
  const watching = Promise.all(theft.users.map(user => watch(ledger, user)))
  await unlessAborted(signal, watching)
    .catch(error => signal.aborted || Promise.reject(error))
    .finally(() => ledger.close())
}
