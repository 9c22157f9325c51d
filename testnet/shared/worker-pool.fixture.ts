// A worker for the pool's test: doubles a number after so many milliseconds, and dies of a negative one.
process.on('message', ({ value, afterMs }: { value: number; afterMs: number }) => {
  if (value < 0) process.exit(3)
  setTimeout(() => process.send!(2 * value), afterMs)
})
