// A worker for the pool's test: doubles a number after so many milliseconds, and dies of a negative one.
export default ({ value, afterMs }: { value: number; afterMs: number }) => {
  if (value < 0) process.exit(3)
  return new Promise(resolve => setTimeout(resolve, afterMs, 2 * value))
}
