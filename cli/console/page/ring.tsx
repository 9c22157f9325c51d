// The validators in a ring: who leads, who has voted, who reaches whom, and why one does not take part.
import { faultsTolerated } from '../../../proto/chain.ts'
import type { Region, ShownValidator } from '../api.ts'

const size = 400
const centre = size / 2

/** Colours of states, by their names in the palette; other states count as down. */
const colours: Readonly<Record<string, string>> = {
  voting: 'voting',
  following: 'following',
  starting: 'starting',
  suspended: 'suspended',
  halted: 'refuses',
  stalled: 'stalled',
  paused: 'paused',
  silent: 'paused',
}

const isUp = ({ linked }: ShownValidator): boolean => linked !== undefined

/** Returns the validator whose view of leader and votes is shown: the best informed one, apart from as many as may lie. */
export const bestInformed = (validators: readonly ShownValidator[]): ShownValidator | undefined =>
  validators
    .filter(isUp)
    .sort((a, b) => b.view! - a.view! || b.voted!.length - a.voted!.length)
    .slice(0, faultsTolerated(validators.length) + 1)
    .at(-1)

interface Props {
  readonly validators: readonly ShownValidator[]
  readonly regions?: readonly Region[] | undefined
  readonly chosen: ReadonlySet<string>
  readonly onChoose: (name: string) => void
}

export function Ring({ validators, regions, chosen, onChoose }: Props) {
  const best = bestInformed(validators)
  const isDense = validators.length > 9
  const radius = Math.min(30, 360 / validators.length)
  const distance = centre - (isDense ? 10 : 34) - radius
  const places = validators.map((validator, at) => {
    const angle = (2 * Math.PI * at) / validators.length - Math.PI / 2
    const region = regions?.find(one => one.validators.includes(validator.name))?.name
    return { ...validator, region, x: centre + distance * Math.cos(angle), y: centre + distance * Math.sin(angle) }
  })
  return (
    <svg
      class={isDense ? 'ring dense' : 'ring'}
      viewBox={`0 0 ${size} ${size}`}
      aria-label="Validators and their links"
    >
      {places.flatMap((one, at) =>
        places.slice(at + 1).map(other => {
          if (!isUp(one) || !isUp(other)) return null
          const isLinked = one.linked!.includes(other.name) && other.linked!.includes(one.name)
          return (
            <line
              key={`${one.name} ${other.name}`}
              class={isLinked ? 'link' : 'link cut'}
              x1={one.x}
              y1={one.y}
              x2={other.x}
              y2={other.y}
            />
          )
        }),
      )}
      {places.map(({ name, region, state, reason, height, x, y }) => {
        const hasVoted = state === 'voting' && best?.voted?.includes(name)
        const words = [name, region, state, best?.leader === name && 'leads', hasVoted && 'has voted', reason].filter(
          Boolean,
        )
        return (
          // biome-ignore lint/a11y/useSemanticElements: there is no button within an SVG
          <g
            key={name}
            class={`validator ${chosen.has(name) ? 'chosen' : ''}`}
            role="button"
            tabindex={0}
            aria-pressed={chosen.has(name)}
            aria-label={words.join(', ')}
            onClick={() => onChoose(name)}
            onKeyDown={event => {
              if (event.key !== 'Enter' && event.key !== ' ') return
              // Space would also scroll the page.
              event.preventDefault()
              onChoose(name)
            }}
          >
            <title>{words.join(', ')}</title>
            {best?.leader === name && <circle class="leads" cx={x} cy={y} r={radius + (isDense ? 3.5 : 6)} />}
            <circle
              class={hasVoted ? 'body voted' : 'body'}
              cx={x}
              cy={y}
              r={radius}
              fill={`var(--${colours[state] ?? 'down'})`}
            />
            <text x={x} y={y} dy="0.35em" font-size={Math.min(15, radius * 0.85)}>
              {name}
            </text>
            {!isDense && (
              <text class="below" x={x} y={y + radius + 20}>
                {state === 'voting' ? height : state}
              </text>
            )}
            {!isDense && region && (
              <text class="below" x={x} y={y - radius - 11}>
                {region}
              </text>
            )}
          </g>
        )
      })}
    </svg>
  )
}
