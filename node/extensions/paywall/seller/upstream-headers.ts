// Reads the headers that a seller has the proxy send to its upstream, such as an API key. No error quotes the file.
import { MupibError } from '../../../../proto/errors.ts'
import { readText } from '../../../platform/runtime/files.ts'
import { hopHeaders } from './sending.ts'

/** By their names in lower case. */
export type UpstreamHeaders = Readonly<Record<string, string>>

/** Reads a file with one `Name: value` in each line. Throws `bad_config`. */
export function readUpstreamHeaders(file: string): UpstreamHeaders {
  const refuse = (why: string): never => {
    throw new MupibError('bad_config', `${file}: ${why}`, { hint: 'write lines such as Authorization: Bearer KEY' })
  }
  const headers = new Map<string, string>()
  const lines = readText(file, 'bad_config', 64 * 1024).split(/\r\n?|\n/)
  for (const [at, line] of lines.map(text => text.trim()).entries()) {
    if (line === '' || line.startsWith('#')) continue
    const [, written = '', value] = /^([\w-]+)\s*:\s*([\x20-\x7e]+)$/.exec(line) ?? []
    const name = written.toLowerCase()
    if (headers.has(name)) refuse(`line ${at + 1} repeats a header`)
    if (name === 'content-length' || hopHeaders.includes(name)) refuse(`line ${at + 1} is a header of the proxy's own`)
    headers.set(name, value ?? refuse(`line ${at + 1} is no header in ASCII`))
  }
  return headers.size > 0 ? Object.fromEntries(headers) : refuse('there is no header')
}
