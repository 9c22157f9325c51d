// Some of our limits patch private parts of libp2p's libraries. If another version lacked such a part, the limit would
// lapse without a sign, so each patch first checks what it relies on.
import { MupibError } from '../../../proto/errors.ts'

function hasPart(object: unknown, [name, ...below]: readonly string[]): boolean {
  return name === undefined || (name in Object(object) && hasPart(Object(object)[name], below))
}

/**
 * Ends the process unless `object` has all of these properties; a path may have dots. Throwing alone would not do:
 * libp2p would take the error for one failed connection, and dial for ever.
 */
export function requireParts(library: string, object: unknown, paths: readonly string[]): void {
  const missing = paths.filter(path => !hasPart(object, path.split('.')))
  if (missing.length === 0) return
  const error = new MupibError('bug', `this version of ${library} lacks ${missing.join(', ')}, which mupib patches`, {
    hint: 'install the versions that mupib is tested with: "npm ci" in its checkout',
  })
  process.nextTick(() => {
    throw error
  })
  throw error
}
