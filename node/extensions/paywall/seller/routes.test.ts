import { expect, it } from 'vitest'
import { readingsOf, resolveDots, spellingsOf, splitTarget } from './paths.ts'
import { Routes } from './routes.ts'

const names = ['GET /api/*', 'GET /api/premium', 'POST /users/:id/ask', '/files/*.pdf', 'get /Café']
const routes = new Routes(names.map(name => [name, name]))
const find = (target: string, method = 'GET') => routes.find(method, splitTarget(target).path)

it.each([
  '/api',
  '/api/',
  '/api/a/b?c',
  '//api',
  '///api//a',
  '/%61pi',
  '/API/a',
  '/./api',
  '/free/../api/a',
  '/free/%2e%2E/api',
  '/../api',
  'http://shop/api/a',
  '/api/10.1000%2F182',
  '/%u0061pi',
])('%s is not free', target => expect(find(target)).toBe('GET /api/*'))

it.each([
  '/api%2fa',
  '/api\\a',
  '/%5capi',
  '/%2561pi',
  '/api%00',
  '/%c0%afapi',
  '/%25252561pi',
  '/api%252fa',
  '/%2Fapi',
  '/%2F%2Fshop/api',
  '/api%253Bv=1',
  '/api%253Fa',
  '/a%FFpi',
  '/caf%E9',
  '/free/..%2Fother',
  '/free%2F.',
  '/free/%252e%252e/other',
  '/free/%%32%65%%32%65/other',
  '/free/%25u002e./other',
  '/free/.%FF./other',
  '/free/%c0%ae%c0%ae/other',
  '/free/..%253B/other',
  '/a%2Fb/../other',
  '/free%255c',
  '/free%25250a',
  '/free%25c2%2585',
  '/free\x01',
  '/free%2525252541',
  '/free#/../api',
  '/api/../free',
  '/api;v=1/a',
  '/free/..;/api',
  '//shop/api/a',
  'api',
  '*',
  'http:///shop/api/a',
  '/..;/base/api',
  '/files/a.pdf;b/c',
])('%s is refused', target => {
  const outcome = Promise.resolve().then(() => find(target))
  return expect(outcome.catch(({ code }) => code)).resolves.toBe('ambiguous_path')
})

it.each(['/packages/@acme%2Fwidget', '/files/100%2525%20off.txt', '/up%205%2520', '/men%E9', '/%80', '/%', '/a..%2Fb'])(
  '%s is free, because no reading of it has a price',
  target => expect([find(target), resolveDots(target)]).toEqual([undefined, target]),
)

it('charges for a parameter with an encoded slash, also if only a second decoding shows the route', () => {
  expect(find('/users/a%2Fb/ask', 'POST')).toBe('POST /users/:id/ask')
  for (const target of ['/users/a%2Fb/%2561sk', '/users%2Fa%252Fb/%2561sk'])
    expect(() => find(target, 'POST')).toThrow('ambiguous')
})

it('refuses an empty segment that a server may take for a parameter', () =>
  expect(() => find('/users//ask', 'POST')).toThrow('ambiguous'))

it('takes the most specific route, and HEAD for GET', () => {
  expect(find('/api/Premium/')).toBe('GET /api/premium')
  expect(find('/api/a', 'HEAD')).toBe('GET /api/*')
  expect(find('/users/7/ask', 'POST')).toBe('POST /users/:id/ask')
  expect(find('/files/a/b.PDF', 'PUT')).toBe('/files/*.pdf')
  for (const target of ['/caf%C3%A9', '/cafe%CC%81', '/caf\xc3\xa9']) expect(find(target)).toBe('get /Café')
})

it('lets other paths and methods pass', () => {
  for (const target of ['/', '/apis', '/free?/api', '/free;a', '//free', '/files/apdf', '/100%25'])
    expect(find(target)).toBeUndefined()
  expect(find('/api/a', 'POST')).toBeUndefined()
})

it('resolves dots for an upstream, and changes no other path', () => {
  const paths = ['/a/../B/%41', '/a/%2e/b/..', '/..', '//a/%41/']
  expect(paths.map(resolveDots)).toEqual(['/B/%41', '/a/', '/', '//a/%41/'])
})

it.each(['/A', '/a-b/C_1/d.e..', '/a/.', '/a/..', '/a/.b', '/a/', '/a//b', '/a;b', '/a\xc3\x89'])(
  'reads %j like the same path with an encoded letter',
  path => {
    const encoded = `/%${path.charCodeAt(1).toString(16)}${path.slice(2)}`
    expect([readingsOf(path), spellingsOf(path)]).toEqual([readingsOf(encoded), spellingsOf(encoded)])
  },
)
