// yamux grants new window after every data frame it receives, which costs one more encrypted write and wakes the peer
// for each message. That was half of what a validator wrote. Granting once half the window is used works just as
// well.
import type { MessageStream } from '@libp2p/interface'
import { requireParts } from './private-parts.ts'

/** Properties of yamux 8 streams beyond libp2p's interface. */
interface WindowedStream {
  readonly state: number
  readonly recvWindow: number
  readonly recvWindowCapacity: number
  sendWindowUpdate(): void
}

// In the other states, a window update carries the flags that open the stream, or is not sent. A peer can leave a
// stream of ours unacknowledged for ever.
const [unacknowledged, established] = [1, 3]

/** Makes a stream grant window only once half of it is used. */
export function grantSparingly(given: MessageStream): void {
  requireParts('yamux', given, ['state', 'recvWindow', 'recvWindowCapacity', 'sendWindowUpdate'])
  const stream = given as unknown as WindowedStream
  const grant = stream.sendWindowUpdate.bind(stream)
  stream.sendWindowUpdate = () => {
    const isPlain = stream.state === unacknowledged || stream.state === established
    if (isPlain && stream.recvWindowCapacity * 2 > stream.recvWindow) return
    grant()
  }
}
