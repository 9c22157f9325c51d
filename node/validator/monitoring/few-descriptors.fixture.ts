// A server whose process may open few files. Prints its port, and answers each request by opening one.
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { boundConnections } from '../../platform/http/http-server.ts'

const server = createServer((_, response) => response.end(readFileSync(new URL(import.meta.url))))
boundConnections(server)
server.listen(0, '127.0.0.1', () => process.stdout.write(`${(server.address() as AddressInfo).port}\n`))
