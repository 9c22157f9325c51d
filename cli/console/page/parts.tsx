// Small parts that all views use.
import type { ComponentChildren } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { counted } from '../../../proto/formatting.ts'
import type { Now, Tokens } from '../api.ts'
import type { Refusal } from './client.ts'

const moved = 'mupib-moved'

/** Shows another view without reloading the page. */
export function go(path: string): void {
  history.pushState(null, '', path)
  dispatchEvent(new Event(moved))
}

/** Returns the path of the current view. */
export function usePath(): string {
  const [path, setPath] = useState(location.pathname)
  useEffect(() => {
    const follow = (): void => setPath(location.pathname)
    // links within the page are ordinary links, and may be opened in another tab
    const click = (event: MouseEvent): void => {
      const link = (event.target as Element).closest('a')
      if (!link || link.origin !== location.origin || link.target || link.download) return
      if (event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey) return
      event.preventDefault()
      go(link.pathname)
      scrollTo(0, 0)
    }
    addEventListener('popstate', follow)
    addEventListener(moved, follow)
    addEventListener('click', click)
    return () => {
      removeEventListener('popstate', follow)
      removeEventListener(moved, follow)
      removeEventListener('click', click)
    }
  }, [])
  return path
}

/** How soon a question is repeated, in milliseconds. */
export const againMs = 2_000

export interface Answer<T> {
  readonly value?: T
  readonly error?: Refusal
}

/**
 * Returns the newest answer to a question. Any answer may become untrue, so the question is repeated while somebody looks
 * at the page. If one of `inputs` changes, it is another question.
 */
export function useAnswer<T>(ask: () => Promise<T>, inputs: readonly unknown[]): Answer<T> {
  const [answer, setAnswer] = useState<Answer<T>>({})
  // Each drawing brings a new `ask`, which knows the validators of that moment.
  const newest = useRef(ask)
  newest.current = ask
  useEffect(() => {
    let isWanted = true
    setAnswer({})
    const attempt = async (): Promise<void> => {
      const began = performance.now()
      const next =
        !document.hidden &&
        (await newest.current().then(
          value => ({ value }),
          error => ({ error }),
        ))
      if (next && isWanted) setAnswer(next)
      // An answer that needs all of an auditor's books must leave the auditor most of its time.
      setTimeout(() => isWanted && attempt(), againMs + 3 * (performance.now() - began))
    }
    void attempt()
    return () => {
      isWanted = false
    }
  }, inputs)
  return answer
}

/** Returns the nodes that belong to the network now. One that does not vote may be an archive, which has what others have pruned. */
export const nodesOf = ({ validators, others }: Now): string[] => [...validators, ...others].map(({ name }) => name)

// one for all: making a format takes longer than a row of a list may
const numbers = new Intl.NumberFormat('en')
const times = new Intl.DateTimeFormat('en-GB', { dateStyle: 'short', timeStyle: 'medium' })

export const count = (value: number): string => numbers.format(value)

/** Formats a time in milliseconds since 1970 or ISO 8601. Most come from a validator, which may say anything. */
export const time = (at: number | string): string =>
  Number.isNaN(new Date(at).getTime()) ? 'an unknown time' : times.format(new Date(at))

export const milliseconds = (ms: number): string =>
  ms < 1_000 ? `${Math.round(ms)} ms` : `${Number((ms / 1_000).toFixed(ms < 10_000 ? 2 : 1))} s`

/** Formats a duration. */
export function lasting(ms: number): string {
  const seconds = Math.max(0, Math.round(ms / 1_000))
  if (seconds < 120) return `${seconds} s`
  return seconds < 7_200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3_600)} h`
}

/** The digests and keys that this tab has shown, by their short forms. Validators find only whole ones. */
export const shownInShort = new Map<string, string>()

/** A digest or key in short; whole where it is pointed at. */
export function Hex({ of }: { of: string }) {
  const short = of.length > 20 ? `${of.slice(0, 10)}…${of.slice(-4)}` : of
  shownInShort.set(short, of)
  return <code title={of}>{short}</code>
}

export const Problem = ({ of }: { of: Refusal }) => (
  <p class="problem">
    {of.message}
    {of.hint && <span class="hint">{of.hint}</span>}
  </p>
)

export const Card = ({
  title,
  note,
  children,
}: {
  title: string
  note?: ComponentChildren
  children: ComponentChildren
}) => (
  <section class="card">
    <h2>
      {title} {note && <small>{note}</small>}
    </h2>
    {children}
  </section>
)

export const verdicts = [
  ['11', 'valid', 'first'],
  ['10', 'duplicate', 'second'],
  ['01', 'altered', 'third'],
  ['00', 'unknown or expired', 'fault'],
] as const

export const tokenCount = (tokens: Tokens): number => verdicts.reduce((sum, [verdict]) => sum + tokens[verdict], 0)

type Kind = 'pass' | 'fail' | 'unknown'

export const Badge = ({ kind, children }: { kind: Kind; children: ComponentChildren }) => (
  <span class={`badge ${kind}`}>{children}</span>
)

/** Names and values; those without a value are left out. */
export const Facts = ({ of }: { of: readonly (readonly [string, ComponentChildren])[] }) => (
  <dl class="facts">
    {of
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
  </dl>
)

export const Table = ({ head, rows }: { head: readonly string[]; rows: readonly (readonly ComponentChildren[])[] }) => (
  <div class="scroll">
    <table>
      <thead>
        <tr>
          {head.map(name => (
            <th key={name}>{name}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row, at) => (
          <tr key={at}>
            {row.map((cell, column) => (
              <td key={head[column]}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  </div>
)

/** Shows an answer once it is there, or why there is none. */
export function Answered<T>({ answer, children }: { answer: Answer<T>; children: (value: T) => ComponentChildren }) {
  if (answer.error) return <Problem of={answer.error} />
  return answer.value === undefined ? <p class="note">One moment…</p> : children(answer.value)
}

/** Says how many records a block holds. */
export const recordsText = (count: number): string => (count === 0 ? 'empty' : counted(count, 'record'))

/** Says why a list may be incomplete. */
export const Gaps = ({ of }: { of: readonly string[] }) => of.length > 0 && <p class="problem">{of.join('; ')}</p>
