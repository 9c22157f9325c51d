import { expect, it } from 'vitest'
import { decodeClientFrame } from '../../../proto/wire/client-messages.ts'
import { World } from '../../testing/ledger-state.ts'
import type { RequestContext } from './requests.ts'
import { Submission } from './submission.ts'
import type { ValidatorLink } from './validator-link.ts'

it('goes on asking a validator that it has asked, under one key, because a frame replaces an unsent one', () => {
  const sent: unknown[] = []
  const send: ValidatorLink['send'] = (frame, placing) => void sent.push({ ...decodeClientFrame(frame), ...placing })
  const link = { send } as ValidatorLink
  const context = { faults: 0, now: () => 0, random: () => 0 } as RequestContext
  const submission = new Submission(7, new World().publication(1, 'alice').signed, context)
  submission.begin(link)
  submission.begin(link)
  expect(sent).toMatchObject(Array(2).fill({ answer: true, key: 7, mayWait: true }))
})

it('P2: leaves the spreading to gossip for as long as it reaches no quorum, and not because one validator is down', () => {
  const sent: unknown[] = []
  const link = () => ({ send: frame => void sent.push(decodeClientFrame(frame)) }) as ValidatorLink
  const context = { faults: 1, quorum: 3, connected: 2, now: () => 0, random: () => 0 }
  const submission = new Submission(7, new World().publication(1, 'alice').signed, context as RequestContext)
  const [asked, alsoAsked, other] = [link(), link(), link()]
  for (const connected of [2, 3, 4, 2]) {
    context.connected = connected
    for (const each of [asked, alsoAsked, other]) submission.begin(each)
    const sentToAll = connected >= 3
    expect(sent.splice(0)).toMatchObject([true, true, false].map(answer => ({ answer, sentToAll })))
  }
})
