// Puts certified answers together from the final chain: a record's leaf, its path to the verdict root, and the proof
// that the block is final.
import { toHex } from '../../proto/bytes.ts'
import { encodeHeader } from '../../proto/chain.ts'
import { encodeFinality } from '../../proto/finality.ts'
import type { Digest } from '../../proto/hash.ts'
import { merkleLevels, pathInLevels } from '../../proto/merkle.ts'
import type { RecordAnswer } from '../../proto/wire/client-messages.ts'
import type { ChainStore, StoredAnswer, StoredBlock } from '../replica/chain-store.ts'

type KeptAnswer = Pick<StoredAnswer, 'leaf' | 'transactions'>

/** Creates the answers to the records of one final block. There may be hundreds, so they share what is equal. */
export class BlockAnswers {
  readonly stored: StoredBlock
  readonly #shared: Pick<
    RecordAnswer,
    'header' | 'verdictRoot' | 'stateRoot' | 'historyRoot' | 'leafCount' | 'finality'
  >
  readonly #levels: ReturnType<typeof merkleLevels>

  constructor(chain: ChainStore, stored: StoredBlock) {
    this.stored = stored
    const { block, verdictRoot, stateRoot, historyRoot, leafHashes } = stored
    this.#shared = {
      header: encodeHeader(block.header),
      verdictRoot,
      stateRoot,
      historyRoot,
      leafCount: leafHashes.length,
      finality: encodeFinality(chain.finality(stored)),
    }
    this.#levels = merkleLevels(leafHashes)
  }

  /** Returns the answer to the record at this position. */
  at(place: number, { leaf, transactions }: KeptAnswer): RecordAnswer {
    const path = pathInLevels(this.#levels, place).map(toHex)
    return { recordLeaf: leaf, leafIndex: place, path, transactionLeaves: transactions, ...this.#shared }
  }
}

/** Returns the answer to a decided record; undefined if it is not decided. */
export function answerTo(chain: ChainStore, record: Digest): RecordAnswer | undefined {
  const answer = chain.answer(record)
  return answer && new BlockAnswers(chain, chain.mustHave(answer.height)).at(answer.place, answer)
}
