// Says of something that the page shows whether it was certified, by whom, and who says otherwise.
import type { ProvedBlock } from '../../../proto/proof.ts'
import { Badge } from './parts.tsx'
import type { Trusted, Verified } from './verify.ts'

export function Proof({ by: { epochs }, of: { value, witnesses } }: { by: Trusted; of: Verified<ProvedBlock> }) {
  const { epoch, signers } = value
  const names = signers.map(signer => epochs.at(epoch)!.validators[signer]!.name).join(', ')
  const hasEnded = epochs.hasEnded(epoch)
  return (
    <div class="proof">
      <p>
        <Badge kind={hasEnded ? 'unknown' : 'pass'}>verified in this browser</Badge> certified by {names} in epoch{' '}
        {epoch}
        {hasEnded && ', which has ended: whoever has collected its keys could have forged this'}
      </p>
      {witnesses
        .filter(({ says }) => says !== 'agrees')
        .map(({ name, says, why }) => (
          <p key={name}>
            <Badge
              kind={says === 'lies' ? 'fail' : 'unknown'}
            >{`${name} ${says === 'lies' ? 'shows something that nobody certified' : 'does not show it'}`}</Badge>{' '}
            {why}
          </p>
        ))}
    </div>
  )
}
