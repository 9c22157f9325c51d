// The search field: finds out what somebody means by a number, a serial, a digest or a name.
import { useState } from 'preact/hooks'
import type { Now } from '../api.ts'
import { api, type Refusal } from './client.ts'
import { go } from './parts.tsx'

/** Addresses that the text may mean, each with what to ask to find out whether it is there. */
function meanings(text: string, { validators }: Now): (readonly [view: string, question: string])[] {
  const name = encodeURIComponent(text)
  const people = [[`/users/${name}`, `/users/${name}`] as const, [`/vendors/${name}`, `/vendors/${name}`] as const]
  if (/^[\d,]+$/.test(text)) {
    const height = Number(text.replaceAll(',', ''))
    const block = [`/blocks/${height}`, '/genesis'] as const
    return validators.some(validator => height <= (validator.height ?? 0)) ? [block] : [...people, block]
  }
  if (/-\d+-\d+$/.test(text)) return [[`/tokens/${name}`, `/tokens/${name}`], ...people]
  if (!/^[0-9a-f]{64}$/.test(text)) return people
  const records = validators.map(
    validator => [`/records/${text}`, `/validators/${encodeURIComponent(validator.name)}/records/${text}`] as const,
  )
  return [[`/payments/${text}`, `/purchases/${text}`], ...records, ...people]
}

export function Search({ now }: { now: Now }) {
  const [problem, setProblem] = useState('')
  const find = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    const field = (event.target as HTMLFormElement).elements.namedItem('what') as HTMLInputElement
    let unasked: Refusal | undefined
    for (const [view, question] of meanings(field.value.trim(), now))
      try {
        const { rows } = await api<{ rows?: readonly unknown[] }>(question)
        // nothing but auditors that did not answer
        if (rows?.length === 0) continue
        field.value = ''
        setProblem('')
        return go(view)
      } catch (error) {
        if (['unreachable', 'timeout'].includes((error as Refusal).code)) unasked ??= error as Refusal
      }
    setProblem(unasked ? `Not found, but not all could be asked: ${unasked.message}` : 'Nothing here is called that.')
  }
  return (
    <search>
      <form onSubmit={find}>
        <input
          name="what"
          aria-label="Look up"
          placeholder="token, payment, user, vendor, block…"
          autocomplete="off"
          spellcheck={false}
          onInput={() => setProblem('')}
          required
        />
        {problem !== '' && <small role="alert">{problem}</small>}
      </form>
    </search>
  )
}
