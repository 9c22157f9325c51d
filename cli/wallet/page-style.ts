// The style sheet of the wallet's page: one narrow column.
import { palette } from '../terminal/palette.ts'

export const styleSheet = `${palette}
* { box-sizing: border-box; }
body { max-width: 30rem; margin: 0 auto; padding: 0 1rem 3rem; background: var(--paper); color: var(--ink); font: 1rem/1.5 system-ui, sans-serif; overflow-wrap: anywhere; }
header { padding: 1rem 0.25rem; }
header a { color: var(--ink); font-weight: 700; text-decoration: none; }
main { padding: 1.25rem; background: var(--card); border: 1px solid var(--line); border-radius: 12px; }
h1 { margin: 0 0 0.75rem; font-size: 1.3rem; line-height: 1.3; font-weight: 600; }
h2 { margin: 0; font-size: 1rem; }
section { margin-top: 1.25rem; padding-top: 1rem; border-top: 1px solid var(--line); }
p { margin: 0.75rem 0; }
a, .site { color: var(--first); }
:focus-visible { outline: 2px solid var(--first); outline-offset: 2px; }
h1:focus-visible, .problem p:focus-visible { outline: none; }
small { display: block; font-size: 0.85rem; }
small, dt, .muted { color: var(--muted); }
.amount { margin: 0; font-size: 2.4rem; font-weight: 700; letter-spacing: -0.02em; }
.centred { margin-bottom: 0; text-align: center; }
.name { white-space: nowrap; user-select: all; }
dl { margin: 0.75rem 0; }
ul { margin: 0; padding: 0; list-style: none; }
dl div, li { display: flex; justify-content: space-between; align-items: baseline; gap: 1rem; padding: 0.3rem 0; }
dt, .price, li button { flex: none; }
dd, .price { margin: 0; text-align: right; }
button { min-height: 2.75rem; padding: 0.4rem 1rem; font: inherit; color: var(--ink); background: var(--paper); border: 1px solid var(--muted); border-radius: 8px; cursor: pointer; }
button.main { width: 100%; min-height: 3rem; color: var(--card); background: var(--first); border: 0; font-weight: 600; }
button:disabled, button[aria-disabled=true] { opacity: 0.6; }
input[name] { display: block; width: 100%; margin: 0.4rem 0 0.75rem; padding: 0.5rem; font: inherit; }
.choice { display: flex; gap: 0.7rem; margin: 1rem 0; }
.choice input { flex: none; width: 1.25rem; height: 1.25rem; margin: 0.15rem 0 0; accent-color: var(--first); }
details { margin-top: 0.75rem; }
summary { padding: 0.3rem 0; cursor: pointer; }
.notice, .problem { padding: 0.6rem 0.9rem; border-radius: 8px; color: var(--unknown); background: var(--unknown-back); }
.problem { color: var(--fail); background: var(--fail-back); }
.problem:not(:last-child) { margin-bottom: 1rem; }
.problem p { margin-top: 0.25rem; }
.qr { display: block; width: 13rem; margin: 0.75rem auto; background: #fff; fill: #000; shape-rendering: crispEdges; }
`
