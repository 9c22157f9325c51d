import { describe, expect, it } from 'vitest'
import { asUtf8, decodeText, textPieces } from './text.ts'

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
  ])('reads %s', (_, save) => {
    for (const text of ['', 'a', `{${long}`]) expect(decode(save(text)) === text).toBe(true)
  })

  it.each<[string, Uint8Array]>([
    ['Windows-1252', Buffer.from('tea\r\nmilk\rcafé\n', 'latin1')],
    ['a bad byte after many pieces', Buffer.concat([Buffer.from(long), Buffer.of(0x80, 10)])],
    ['a character that is cut off', Buffer.from('a\n€').subarray(0, -1)],
    ['half of a surrogate pair', littleEndian('\ufeffa\n\n\ud83dx')],
    ['UTF-16LE without a mark', littleEndian('tea')],
    ['UTF-16BE without a mark', bigEndian('tea')],
    ['UTF-32', Buffer.of(0xff, 0xfe, 0, 0, 97, 0, 0, 0)],
  ])('refuses %s, and names the file', (_, bytes) => {
    expect(() => decode(bytes)).toThrow(
      expect.objectContaining({ code: 'bad_config', message: expect.stringContaining('a.txt cannot be read as text') }),
    )
  })

  it('names the line of a bad byte, and UTF-16 without a mark', () => {
    expect(() => decode(Buffer.from('tea\r\nmilk\ncafé\n', 'latin1'))).toThrow('line 3 ')
    expect(() => decode(Buffer.from(`${'tea\n'.repeat(50_000)}é\nmilk\n`, 'latin1'))).toThrow('line 50001 ')
    expect(() => decode(littleEndian('tea'))).toThrow('UTF-16 without a byte-order mark')
  })
})

it('reads a declared encoding, unless a mark names another', () => {
  const read = (bytes, declared) =>
    [...textPieces((at, length) => bytes.subarray(at, at + length), 'a.xml', 'bad_input', declared)].join('')
  expect(read(Buffer.of(0x80, 0x8a, 0xe9), 'Windows-1252')).toBe('€Šé')
  expect(read(Buffer.of(0xa4), 'ISO-8859-15')).toBe('€')
  expect(read(Buffer.from('\ufeff€'), 'ISO-8859-15')).toBe('€')
  expect(() => read(Buffer.of(97), 'klingon')).toThrow('a.xml cannot be read as text in KLINGON')
})
