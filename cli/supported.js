// Says whether mupib can run on this machine. It comes before any library, so it is plain JavaScript that an old Node loads.
import { createRequire } from 'node:module'

const oldestNode = createRequire(import.meta.url)('../package.json').engines.node.replace('>=', '')

// `localeCompare` could compare versions, but loading its tables adds 12 ms to every command.
function rankOf(version) {
  const [major, minor = 0, patch = 0] = version.split('.').map(part => Number.parseInt(part, 10))
  return major * 1e6 + minor * 1e3 + patch
}

/** The error for a Node that is older than `engines` asks, which npm only warns of. Undefined if this Node will do. */
export const oldNodeError =
  rankOf(process.versions.node) < rankOf(oldestNode)
    ? {
        code: 'usage',
        message: `mupib needs Node ${oldestNode} or later, and this is ${process.versions.node}`,
        hint: 'install it from nodejs.org',
      }
    : undefined
