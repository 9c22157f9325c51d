// Lying peer: takes part in the vote as it should, but answers every question of those who fetch, catch up or rejoin
// with something else.
import { createBlock } from '../../proto/chain.ts'
import { zeroDigest } from '../../proto/crypto/hash.ts'
import type { FetchResult } from '../machine.ts'
import type { Random } from '../random.ts'
import type { FinalBlock } from '../types.ts'
import type { Wrap } from './wrap.ts'

type Chain = Extract<FetchResult, { type: 'chain' }>

function falseChain(honest: Chain, random: Random): Chain {
  const { blocks } = honest
  const changed = (change: (final: FinalBlock) => FinalBlock): Chain => {
    const at = random.below(blocks.length + 1)
    return { ...honest, blocks: blocks.map((final, index) => (index === at ? change(final) : final)) }
  }
  // Only what the asker has already shows this lie, so it needs the most attempts.
  if (blocks.length > 1 && random.chance(0.5)) return { ...honest, blocks: blocks.slice(1) }
  switch (random.below(5)) {
    case 0:
      return changed(final => ({ ...final, outcome: random.digest() }))
    case 1:
      return changed(({ block, outcome }) => ({
        block: createBlock({ ...block.header, time: block.header.time + 1 }, []),
        outcome,
      }))
    case 2:
      return changed(({ block, outcome }) => ({ block: { ...block, records: [] }, outcome }))
    case 3:
      // genuine blocks under a genuine certificate, but not all of them
      return { ...honest, blocks: blocks.slice(0, -1) }
    default:
      return { ...honest, blocks: [], certificate: undefined }
  }
}

export const lyingPeer: Wrap = (machine, { random }) => ({
  ...machine,
  reportView: () => random.pick([0, Number.MAX_SAFE_INTEGER]),
  answer(_ask, honest) {
    switch (honest.type) {
      case 'block': {
        if (!honest.block || random.chance(0.5)) return { type: 'block', block: undefined }
        const { header, digest } = honest.block
        return { type: 'block', block: { ...createBlock({ ...header, time: header.time + 1 }, []), digest } }
      }
      case 'certificate': {
        const certificates = honest.certificates.map(certificate =>
          random.chance(0.5)
            ? { ...certificate, view: certificate.view + 1 }
            : { ...certificate, kind: 'nullify' as const, digest: zeroDigest, outcome: zeroDigest },
        )
        return { type: 'certificate', certificates }
      }
      case 'heldVotes': {
        const { held } = honest
        if (!held || random.chance(0.5)) return { type: 'heldVotes', held: undefined }
        const votes = held.votes.map(vote => ({ ...vote, view: held.view + 1000 }))
        return { type: 'heldVotes', held: { view: held.view + 1000, votes, proposal: undefined } }
      }
      case 'records':
        return { type: 'records', records: honest.records.map(bytes => bytes.map(byte => byte ^ 1)) }
      case 'chain':
        return falseChain(honest, random)
    }
  },
})
