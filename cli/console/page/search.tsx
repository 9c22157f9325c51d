// The search field: finds out what somebody means by a number, a serial, a publication, a digest or a name.
import { useEffect, useState } from 'preact/hooks'
import type { EvidenceItem } from '../../evidence/evidence.ts'
import type { Gathered, Now, Purchase } from '../api.ts'
import { api, isUnanswered, type Refusal } from './client.ts'
import { go, shownInShort, useAnswer } from './parts.tsx'
import { verifiedBlock } from './verify.ts'

/** Returns the address of a view, if the text means something there. Throws `Refusal`. */
type Meaning = () => Promise<string | undefined>

const viewIf =
  (view: string, question = view): Meaning =>
  async () => {
    const { rows } = await api<{ rows?: readonly unknown[] }>(question)
    // A list without rows has nothing but auditors that did not answer.
    return rows?.length === 0 ? undefined : view
  }

/** Finds evidence and payments by the start of an id, or by the short form that pages print, such as `0123456789…abcd`. */
function shortMeanings(text: string): Meaning[] {
  const [, start, end = ''] = /^([0-9a-f]{4,64})(?:(?:…|\.\.\.)([0-9a-f]*))?$/.exec(text) ?? []
  if (start === undefined) return []
  const fits = (id: string): boolean => id.startsWith(start) && id.endsWith(end)
  const evidence: Meaning = async () => {
    const [one, other] = (await api<Gathered<EvidenceItem>>('/evidence')).rows.filter(({ id }) => fits(id))
    return other ? '/evidence' : one && `/evidence/${one.id}`
  }
  const payment: Meaning = async () => {
    const { rows } = await api<Gathered<Purchase>>(`/purchases?begins=${start}`)
    const [one, other] = new Set(rows.map(({ digest }) => digest).filter(fits))
    return one && !other ? `/payments/${one}` : undefined
  }
  // Fewer digits would often fit a payment by chance.
  return start.length >= 10 && start.length < 64 ? [evidence, payment] : [evidence]
}

/** Returns what the text may mean, the likeliest first. */
function meanings(text: string, { validators }: Now): Meaning[] {
  const name = encodeURIComponent(text)
  const others = [viewIf(`/users/${name}`), viewIf(`/vendors/${name}`), ...shortMeanings(text)]
  if (/^[\d,]{1,20}$/.test(text)) {
    const height = Number(text.replaceAll(',', ''))
    const block = viewIf(`/blocks/${height}`, '/genesis')
    return validators.some(validator => height <= (validator.height ?? 0)) ? [block] : [...others, block]
  }
  if (/-\d+-\d+$/.test(text)) return [viewIf(`/tokens/${name}`), ...others]
  const names = validators.map(validator => validator.name)
  const publication = names.map(
    (validator): Meaning =>
      async () => {
        const path = `/validators/${encodeURIComponent(validator)}/records/${name}/arrival`
        return `/records/${(await api<{ record: string }>(path)).record}`
      },
  )
  if (/-\d+$/.test(text)) return [...others, ...publication]
  if (!/^[0-9a-f]{64}$/.test(text)) return others
  const onLedger = names.flatMap((validator): Meaning[] => [
    viewIf(`/records/${text}`, `/validators/${encodeURIComponent(validator)}/records/${text}`),
    async () => {
      const { height } = await api<{ height: number }>(`/validators/${encodeURIComponent(validator)}/heights/${text}`)
      return (await verifiedBlock(names, Number(height))).value.block === text ? `/blocks/${height}` : undefined
    },
  ])
  return [viewIf(`/payments/${text}`, `/purchases/${text}`), ...onLedger, ...others]
}

/** Returns the view that the text means, or why there is none. */
async function find(text: string, now: Now): Promise<{ view?: string; problem?: string }> {
  let unasked: Refusal | undefined
  for (const meaning of meanings(shownInShort.get(text.replace('...', '…')) ?? text, now))
    try {
      const view = await meaning()
      if (view !== undefined) return { view }
    } catch (error) {
      if (isUnanswered(error as Refusal)) unasked ??= error as Refusal
    }
  return {
    problem: unasked ? `Not found, but not all could be asked: ${unasked.message}` : 'Nothing here is called that.',
  }
}

/** Goes on looking for what was submitted until it is found, or the user types or leaves the view. */
export function Search({ now }: { now: Now }) {
  const [field, setField] = useState<HTMLInputElement>()
  // Names and digests have no capitals.
  const text = field?.value.trim().toLowerCase()
  const { view, problem } = useAnswer(async () => (text ? find(text, now) : undefined), [text]).value ?? {}
  useEffect(() => {
    if (!view || !field) return
    field.value = ''
    setField(undefined)
    go(view)
  }, [view])
  const submit = (event: SubmitEvent): void => {
    event.preventDefault()
    setField((event.target as HTMLFormElement).what)
  }
  return (
    <search>
      <form onSubmit={submit}>
        <input
          name="what"
          aria-label="Look up"
          placeholder="token, payment, user, block, evidence…"
          autocomplete="off"
          spellcheck={false}
          onInput={() => setField(undefined)}
          required
        />
        {problem && <small role="alert">{problem}</small>}
      </form>
    </search>
  )
}
