// Buttons that break the network and mend it, for the validators that are chosen in the ring. Buttons and
// commands can end each other's faults. A click adds to earlier delays, whereas `testnet delay` replaces them.
import { useEffect, useState } from 'preact/hooks'
import type { Now } from '../../../cli/console/api.ts'
import { api, isUnanswered, type Refusal } from '../../../cli/console/page/client.ts'
import { Problem } from '../../../cli/console/page/parts.tsx'
import type { Control } from '../controls.ts'
import type { SavedSteps } from '../steps.ts'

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
  const [differences, setDifferences] = useState<readonly string[]>([])
  // That a process does not run or answer may be over once a fault has ended, or a validator is back.
  useEffect(
    () => setProblem(shown => (shown?.code === 'stopped' || (shown && isUnanswered(shown)) ? undefined : shown)),
    [now.faults?.filter(({ to }) => !to).length, now.validators.filter(({ state }) => state === 'dead').length],
  )
  const act = async (work: () => Promise<unknown>): Promise<void> => {
    setBusy(true)
    setProblem(undefined)
    setDifferences([])
    await work().catch(setProblem)
    setBusy(false)
  }
  const nodes = [...chosen]
  const button = (label: string, control: Control, isPossible = nodes.length > 0) => (
    <button type="button" disabled={isBusy || !isPossible} onClick={() => act(() => api('/controls', control))}>
      {label}
    </button>
  )
  const steps = async (): Promise<void> => {
    const saved = await api<SavedSteps>('/steps')
    save('by-hand.yaml', saved.experiment)
    setDifferences(saved.differences)
  }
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
      {differences.length > 0 && (
        <p class="problem unknown">The saved file differs from what was done. {differences.join(' ')}</p>
      )}
      {problem && <Problem of={problem} />}
    </div>
  )
}
