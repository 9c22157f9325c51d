// Who cheated: a list, and each piece of evidence with what it proves to this browser.
import type { EvidenceItem } from '../../evidence/evidence.ts'
import type { Gathered } from '../api.ts'
import { api } from './client.ts'
import { Answered, Badge, Card, Facts, Gaps, Hex, Table, useAnswer } from './parts.tsx'
import { provedBy } from './verify.ts'

export function EvidenceView() {
  const answer = useAnswer(() => api<Gathered<EvidenceItem>>('/evidence'), [])
  return (
    <Answered answer={answer}>
      {({ rows: pieces, gaps }) => (
        <Card title="Evidence" note="who cheated; open a piece to verify it in this browser">
          <Gaps of={gaps} />
          {pieces.length + gaps.length === 0 && <p class="note">Nobody was caught cheating.</p>}
          {pieces.length > 0 && (
            <Table
              head={['evidence', 'who', 'did what', 'charged']}
              rows={pieces.map(({ id, kind, guilty, role, charged, proved }) => [
                <a key="" href={`/evidence/${id}`}>
                  <Hex of={id} />
                </a>,
                <>
                  {role} {guilty.length > 40 ? <Hex of={guilty} /> : guilty}
                </>,
                `${kind.replaceAll('_', ' ')}${proved ? '' : ' (not proved)'}`,
                charged ? 'yes' : '',
              ])}
            />
          )}
        </Card>
      )}
    </Answered>
  )
}

export function EvidenceFileView({ id }: { id: string }) {
  const answer = useAnswer(async () => {
    const file = await api<Record<string, unknown>>(`/evidence/${id}`)
    return { file, ...(await provedBy(file)) }
  }, [id])
  return (
    <Answered answer={answer}>
      {({ file, proved, why }) => (
        <>
          <Card title={`Evidence: ${String(file.kind).replaceAll('_', ' ')}`} note={<Hex of={id} />}>
            {proved ? (
              <>
                <p>
                  <Badge kind="pass">verified in this browser</Badge> {proved.statement}
                </p>
                <Facts
                  of={[
                    ['guilty', `${proved.guilty.role} ${proved.guilty.name}`],
                    ['key', <code key="">{proved.guilty.key}</code>],
                    [
                      'payment',
                      proved.payload && (
                        <a href={`/payments/${proved.payload}`}>
                          <Hex of={proved.payload} />
                        </a>
                      ),
                    ],
                    ['charged to the user', proved.charged ? 'yes' : 'no'],
                    [
                      'doubtful',
                      proved.doubtful && 'the authority behind this name was cut off, so only the key is certain',
                    ],
                  ]}
                />
              </>
            ) : (
              <p>
                <Badge kind="fail">not proved</Badge> {why}
              </p>
            )}
          </Card>
          <Card
            title="File"
            note={`mupib evidence show ${id.slice(0, 12)} > evidence.json; mupib verify evidence.json --genesis genesis.json`}
          >
            <pre>{JSON.stringify(file, undefined, 2)}</pre>
          </Card>
        </>
      )}
    </Answered>
  )
}
