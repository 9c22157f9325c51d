import { existsSync, mkdirSync, readFileSync, statfsSync, writeFileSync } from 'node:fs'
import { configDefaults, defineConfig } from 'vitest/config'
import { BaseSequencer, type Reporter, type TestSpecification } from 'vitest/node'

/** Tests of how soon a page shows something. Beside other tests they would measure those. */
const timed = ['testnet/console/console.test.ts']

/** Tests of pure rules. They start no process, so they wait for no build. */
const rules = ['{proto,consensus,node/ledger}/**/*.test.ts']

/** `npm run test:slow` runs these and the timed ones; `npm test` runs all others. */
const slow = ['{node,cli,testnet}/**/*.slow.test.ts']

/** The slow tests that import `mupib` or pack it, and so need dist/. The others start sooner without that build. */
const packaged = [
  'testnet/package/package.slow.test.ts',
  'testnet/manual/examples.slow.test.ts',
  'cli/fetch/tutorial.slow.test.ts',
]

/**
 * Without timings from an earlier run, vitest starts the largest files first. Simulations are small files that run
 * for minutes, and one that starts last leaves a core idle.
 */
class SimulationsFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => (/\/testnet\/(search|simulated)\//.test(moduleId) ? 0 : 1)
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b))
  }
}

/** Keeps the seconds that each test file took in its latest run, the slowest first. `.ci/run` prints the top of the list. */
const keepTimes: Reporter = {
  onTestRunEnd(modules) {
    const file = `${import.meta.dirname}/.build/test-times.json`
    const seconds: Record<string, number> = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}
    for (const module of modules) seconds[module.relativeModuleId] = Math.round(module.diagnostic().duration / 100) / 10
    const slowestFirst = Object.entries(seconds).sort(([, a], [, b]) => b - a)
    mkdirSync(`${import.meta.dirname}/.build`, { recursive: true })
    writeFileSync(file, JSON.stringify(Object.fromEntries(slowestFirst), null, 2))
  },
}

// Tests create, sync and remove thousands of stores. None needs a real disk: power losses are simulated.
const memory = '/dev/shm'
const mounts = existsSync('/proc/mounts') ? readFileSync('/proc/mounts', 'utf8') : ''
// one test runs a script from there
const room = / \/dev\/shm tmpfs rw(?!\S*noexec)/.test(mounts) && statfsSync(memory)
if (room && room.bavail * room.bsize > 2 ** 32) process.env.TMPDIR ??= memory

export default defineConfig({
  test: {
    reporters: [...configDefaults.reporters, keepTimes],
    sequence: { sequencer: SimulationsFirst },
    // Tests wait for clocks, disks and each other a third of the time, so this keeps two cores busy, and no more.
    maxWorkers: 3,
    // As in testnet/shared/worker-pool.ts: every core is busy, and most of what a test allocates is soon garbage.
    execArgv: [
      '--single-threaded-gc',
      '--min-semi-space-size=64',
      '--max-semi-space-size=64',
      '--heap-growing-percent=300',
    ],
    // No file leaves anything behind in its process: what is loaded, libp2p and all, is loaded once for a worker and not for each of some 150 files.
    isolate: false,
    setupFiles: ['node/testing/leftovers.ts', 'node/testing/equal-bytes.ts'],
    // Each of hundreds of processes would read these certificates as it starts, and no test uses TLS.
    env: { NODE_EXTRA_CA_CERTS: '' },
    testTimeout: 60_000,
    hookTimeout: 60_000,
    projects: [
      {
        extends: true,
        test: {
          name: 'rules',
          include: rules,
          exclude: slow,
        },
      },
      {
        extends: true,
        test: {
          name: 'programs',
          include: ['{node,cli,testnet}/**/*.test.ts', '*.test.ts'],
          exclude: [...rules, ...slow, ...timed],
          // Tests start hundreds of processes: the program is built for them first.
          globalSetup: 'cli/build.js',
        },
      },
      {
        extends: true,
        test: { name: 'slow', include: slow, exclude: [...timed, ...packaged], globalSetup: 'cli/build.js' },
      },
      {
        extends: true,
        test: { name: 'packaged', include: packaged, globalSetup: ['cli/build.js', 'testnet/package/pack.js'] },
      },
      {
        extends: true,
        test: { name: 'alone', include: timed, globalSetup: 'cli/build.js', sequence: { groupOrder: 1 } },
      },
    ],
  },
})
