// The console's style sheet: cards, side by side if there is room.
import { palette } from '../terminal/palette.ts'

export const styleSheet = `${palette}
* { box-sizing: border-box; }
html { -webkit-text-size-adjust: 100%; }
body { margin: 0; background: var(--paper); color: var(--ink); font: 15px/1.5 system-ui, -apple-system, "Segoe UI", Roboto, "Helvetica Neue", Arial, sans-serif; font-variant-numeric: tabular-nums; }
a { color: var(--first); text-decoration: none; }
a:hover { text-decoration: underline; }
:focus-visible { outline: 2px solid var(--first); outline-offset: 2px; }
header { display: flex; flex-wrap: wrap; align-items: center; gap: 0.4rem 1.2rem; padding: 0.7rem 1.25rem; border-bottom: 1px solid var(--line); background: var(--card); }
.brand { font-weight: 700; font-size: 1.1rem; letter-spacing: -0.02em; color: var(--ink); }
nav { display: flex; gap: 1.1rem; }
nav a { color: var(--muted); }
nav a[aria-current] { color: var(--ink); font-weight: 600; }
search { flex: 1 1 14rem; max-width: 26rem; margin-left: auto; }
input { width: 100%; padding: 0.35rem 0.7rem; font: inherit; color: var(--ink); background: var(--paper); border: 1px solid var(--line); border-radius: 8px; }
button { padding: 0.2rem 0.7rem; font: inherit; font-size: 0.88rem; color: var(--ink); background: var(--paper); border: 1px solid var(--line); border-radius: 7px; cursor: pointer; }
button:hover { border-color: var(--muted); }
button:disabled { color: var(--muted); cursor: default; }
.summary { margin: 0 0 0.8rem; color: var(--muted); }
main { max-width: 80rem; margin: 0 auto; padding: 1rem 1.25rem 3rem; }
.halves { display: grid; grid-template-columns: minmax(20rem, 5fr) minmax(0, 7fr); gap: 1rem; }
.halves > div { display: grid; gap: 1rem; align-content: start; }
.card { background: var(--card); border: 1px solid var(--line); border-radius: 10px; padding: 0.8rem 1rem; min-width: 0; }
.halves + .card, .card + .card { margin-top: 1rem; }
.halves > div > .card { margin: 0; }
.card h2 { display: flex; justify-content: space-between; gap: 1rem; margin: 0 0 0.4rem; font-size: 0.95rem; font-weight: 600; }
small, .note, .card h2 small { color: var(--muted); font-size: 0.85rem; font-weight: 400; }
.ring { display: block; width: 100%; max-width: 30rem; margin: 0 auto; user-select: none; }
.link { stroke: var(--first); stroke-opacity: 0.28; stroke-width: 1.2; }
.link.cut { stroke: var(--fail); stroke-opacity: 0.55; stroke-dasharray: 3 5; }
.dense .link { stroke-width: 0.5; }
.validator { cursor: pointer; outline: none; }
.validator text { fill: var(--ink); font-weight: 650; text-anchor: middle; }
.validator .below { fill: var(--muted); font-weight: 400; font-size: 11.5px; stroke: var(--card); stroke-width: 6; stroke-linejoin: round; paint-order: stroke; }
.body { stroke: var(--line); stroke-width: 2; }
.body.voted { stroke: var(--first); }
.leads { fill: none; stroke: var(--second); stroke-width: 2.5; }
.legend { margin: 0.3rem 0 0; text-align: center; color: var(--muted); font-size: 0.85rem; }
.legend span { display: inline-block; width: 0.9em; height: 0.9em; margin: 0 0.2em 0 0.9em; border: 2.5px solid var(--second); border-radius: 1em; vertical-align: -0.1em; }
.legend .voted { border-color: var(--first); background: var(--voting); }
.legend .cut { height: 0; border-width: 0 0 2px; border-color: var(--fail); border-style: dashed; border-radius: 0; vertical-align: 0.25em; }
.chosen .body, .validator:focus-visible .body { stroke: var(--ink); stroke-width: 3; }
.reasons, .happenings { list-style: none; margin: 0.5rem 0 0; padding: 0; font-size: 0.9rem; overflow-wrap: anywhere; }
.happenings { max-height: 17rem; overflow-y: auto; }
.happenings li { padding: 0.2rem 0; }
.happenings time { display: inline-block; min-width: 5.2rem; color: var(--muted); }
.chart svg { display: block; }
.chart text { fill: var(--muted); font-size: 11.5px; }
.chart .value { fill: var(--ink); font-weight: 600; }
.grid { stroke: var(--line); }
.line { fill: none; stroke: var(--first); stroke-width: 1.8; stroke-linejoin: round; stroke-linecap: round; }
.area { fill: var(--first); fill-opacity: 0.16; }
.near { fill: var(--first); stroke: var(--card); stroke-width: 2; }
.shade { fill: var(--shade); fill-opacity: 0.18; }
.chart .fault { fill: var(--fault-ink); font-weight: 600; }
.broken { color: var(--fault-ink); font-weight: 600; }
.controls { margin-top: 0.8rem; padding-top: 0.8rem; border-top: 1px solid var(--line); }
.controls p { display: flex; flex-wrap: wrap; gap: 0.4rem; margin: 0.5rem 0 0; align-items: center; }
.controls .problem { margin-top: 0.7rem; }
.chain { display: flex; flex-direction: row-reverse; gap: 3px; height: 3.6rem; margin: 0; padding: 0; list-style: none; overflow: hidden; }
.chain li { flex: 0 0 11px; }
.chain a { display: flex; flex-direction: column-reverse; height: 100%; border-bottom: 3px solid var(--line); border-radius: 2px; }
.chain a:hover { background: var(--line); }
.chain .first { background: var(--first); } .chain .second { background: var(--second); } .chain .third { background: var(--third); } .chain .fault { background: var(--fault); }
.scroll { overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-size: 0.9rem; }
th { text-align: left; font-weight: 500; color: var(--muted); font-size: 0.82rem; }
th, td { padding: 0.32rem 0.9rem 0.32rem 0; border-bottom: 1px solid var(--line); white-space: nowrap; }
tr:last-child td { border-bottom: 0; }
.number { text-align: right; }
.badge { display: inline-block; padding: 0 0.5rem; border-radius: 99px; font-weight: 600; font-size: 0.82rem; }
.pass { color: var(--pass); background: var(--pass-back); }
.fail { color: var(--fail); background: var(--fail-back); }
.unknown { color: var(--unknown); background: var(--unknown-back); }
.hint { display: block; color: var(--ink); }
.problem { margin: 0 0 1rem; padding: 0.6rem 1rem; border-radius: 8px; color: var(--fail); background: var(--fail-back); }
.problem.unknown { color: var(--unknown); background: var(--unknown-back); }
code { font: 0.86rem/1.5 ui-monospace, SFMono-Regular, Menlo, Consolas, "Liberation Mono", monospace; }
.quarters { display: grid; grid-template-columns: repeat(auto-fit, minmax(16rem, 1fr)); gap: 1rem; margin: 1rem 0; }
.quarters > .card { margin: 0; }
.proof p { margin: 0.3rem 0; }
.wrapped { white-space: normal; }
.tokens { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0.3rem; }
.facts { margin: 0.7rem 0; }
.facts div { display: flex; flex-wrap: wrap; gap: 0 1rem; padding: 0.15rem 0; }
.facts dt { flex: 0 0 11rem; color: var(--muted); }
.facts dd { margin: 0; overflow-wrap: anywhere; }
.steps { margin: 0.8rem 0; padding: 0 0 0 1rem; list-style: none; border-left: 2px solid var(--line); }
.steps li { position: relative; padding: 0.3rem 0; }
.steps li::before { content: ''; position: absolute; left: calc(-1rem - 6px); top: 0.75rem; width: 10px; height: 10px; border-radius: 5px; background: var(--first); }
.steps strong { display: inline-block; min-width: 5rem; }
.pager { display: flex; justify-content: space-between; margin: 0.2rem 0 0.6rem; }
.blocks { position: relative; }
.blocks a { position: absolute; left: 0; right: 0; display: grid; grid-template-columns: 6rem 7rem 12rem 1fr; height: 32px; line-height: 32px; border-bottom: 1px solid var(--line); color: var(--ink); overflow: hidden; white-space: nowrap; }
.blocks a:hover { background: var(--paper); text-decoration: none; }
.blocks strong { color: var(--first); font-weight: 500; }
pre { margin: 0; font: 0.82rem/1.5 ui-monospace, SFMono-Regular, Menlo, Consolas, "Liberation Mono", monospace; white-space: pre-wrap; overflow-wrap: anywhere; }
@media (max-width: 760px) {
  .roomy { display: none; }
  .blocks a { grid-template-columns: 4.5rem 6rem 1fr 0; }
  search { flex-basis: 100%; max-width: none; }
  main { padding: 0.8rem 0.7rem 2rem; }
  header { padding: 0.6rem 0.8rem; }
  .halves { grid-template-columns: minmax(0, 1fr); }
}
`
