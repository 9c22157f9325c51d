// Buttons that break the network and mend it, for the validators that are chosen in the ring. Buttons and
// commands can end each other's faults. A click adds to earlier delays, whereas `testnet delay` replaces them.
import { useState } from 'preact/hooks'
import type { Now } from '../../../cli/console/api.ts'
import { api, type Refusal } from '../../../cli/console/page/client.ts'
import { Problem } from '../../../cli/console/page/parts.tsx'
import type { Control } from '../controls.ts'

const delayMs = 200
const clockMs = 5_000

/** Has the browser download `text` as a file. */
function save(name: string, text: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text]))
  link.download = name
  link.click()
  URL.revokeObjectURL(link.href)
}

export function Controls({ now, chosen }: { readonly now: Now; readonly chosen: readonly string[] }) {
  const [isBusy, setBusy] = useState(false)
  const [problem, setProblem] = useState<Refusal>()
  const act = async (work: () => Promise<unknown>): Promise<void> => {
    setBusy(true)
    setProblem(undefined)
    await work().catch(setProblem)
    setBusy(false)
  }
  const nodes = [...chosen]
  const button = (label: string, control: Control, isPossible = nodes.length > 0) => (
    <button type="button" disabled={isBusy || !isPossible} onClick={() => act(() => api('/controls', control))}>
      {label}
    </button>
  )
  const steps = async (): Promise<void> =>
    save('by-hand.yaml', (await api<{ experiment: string }>('/steps')).experiment)
  return (
    <div class="controls">
      <small>{nodes.length === 0 ? 'Choose validators in the ring to break them.' : `With ${nodes.join(', ')}:`}</small>
      <p>
        {button('Kill', { action: 'kill', nodes })}
        {button('Pause', { action: 'pause', nodes })}
        {button('Resume', { action: 'resume', nodes })}
        {button('Restart', { action: 'restart', nodes })}
        {button('Cut off', { action: 'partition', nodes })}
        {button('Clock +5 s', { action: 'clock', nodes, ms: clockMs })}
        {button('Right time', { action: 'clock', nodes, ms: 0 })}
      </p>
      <p>
        {button(
          `Delay ${nodes.length === 0 ? 'all' : 'their'} links ${delayMs} ms`,
          { action: 'delay', nodes, ms: delayMs },
          true,
        )}
        {button('Heal all links', { action: 'heal' }, true)}
        <button type="button" disabled={isBusy || !now.faults?.length} onClick={() => act(steps)}>
          Save steps as experiment
        </button>
        {button('Clear steps', { action: 'clear' }, now.faults?.some(({ to }) => to !== undefined) ?? false)}
      </p>
      {problem && <Problem of={problem} />}
    </div>
  )
}
