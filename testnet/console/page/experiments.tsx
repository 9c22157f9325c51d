// The experiments that ship: start one, watch it, open its report.
import { useEffect, useState } from 'preact/hooks'
import { api, type Refusal } from '../../../cli/console/page/client.ts'
import { Badge, Card, Problem, Table } from '../../../cli/console/page/parts.tsx'
import type { ExperimentList, ExperimentRun } from '../experiments.ts'

const askEveryMs = 1_000

const Run = ({ of: { name, isRunning, progress, report, outcome } }: { of: ExperimentRun }) => (
  <li>
    {report === '' ? (
      <>
        <strong>{name}</strong> {isRunning ? 'runs' : 'failed'}: {progress}
      </>
    ) : (
      <>
        <a href={report} target="_blank" rel="noreferrer">
          {name}
        </a>{' '}
        {outcome && <Badge kind={outcome}>{outcome}</Badge>} {progress}
      </>
    )}
  </li>
)

export function ExperimentsView() {
  const [list, setList] = useState<ExperimentList>()
  const [problem, setProblem] = useState<Refusal>()
  const [outage, setOutage] = useState<Refusal>()
  const look = (): Promise<void> =>
    api<ExperimentList>('/experiments').then(told => {
      setList(told)
      setOutage(undefined)
    }, setOutage)
  useEffect(() => {
    void look()
    const timer = setInterval(() => document.hidden || look(), askEveryMs)
    return () => clearInterval(timer)
  }, [])
  const start = (name: string, engine: string): Promise<void> => {
    setProblem(undefined)
    scrollTo(0, 0)
    return api('/experiments', { name, engine }).then(look, setProblem)
  }
  const isBusy = list?.runs.some(({ isRunning }) => isRunning) ?? true
  // A refusal because another experiment runs is over when that one ends.
  useEffect(() => setProblem(undefined), [isBusy])
  const button = (label: string, name: string, engine: string, obstacle: string | undefined) =>
    obstacle ? (
      <small title={obstacle}>{engine === 'real' ? 'not for real' : 'not simulated'}</small>
    ) : (
      <button type="button" disabled={isBusy} onClick={() => start(name, engine)}>
        {label}
      </button>
    )
  return (
    <>
      {(outage ?? problem) && <Problem of={(outage ?? problem)!} />}
      {list && list.runs.length > 0 && (
        <Card title="Runs and their reports" note="newest first">
          <ul class="reasons">
            {list.runs.map(run => (
              <Run key={run.name} of={run} />
            ))}
          </ul>
        </Card>
      )}
      <Card title="Experiments" note="each in a network of its own; this one goes on">
        <Table
          head={['name', 'what is tried', '']}
          rows={(list?.shipped ?? []).map(({ name, title, obstacles }) => [
            ...[name, title].map(text => (
              <span key={text} class="wrapped">
                {text}
              </span>
            )),
            <span key="" class="tokens">
              {button('Simulate', name, 'simulated', obstacles.simulated)}{' '}
              {button('Run for real', name, 'real', obstacles.real)}
            </span>,
          ])}
        />
      </Card>
    </>
  )
}
