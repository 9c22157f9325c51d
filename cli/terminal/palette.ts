// Colours of our pages, by name, for light and dark backgrounds. Text keeps a contrast of at least 4.5 to 1.

// Distinguishable with any colour vision (after Okabe and Ito); pictures also label the states of validators.
const light = `
  --paper: #fcfcfa; --card: #ffffff; --ink: #1b1f24; --muted: #5a626c; --line: #e2e4e4;
  --first: #00727a; --second: #b3470b; --third: #6a4fa3;
  --shade: #d08700; --fault: #e0a13a; --fault-ink: #8a5a00;
  --pass: #0b6b3a; --pass-back: #e3f3e9; --fail: #b0212b; --fail-back: #fbe6e6; --unknown: #74550a; --unknown-back: #f8efd8;
  --voting: #bfe0dc; --following: #dcebf5; --starting: #e6e6e2; --suspended: #d9cdec; --paused: #f5df9f; --down: #a9adb3;
  --stalled: #f6c9a0; --refuses: #eda9a4; --adversary: #f2c3cf;`

const dark = `
  --paper: #14171a; --card: #1b1f23; --ink: #e8eaec; --muted: #a0a8b1; --line: #30363c;
  --first: #4fc1c5; --second: #f0965a; --third: #b9a2ee;
  --shade: #e0a13a; --fault: #a87316; --fault-ink: #ecbb62;
  --pass: #6fd39b; --pass-back: #16331f; --fail: #ff9a98; --fail-back: #431b1d; --unknown: #ecc66a; --unknown-back: #382c0d;
  --voting: #1f4d4b; --following: #233c4e; --starting: #34373a; --suspended: #43356a; --paused: #5e4a12; --down: #5a6068;
  --stalled: #70401a; --refuses: #74302f; --adversary: #6b2f42;`

/** CSS that defines the colours and follows the reader's preference. */
export const palette = `
:root { color-scheme: light dark; ${light} }
@media (prefers-color-scheme: dark) { :root { ${dark} } }`
