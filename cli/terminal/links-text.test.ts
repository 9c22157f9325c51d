import { expect, it } from 'vitest'
import { linksText } from './links-text.ts'

const peers = (...links: boolean[]) => links.map((connected, at) => ({ name: `v${at + 1}`, connected }))

it('names the validators to which a link is lost', () => {
  expect(linksText(peers(true, true))).toBe('2 of 2')
  expect(linksText(peers(true, true, false, true), ' connected')).toBe('3 of 4 connected, not v3')
  expect(linksText([null, ...peers(false, false, false)])).toBe('0 of 4, not ? v1 v2 …')
})
