// Preloaded into a process (node --import): appends each route that one of its servers registers to a file, after the
// name of the command that runs it. Plain JavaScript, because it runs before types can be stripped.
import { subscribe } from 'node:diagnostics_channel'
import { appendFileSync } from 'node:fs'

const file = new URL(import.meta.url).searchParams.get('file')
const [group, command] = process.argv.slice(2)
const server = group === 'testnet' ? command : group

subscribe('fastify.initialization', ({ fastify }) => {
  fastify.addHook('onRoute', ({ method, url }) => {
    for (const one of [method].flat()) if (one !== 'HEAD') appendFileSync(file, `${server} ${one} ${url}\n`)
  })
})
