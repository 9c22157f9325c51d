// Reads JSON that the paywall passes on, so that its numbers arrive unchanged.

/** Parses JSON that is only to be written again. Each number keeps its digits, which a double would round. */
export const parseExactly = (json: string): unknown =>
  JSON.parse(json, (_key, value, { source }) => (typeof value === 'number' ? JSON.rawJSON(source!) : value))
