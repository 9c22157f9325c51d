// A line chart of the last minutes, with shades for the times of faults.
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Fault } from '../api.ts'
import { lasting } from './parts.tsx'

export interface Point {
  /** Milliseconds since 1970. */
  readonly at: number
  readonly value: number
}

interface Props {
  readonly label: string
  readonly points: readonly Point[]
  readonly from: number
  readonly to: number
  readonly format: (value: number) => string
  /** What was broken when; shaded, and named where there is room. */
  readonly shades?: readonly Fault[]
  /** No line leads over a longer time without a value. */
  readonly gapMs?: number
  /** For values that faults multiply. */
  readonly isLogarithmic?: boolean
  /** The axis reaches at least this far. */
  readonly least?: number
}

const height = 132
const [left, right, top, bottom] = [54, 8, 8, 22]

/** Returns the ends of the axis: powers of ten, or 0 and a round number. */
function domainOf(values: readonly number[], smallest: number, isLogarithmic: boolean): [number, number] {
  const most = Math.max(smallest, ...values)
  const power = 10 ** Math.floor(Math.log10(most))
  if (!isLogarithmic) return [0, Math.ceil(most / power) * power]
  const least = 10 ** Math.floor(Math.log10(Math.max(1, Math.min(most, ...values))))
  return [least, Math.max(10 * least, 10 ** Math.ceil(Math.log10(most)))]
}

/** Splits points where the next one is more than `gapMs` away. */
function withoutGaps(points: readonly Point[], gapMs: number): Point[][] {
  const parts: Point[][] = []
  for (const point of points) {
    const before = parts.at(-1)?.at(-1)
    if (before && point.at - before.at <= gapMs) parts.at(-1)!.push(point)
    else parts.push([point])
  }
  return parts
}

export function Chart(props: Props) {
  const { label, points, from, to, format, shades = [], gapMs = Number.POSITIVE_INFINITY } = props
  const { isLogarithmic = false, least = 10 } = props
  const frame = useRef<HTMLDivElement>(null)
  const [width, setWidth] = useState(600)
  const [pointed, setPointed] = useState<number>()
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry!.contentRect.width))
    observer.observe(frame.current!)
    return () => observer.disconnect()
  }, [])
  const [low, high] = domainOf(
    points.map(({ value }) => value),
    least,
    isLogarithmic,
  )
  const xOf = (at: number): number => left + ((Math.max(from, at) - from) / (to - from)) * (width - left - right)
  const share = (value: number): number =>
    isLogarithmic ? Math.log(Math.max(low, value) / low) / Math.log(high / low) : (value - low) / (high - low)
  const yOf = (value: number): number => height - bottom - share(value) * (height - top - bottom)
  const textOf = ({ at, value }: Point): string => `${xOf(at).toFixed(1)},${yOf(value).toFixed(1)}`
  const ticks = isLogarithmic
    ? [low, Math.sqrt(low * high), high].filter(tick => Number.isInteger(Math.log10(tick)))
    : [0, high / 2, high]
  const near = pointed === undefined ? undefined : points.findLast(({ at }) => xOf(at) <= pointed + 2)
  return (
    <div class="chart" ref={frame}>
      <svg
        width={width}
        height={height}
        role="img"
        aria-label={label}
        onPointerMove={event => setPointed(event.offsetX)}
        onPointerLeave={() => setPointed(undefined)}
      >
        {shades.map(({ text, from: began, to: ended = to }, at) => {
          const x = xOf(began)
          const room = (at + 1 < shades.length ? xOf(shades[at + 1]!.from) : width) - x
          return (
            <g key={`${text} ${began}`}>
              <title>{text}</title>
              <rect class="shade" x={x} y={top} width={Math.max(2, xOf(ended) - x)} height={height - top - bottom} />
              {/* The value under the pointer is written in the same row. The inner frame clips a wider font. */}
              {room > text.length * 7 && !near && (
                <svg x={x} width={room} aria-hidden="true">
                  <text class="fault" x={3} y={top + 11}>
                    {text}
                  </text>
                </svg>
              )}
            </g>
          )
        })}
        {ticks.map(tick => (
          <g key={tick}>
            <line class="grid" x1={left} x2={width - right} y1={yOf(tick)} y2={yOf(tick)} />
            <text x={left - 8} y={yOf(tick)} dy="0.32em" text-anchor="end">
              {format(tick)}
            </text>
          </g>
        ))}
        {points.length > 0 && !isLogarithmic && (
          <polygon
            class="area"
            points={`${xOf(points[0]!.at)},${yOf(0)} ${points.map(textOf).join(' ')} ${xOf(points.at(-1)!.at)},${yOf(0)}`}
          />
        )}
        {withoutGaps(points, gapMs).map(part => (
          // a point alone is a line to itself, which shows as a dot
          <polyline key={part[0]!.at} class="line" points={[part[0]!, ...part].map(textOf).join(' ')} />
        ))}
        {(width < 320 ? [0, 1] : [0, 0.5, 1]).map(part => (
          <text
            key={part}
            x={left + part * (width - left - right)}
            y={height - 5}
            text-anchor={part === 0 ? 'start' : part === 1 ? 'end' : 'middle'}
          >
            {part === 1 ? 'now' : `${lasting((1 - part) * (to - from))} ago`}
          </text>
        ))}
        {near && (
          <g>
            <circle class="near" cx={xOf(near.at)} cy={yOf(near.value)} r={4} />
            <text class="value" x={Math.min(width - 60, xOf(near.at) + 8)} y={top + 12}>
              {format(near.value)}
            </text>
          </g>
        )}
      </svg>
    </div>
  )
}
