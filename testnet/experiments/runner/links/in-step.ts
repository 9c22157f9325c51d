// A network is up once a quorum is. Validators in far regions connect later, and a load that began without them would
// report their start as tail latency.
import { holdsWithin } from '../../../shared/waiting.ts'
import { foundersOf } from '../../file/validators.ts'
import { votingLimitMs } from '../healing.ts'
import type { RealRun } from '../real-run.ts'

/** Waits until all honest validators of genesis vote, are linked to each other, and have the same height. */
export async function untilInStep({ manifest, field, adversaries, progress, signal }: RealRun): Promise<void> {
  const honest = foundersOf(manifest).filter(name => !adversaries.includes(name))
  progress('validators connect across the regions')
  const isInStep = await holdsWithin(votingLimitMs, 100, async () => {
    signal.throwIfAborted()
    const statuses = await Promise.all(honest.map(name => field.status(name)))
    return statuses.every(
      status =>
        status?.state === 'voting' &&
        status.height === statuses[0]?.height &&
        status.peers.every(({ name, connected }) => connected || !honest.includes(name)),
    )
  })
  if (!isInStep)
    progress(`some validators are still apart after ${votingLimitMs / 1_000} s: the load begins without them`)
}
