// Listening on a port to test it, or to keep it from others.
import * as net from 'node:net'

/** Holds a loopback port until the server is closed, without keeping the process alive. Rejects with the system's error. */
export function holdPort(port: number): Promise<net.Server> {
  return new Promise((resolve, reject) => {
    const server = net.createServer(socket => socket.destroy()).unref()
    server.on('error', reject)
    server.listen({ port, host: '127.0.0.1', exclusive: true }, () => resolve(server))
  })
}
