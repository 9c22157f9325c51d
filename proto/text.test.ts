import { describe, expect, it } from 'vitest'
import { asUtf8, decodeText } from './text.ts'

const littleEndian = (text: string) => Buffer.from(text, 'utf16le')
const bigEndian = (text: string) => littleEndian(text).swap16()

describe.each<[string, (bytes: Uint8Array) => string]>([
  ['decodeText', bytes => decodeText(bytes, 'a.txt', 'bad_config')],
  ['asUtf8', bytes => Buffer.from(asUtf8(bytes, 'a.txt', 'bad_config')).toString()],
])('%s', (_, decode) => {
  // long enough for characters and line breaks to straddle the decoder's pieces
  const long = 'é€🙂 \ufffd\ufeff\r\n'.repeat(20_001)

  it.each<[string, (text: string) => Uint8Array]>([
    ['UTF-8', text => Buffer.from(text)],
    ['UTF-8 with a mark', text => Buffer.from(`\ufeff${text}`)],
    ['UTF-8 with two marks', text => Buffer.from(`\ufeff\ufeff${text}`)],
    ['UTF-16LE with a mark', text => littleEndian(`\ufeff${text}`)],
    ['UTF-16BE with a mark', text => bigEndian(`\ufeff${text}`)],
    ['UTF-16LE without a mark', littleEndian],
    ['UTF-16BE without a mark', bigEndian],
  ])('reads %s', (_, save) => {
    for (const text of ['', 'a', `{${long}`]) expect(decode(save(text)) === text).toBe(true)
  })

  it.each<[string, Uint8Array, number]>([
    ['Windows-1252', Buffer.from('tea\r\nmilk\rcafé\n', 'latin1'), 3],
    ['a bad byte after many pieces', Buffer.concat([Buffer.from(long), Buffer.of(0x80, 10)]), 20_002],
    ['a character that is cut off', Buffer.from('a\n€').subarray(0, -1), 2],
    ['half of a surrogate pair', littleEndian('\ufeffa\n\n\ud83dx'), 3],
    ['UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 97, 0, 0, 0), 1],
  ])('refuses %s with file and line', (_, bytes, line) => {
    expect(() => decode(bytes)).toThrow(
      expect.objectContaining({ code: 'bad_config', message: expect.stringContaining(`a.txt: line ${line}: `) }),
    )
  })
})
