// Preloaded (node --import) into processes that must not outlive their parent. Their stdin is a pipe that closes when
// the parent exits, however it exits. This is plain JavaScript, because it runs before type stripping is set up.
//
// Detached, paused and added processes stay until the next `up` or `down`.
const killAfterMs = 10_000

function end() {
  process.kill(process.pid, 'SIGTERM')
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), killAfterMs).unref()
}

process.stdin.on('error', end).on('end', end).resume()
// The pipe must not keep the process alive.
process.stdin.unref()
