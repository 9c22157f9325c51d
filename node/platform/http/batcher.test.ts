import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { MupibError } from '../../../proto/errors.ts'
import { eventually } from '../../testing/waiting.ts'
import { answerEach, answersIn, RequestBatcher } from './batcher.ts'

/** Collects what is sent. Each request is answered by calling its function. */
function collecting() {
  const sent: { readonly items: readonly string[]; answer(): void }[] = []
  const together = new RequestBatcher<string, string>(
    items =>
      new Promise(resolve => {
        sent.push({ items, answer: () => resolve(items.map(item => () => `${item}!`)) })
      }),
  )
  return { sent, together }
}

it('what comes in one turn is sent together, and what comes meanwhile once that is answered', async () => {
  const { sent, together } = collecting()
  const answers = ['a', 'b'].map(item => together.add(item))
  await nextTurn()
  answers.push(together.add('c'), together.add('d'))
  expect(sent.map(({ items }) => items)).toEqual([['a', 'b']])
  sent[0]!.answer()
  expect(await answers[0]).toBe('a!')
  expect(sent[1]!.items).toEqual(['c', 'd'])
  sent[1]!.answer()
  expect(await Promise.all(answers)).toEqual(['a!', 'b!', 'c!', 'd!'])
})

it('no more is sent together than a service takes', () => {
  const { sent, together } = collecting()
  for (let item = 0; item < 1 + 16; item++) void together.add('item')
  expect(sent.map(({ items }) => items.length)).toEqual([16])
})

it('nothing waits long for a reply to others', async () => {
  const { sent, together } = collecting()
  void together.add('silent')
  await nextTurn()
  const answer = together.add('next')
  await eventually(() => expect(sent.length).toBe(2))
  sent[1]!.answer()
  expect(await answer).toBe('next!')
})

it('each payment has its own answer or error, and all fail if the request does', async () => {
  const answer = async (payment: unknown): Promise<unknown> => {
    if (payment === 'bad') throw new MupibError('bad_signature', 'not signed', { field: 'signature' })
    return { of: payment }
  }
  const reply = async (payments: readonly string[]) =>
    answersIn(JSON.parse(JSON.stringify(await answerEach({ payments }, answer))), payments.length)
  const [good, bad] = await reply(['good', 'bad'])
  expect(good!()).toEqual({ of: 'good' })
  expect(bad).toThrow(expect.objectContaining({ code: 'bad_signature', fields: { field: 'signature' } }))
  expect(await answerEach('alone', answer)).toEqual({ of: 'alone' })
  await expect(answerEach({ payments: Array(17).fill('good') }, answer)).rejects.toMatchObject({ code: 'too_many' })
  expect(() => answersIn({ answers: [] }, 1)).toThrow(/no answers/)
  expect(answersIn({ answers: [null] }, 1)[0]).toThrow(expect.objectContaining({ code: 'malformed' }))
  expect(() => answersIn(null, 1)).toThrow(/no answers/)
  const failing = new RequestBatcher<string, string>(() => Promise.reject(new MupibError('unreachable', 'nobody')))
  const all = await Promise.allSettled([failing.add('a'), failing.add('b')])
  expect(all.map(({ status }) => status)).toEqual(['rejected', 'rejected'])
})
