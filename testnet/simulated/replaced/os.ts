// node:os of the simulated build. The machine's own folders do not exist in a simulated world.
export { availableParallelism, cpus, hostname, loadavg } from 'node:os'

export const homedir = (): string => '/home'
export const tmpdir = (): string => '/tmp'
export const uptime = (): number => performance.now() / 1_000
