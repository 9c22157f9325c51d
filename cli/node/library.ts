// `followBlocks` of the library: what `mupib node blocks` does, for a program.
import { ValidatorAddress } from '../../node/platform/http/validator-address.ts'
import type { FollowedBlock, FollowOptions } from '../../proto/feed-types.ts'
import { FieldReader } from '../../proto/field-reader.ts'

/**
 * Yields each final block once and in order, with its records and verdicts, checked against genesis. Throws `pruned`,
 * `permission` or `bad_proof` if no validator can show the next block, and without `follow` also `unreachable`.
 * Throws `usage` for an option that is wrong or unknown.
 * @example
 * for await (const block of followBlocks({ genesis: net.genesisFile, validators: net.validators, follow: true }))
 *   console.log(block.height, block.records.length)
 */
export async function* followBlocks(options: FollowOptions): AsyncGenerator<FollowedBlock> {
  const [{ finalBlocks, namedByAddress }, { readGenesis }] = await Promise.all([
    import('./follow.ts'),
    import('../../node/platform/runtime/network-files.ts'),
  ])
  const fields = new FieldReader(options, 'the options of followBlocks', 'usage')
  const genesis = fields.text('genesis')
  const from = fields.raw('from') ?? 1
  if (!Number.isSafeInteger(from) || Number(from) < 0) fields.fail('from', 'a whole number from 0 on, of type number')
  const follow = fields.boolean('follow', false)
  const [signal, onProblem, validators] = ['signal', 'onProblem', 'validators'].map(name => fields.raw(name))
  if (signal !== undefined && !(signal instanceof AbortSignal)) fields.fail('signal', 'an AbortSignal')
  if (onProblem !== undefined && typeof onProblem !== 'function') fields.fail('onProblem', 'a function')
  fields.end()
  if (!Array.isArray(validators) || validators.length === 0) fields.fail('validators', 'a list of at least one URL')
  const addresses = options.validators.map((one, at) => {
    const given = new FieldReader(typeof one === 'string' ? { url: one } : one, `validators[${at}]`, 'usage')
    const address = new ValidatorAddress(given.text('url'), given.raw('secret') ? given.text('secret') : undefined)
    given.end()
    return address
  })
  yield* finalBlocks(readGenesis(genesis), () => addresses.map(namedByAddress), {
    ...options,
    from: Number(from),
    follow,
  })
}
