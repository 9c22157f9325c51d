// Self-signed TLS certificates, made by openssl.
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import type { TlsFiles } from '../platform/http/tls.ts'

/** Writes NAME.pem and NAME.key for 127.0.0.1 into a folder. `algorithm` is as for `openssl req -newkey`. */
export function writeTlsFiles(folder: string, name: string, { algorithm = 'ed25519', days = 30 } = {}): TlsFiles {
  const files = { cert: join(folder, `${name}.pem`), key: join(folder, `${name}.key`) }
  const request = `req -x509 -newkey ${algorithm} -nodes -days ${days} -subj /CN=${name} -addext subjectAltName=IP:127.0.0.1`
  execFileSync('openssl', [...request.split(' '), '-keyout', files.key, '-out', files.cert], { stdio: 'pipe' })
  return files
}
