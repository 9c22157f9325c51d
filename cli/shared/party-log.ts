// How banks, auditors and tills report what happens.

/** Writes an event to a party's log. Its `kind` is stable. */
export type PartyLog = (event: { readonly kind: string; readonly [field: string]: unknown }) => void
