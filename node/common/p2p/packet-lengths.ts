// Limits on the packets of Noise.
import type { ConnectionEncrypter, SecuredConnection } from '@libp2p/interface'
import { requireParts } from './private-parts.ts'

/** What a connection of Noise 17 has beyond libp2p's interface. */
interface Decoding {
  readonly decoder: { lengthDecoder: (data: { readonly byteLength: number }) => number }
}

const cutShort = new RangeError('no length yet')

/**
 * After every read, Noise finds its buffer empty by throwing. One error will do: a stack trace is slow. It would also
 * skip any number of empty packets, which no limit sees; these end the connection.
 */
function checkLengths<S extends { readonly connection: object }>(secured: S): S {
  requireParts('Noise', secured.connection, ['decoder.lengthDecoder'])
  const { decoder } = secured.connection as Decoding
  const decode = decoder.lengthDecoder
  decoder.lengthDecoder = data => {
    if (data.byteLength < 2) throw cutShort
    const length = decode(data)
    if (length === 0) throw new Error('an empty packet')
    return length
  }
  return secured
}

/** Wraps an encrypter so that its connections check the length of each packet. `onSecured` sees each of them. */
export function withCheckedLengths<C>(
  create: (components: C) => ConnectionEncrypter,
  onSecured: (secured: SecuredConnection) => void,
): (components: C) => ConnectionEncrypter {
  const finish = (secured: SecuredConnection): SecuredConnection => {
    onSecured(secured)
    return checkLengths(secured)
  }
  return components => {
    const encrypter = create(components)
    return {
      protocol: encrypter.protocol,
      secureInbound: (stream, options) => encrypter.secureInbound(stream, options).then(finish),
      secureOutbound: (stream, options) => encrypter.secureOutbound(stream, options).then(finish),
    }
  }
}
