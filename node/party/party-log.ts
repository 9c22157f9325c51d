// How banks, auditors and tills report what happens.

/** Writes an event to a party's log. Its `kind` is stable. */
export type PartyLog = (event: { readonly kind: string; readonly [field: string]: unknown }) => void

/** Passes on one event of each kind in a minute. For what others can cause at will, and would fill the disk with. */
export function onceAMinute(log: PartyLog): PartyLog {
  const quietUntil = new Map<string, number>()
  return event => {
    if (performance.now() < (quietUntil.get(event.kind) ?? 0)) return
    quietUntil.set(event.kind, performance.now() + 60_000)
    log(event)
  }
}
