import { expect, it } from 'vitest'
import { Routes, resolveDots, splitTarget } from './routes.ts'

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
])('%s is not free', target => expect(find(target)).toBe('GET /api/*'))

it.each([
  '/api%2fa',
  '/api\\a',
  '/%5capi',
  '/%2561pi',
  '/api%00',
  '/%c0%afapi',
  '/%',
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
