import { Validator } from '@seriousme/openapi-schema-validator'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { PartyWorld } from '../../testing/parties/party-world.ts'

interface Operation {
  readonly summary?: string
  readonly security: object[]
  readonly responses: object
}

let world: PartyWorld

beforeAll(async () => {
  world = await PartyWorld.start()
  await world.auditor(4)
  await world.till('kiosk', { channels: { unit: '2' } })
})
afterAll(() => world.close())

describe.each([
  ['bank', '/withdrawals'],
  ['auditor', '/payments'],
  ['kiosk', '/payments'],
])('the OpenAPI document of the %s', (name, signedPath) => {
  let text: string
  let paths: Record<string, Record<string, Operation>>

  beforeAll(async () => {
    text = await (await fetch(`${world.urlOf(name)}/openapi.json`)).text()
    paths = JSON.parse(text).paths
  })

  it('is valid OpenAPI 3.0', async () => {
    const validator = new Validator()
    expect(await validator.validate(JSON.parse(text))).toEqual({ valid: true })
    expect(validator.version).toBe('3.0')
  })

  it('has patterns that mean the same without the flag u', () => {
    expect(text).toContain('"pattern"')
    expect(text).not.toMatch(/\\\\[pPu]\{/)
  })

  it('says of every route what it does and what it answers', () => {
    const bare = Object.entries(paths).filter(([, methods]) =>
      Object.values(methods).some(({ summary, responses }) => !summary || !('default' in responses)),
    )
    expect(bare.map(([path]) => path)).toEqual([])
  })

  it('says which routes need a signature', () => {
    const { securitySchemes } = JSON.parse(text).components
    expect(paths[signedPath]!.post!.security.flatMap(Object.keys)).toEqual(Object.keys(securitySchemes))
    expect(paths[signedPath]!.post!.security).not.toContainEqual({})
    expect(paths['/status']!.get!.security).toContainEqual({})
  })
})
