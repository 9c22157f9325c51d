// Says whether mupib can run on this machine. It comes before any library, so it is plain JavaScript that an old Node loads.
import { createRequire } from 'node:module'

const oldestNode = createRequire(import.meta.url)('../package.json').engines.node.replace('>=', '')

/** The error for a Node that is older than `engines` asks, which npm only warns of. Undefined if this Node will do. */
export const oldNodeError =
  process.versions.node.localeCompare(oldestNode, 'en', { numeric: true }) < 0
    ? {
        code: 'usage',
        message: `mupib needs Node ${oldestNode} or later, and this is ${process.versions.node}`,
        hint: 'install it from nodejs.org',
      }
    : undefined
