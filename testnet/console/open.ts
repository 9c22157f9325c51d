// The console of a network on this machine, with controls.
import type { FastifyInstance } from 'fastify'
import type { Now } from '../../cli/console/api.ts'
import { openConsole } from '../../cli/console/console.ts'
import type { ConsoleServer } from '../../cli/console/server.ts'
import { validatorsIn } from '../../cli/node/status.ts'
import type { NetworkFiles } from '../network/folders.ts'
import { Controls } from './controls.ts'
import { Experiments } from './experiments.ts'

const page = new URL('./page/main.tsx', import.meta.url)

/** Opens the console on loopback. Its URL contains the secret that its API requires. */
export function openNetworkConsole(network: NetworkFiles): Promise<ConsoleServer> {
  const { dir, genesisFile } = network
  const rescan = () => validatorsIn(dir)
  const controls = new Controls(network)
  const experiments = new Experiments()
  const extension = {
    page,
    addRoutes(api: FastifyInstance) {
      controls.addRoutes(api)
      experiments.addRoutes(api)
    },
    addPages: (server: FastifyInstance) => experiments.addPages(server),
    amend: (now: Now) => controls.amend(now),
    close: () => experiments.close(),
  }
  return openConsole({ validators: rescan(), rescan, genesisFile, dir, extension })
}
