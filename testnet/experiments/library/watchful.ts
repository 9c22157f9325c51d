// A cheat in a file of its own, who watches its W. It spends tokens again like the first paper's cheater, but only while
// W is above the share `keeps` of W0.
import type { Cheat } from 'mupib/experiments'

const watchful: Cheat<{ keeps?: number }> =
  ({ keeps = 0.5 }) =>
  ({ blockSize, w0, doubleSpends }) =>
    blockSize > keeps * w0 ? { doubleSpends } : 'honest'

export default watchful
