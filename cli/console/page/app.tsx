// The console's page: a header with a search field, and the view that the address names.
import { type ComponentChildren, render } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import { type Now, spanMs } from '../api.ts'
import { BlocksView } from './blocks.tsx'
import { api, type Refusal } from './client.ts'
import { EvidenceFileView, EvidenceView } from './evidence.tsx'
import { BlockView, PaymentView, RecordView, TokenView } from './lookups.tsx'
import { type ControlsView, Network, summaryOf } from './network.tsx'
import { UsersView, UserView, VendorView } from './parties.tsx'
import { Problem, usePath } from './parts.tsx'
import { Search } from './search.tsx'

const askEveryMs = 500

/** Adds the new seconds to those before that are still shown. */
function joined(before: Now | undefined, now: Now): Now {
  const from = (now.at - spanMs) / 1_000 - 1
  const first = now.seconds[0]?.at ?? Number.POSITIVE_INFINITY
  const earlier = before?.seconds.filter(({ at }) => at >= from && at < first) ?? []
  return { ...now, seconds: [...earlier, ...now.seconds] }
}

/** Returns the current state of the network, updated while somebody looks at the page. */
function useNow(): { now?: Now; problem?: Refusal } {
  const [state, setState] = useState<{ now?: Now; problem?: Refusal }>({})
  useEffect(() => {
    let now: Now | undefined
    let timer: ReturnType<typeof setTimeout>
    const ask = async (): Promise<void> => {
      if (!document.hidden)
        try {
          now = joined(now, await api<Now>(`/now?from=${now?.seconds.at(-1)?.at ?? 0}`))
          setState({ now })
        } catch (error) {
          setState({ ...(now && { now }), problem: error as Refusal })
        }
      timer = setTimeout(ask, askEveryMs)
    }
    void ask()
    return () => clearTimeout(timer)
  }, [])
  return state
}

type View = readonly [path: RegExp, view: (now: Now, name: string) => ComponentChildren]

const views: readonly View[] = [
  [/^\/blocks$/, now => <BlocksView now={now} />],
  [/^\/blocks\/(\d+)$/, (now, height) => <BlockView now={now} height={Number(height)} />],
  [/^\/records\/([0-9a-f]{64})$/, (now, digest) => <RecordView now={now} digest={digest} />],
  [/^\/payments\/([0-9a-f]{64})$/, (now, digest) => <PaymentView now={now} digest={digest} />],
  [/^\/tokens\/([^/]+)$/, (now, serial) => <TokenView now={now} serial={serial} />],
  [/^\/users$/, now => <UsersView now={now} />],
  [/^\/users\/([^/]+)$/, (now, name) => <UserView now={now} name={name} />],
  [/^\/vendors\/([^/]+)$/, (now, name) => <VendorView now={now} name={name} />],
  [/^\/evidence$/, () => <EvidenceView />],
  [/^\/evidence\/([0-9a-f]+)$/, (_, id) => <EvidenceFileView id={id} />],
]

/** An address that is typed in may be no address at all. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

function viewOf(path: string, now: Now, { Controls, views: more = [] }: PageExtras): ComponentChildren {
  if (path === '/') return <Network now={now} Controls={Controls} />
  for (const [pattern, view] of [...views, ...more]) {
    const match = pattern.exec(path)
    if (match) return view(now, decoded(match[1] ?? ''))
  }
  return <p class="problem">The console has no such page.</p>
}

/** What a page can have beyond the one that only watches. */
export interface PageExtras {
  /** Shown below the ring, for the validators that are chosen in it. */
  readonly Controls?: ControlsView
  readonly links?: readonly (readonly [path: string, name: string])[]
  readonly views?: readonly View[]
}

const links = [
  ['/', 'Now'],
  ['/blocks', 'Blocks'],
  ['/users', 'Users'],
  ['/evidence', 'Evidence'],
] as const

function App({ extras }: { extras: PageExtras }) {
  const path = usePath()
  const { now, problem } = useNow()
  const summary = now && summaryOf(now)
  return (
    <>
      <header>
        <a class="brand" href="/">
          mupib
        </a>
        <nav>
          {[...links, ...(extras.links ?? [])].map(([to, name]) => (
            <a key={to} href={to} aria-current={path === to ? 'page' : undefined}>
              {name}
            </a>
          ))}
        </nav>
        {now && <Search key={path} now={now} />}
      </header>
      <main>
        {problem && <Problem of={problem} />}
        {summary && <p class={`summary ${summary.style}`}>{summary.text}</p>}
        {now && now.locked.length > 0 && (
          <p class="problem unknown">
            Blocks, tokens and events need the secret of {now.locked.join(', ')}.
            <span class="hint">
              Start the console again with --node ADDRESS=FILE, where FILE holds that validator's metrics.token.
            </span>
          </p>
        )}
        {now && viewOf(path, now, extras)}
      </main>
    </>
  )
}

/** Shows the page. */
export const startPage = (extras: PageExtras): void => render(<App extras={extras} />, document.body)
