// A worker for the pool's test: doubles a number after so many milliseconds, and dies of a negative one. A zero brings it SIGHUP,
// and -9 SIGKILL.
export default ({ value, afterMs }: { value: number; afterMs: number }) => {
  if (value === -9) process.kill(process.pid, 'SIGKILL')
  if (value < 0) process.exit(3)
  if (value === 0) process.kill(process.pid, 'SIGHUP')
  return new Promise(resolve => setTimeout(resolve, afterMs, 2 * value))
}
