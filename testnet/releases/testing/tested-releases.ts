// On which releases the tests of the later, business, overlap and office histories run.
import { isThorough } from '../../../node/testing/thorough.ts'
import { storedReleases } from '../stored-network.ts'

/** CI has no time to start those four networks of these releases too, so only THOROUGH=1 does. */
const onlyIfThorough = ['18bb360']

/** Returns the releases to test. `earlier` names those whose archives lack the history. */
export const releasesAfter = (...earlier: readonly string[]): string[] =>
  storedReleases().filter(release => !earlier.includes(release) && (isThorough || !onlyIfThorough.includes(release)))
