// Runs the machine's nginx for a test: on loopback, with its default settings, and without needing root.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../../../../testing/waiting.ts'

const program = '/usr/sbin/nginx'

/** Tests that need nginx skip without it. */
export const hasNginx = existsSync(program)

export interface Nginx {
  readonly url: string
  close(): Promise<void>
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

/** Starts nginx with these directives in its `server` block. Throws with nginx's own words if it does not start. */
export async function startNginx(directives: string): Promise<Nginx> {
  const [folder, port] = await Promise.all([mkdtemp(join(tmpdir(), 'mupib-nginx-')), freePort()])
  const tempPaths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(name => `${name}_temp_path ${name};`)
  const config = `daemon off; master_process off; pid nginx.pid; events {}
    http { access_log off; ${tempPaths.join(' ')} server { listen 127.0.0.1:${port};\n${directives}\n} }`
  await writeFile(join(folder, 'nginx.conf'), config)
  const child = spawn(program, ['-e', 'stderr', '-p', folder, '-c', 'nginx.conf'], { stdio: 'pipe' })
  const ended = once(child, 'close')
  let log = ''
  child.stderr.on('data', text => {
    log += text
  })
  const close = async (): Promise<void> => {
    child.kill('SIGKILL')
    await ended
    await rm(folder, { recursive: true, force: true })
  }
  // nginx writes this file once it listens.
  await until(() => child.exitCode !== null || existsSync(join(folder, 'nginx.pid')))
  if (child.exitCode === null) return { url: `http://127.0.0.1:${port}`, close }
  await close()
  throw new Error(`nginx has ended: ${log}`)
}
