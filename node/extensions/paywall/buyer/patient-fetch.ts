// The `fetch` with which a wallet calls sellers. Node's own gives up after five silent minutes, on a call that is then
// charged all the same. It also speaks HTTP/2, over which a paid stream can block the very message
// that pays for it, and a call is lost when a proxy retires its connection. Browsers ignore the option that changes both.
import { isThisMachine } from '../../../platform/http/this-machine.ts'

interface Dispatcher {
  dispatch(options: { readonly origin: string | URL }, handler: unknown): boolean
  readonly isMockActive?: boolean | undefined
}

/** A paywall answers 504 after its own timeout, which is at most an hour. A stream may be silent for any time. */
const patience = { headersTimeout: 3_660_000, bodyTimeout: 0, allowH2: false }

/** Node's `fetch` keeps its dispatcher here. An application may have set its own, such as a proxy's. */
const globalDispatcher = Symbol.for('undici.globalDispatcher.2')

const usual = (): Dispatcher => (globalThis as unknown as Record<symbol, Dispatcher>)[globalDispatcher]!

let direct: Dispatcher | undefined

/**
 * Node's proxy setting would send a payment for this machine to the proxy, in plain HTTP. Node does not export its
 * dispatchers, so the direct one is made from the class of the proxy's.
 */
function dispatcherFor(origin: string | URL): Dispatcher {
  const Class = usual().constructor as new (options: object) => Dispatcher
  if (Class.name !== 'EnvHttpProxyAgent' || !isThisMachine(new URL(origin))) return usual()
  direct ??= new Class({ httpProxy: '', httpsProxy: '' })
  return direct
}

const patient: Dispatcher = {
  dispatch: (options, handler) => dispatcherFor(options.origin).dispatch({ ...options, ...patience }, handler),
  get isMockActive() {
    return usual().isMockActive
  },
}

/** A caller's own `dispatcher` stays as it is. */
export const patientFetch = (url: string, init: RequestInit): Promise<Response> =>
  fetch(url, { dispatcher: patient, ...init } as RequestInit)
