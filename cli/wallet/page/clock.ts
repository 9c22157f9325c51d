// The wallet's clock, which the bundle has in place of `Date.now`. A device's clock may be minutes off, and then nobody
// takes its payments. But the clock also guards the waits that prevent double spending (U3, U6), so no single party may
// set it: two of bank, auditor and device have to agree.
//
// If no two agree, the wallet does not pay.
//
// Limit: Any two of bank, auditor and device can together set the clock of a browser's wallet, and so end the waits
// that keep it from double spending.

/** The network's time minus `performance.now()`. Unlike the device's clock, that does not jump while the wallet is open. */
let originMs = performance.timeOrigin

export const networkNow = (): number => Math.floor(originMs + performance.now())

export function setOrigin(ms: number): void {
  originMs = ms
}

/** The device's own time. The bundler has replaced `Date.now`. */
// biome-ignore lint/complexity/useDateNow: see above
export const deviceNow = (): number => new Date().getTime()

/** What a clock says about the origin. A service has read its clock somewhere between request and reply. */
export interface Reading {
  readonly earliest: number
  readonly latest: number
}

/**
 * Returns the origin on which two clocks agree, or undefined. It is the earliest that they allow, because a clock that is
 * ahead would end a wait too soon.
 */
export function agreedOrigin(
  [bank, auditor]: readonly (Reading | undefined)[],
  device: number | undefined,
  driftMs: number,
): number | undefined {
  const agree = (one: Reading | undefined, other: Reading | undefined): boolean =>
    !!one && !!other && Math.max(one.earliest, other.earliest) - Math.min(one.latest, other.latest) <= driftMs
  if (agree(bank, auditor)) return Math.min(bank!.earliest, auditor!.earliest)
  if (device === undefined) return undefined
  const witness = [auditor, bank].find(service => agree(service, { earliest: device, latest: device }))
  return witness && Math.min(device, witness.latest)
}
