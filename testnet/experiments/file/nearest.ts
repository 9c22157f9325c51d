// Suggests a correction for a mistyped word: the known word with the least edit distance.
import { distance } from 'fastest-levenshtein'

/** A longer word is too far from every known word to get a suggestion. */
const wordCharsMax = 40

/** Returns the nearest known word, if at most a third of the letters differ. Two swapped letters are two edits. */
export function nearest(word: string, known: readonly string[]): string | undefined {
  if (word.length > wordCharsMax) return undefined
  const plain = word.toLowerCase().replaceAll(/[-_]/g, '')
  const ranked = known
    .map(candidate => ({ candidate, apart: distance(plain, candidate.toLowerCase().replaceAll('-', '')) }))
    .filter(({ candidate, apart }) => apart <= Math.ceil(Math.max(plain.length, candidate.length) / 3))
  return ranked.toSorted((a, b) => a.apart - b.apart)[0]?.candidate
}

/** Returns the hint for an unknown word: a suggestion, or else the list of known words. */
export function meant(word: string, known: readonly string[]): string {
  const candidate = nearest(word, known)
  return candidate === undefined ? `one of ${known.join(', ')}` : `did you mean ${candidate}?`
}
