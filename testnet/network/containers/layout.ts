// What a party's container looks like, under Compose and under Kubernetes alike. The Containerfile has the same user and folders.
import { stringify } from 'yaml'
import type { MemberKind } from '../../../cli/key/member-file.ts'
import { version } from '../../../node/platform/runtime/version.ts'

/** One party. Other containers reach it by its name. */
export interface Container {
  readonly name: string
  readonly role: MemberKind
  /** What follows `mupib`. */
  readonly command: readonly string[]
  /** For other parties. */
  readonly port: number
  /** Where its probes ask. A validator answers there only on loopback. */
  readonly httpPort: number
  /** The files of its config folder, by name. None is secret. */
  readonly files: Readonly<Record<string, string>>
}

export const image = `mupib:${version}`

/** Also its group. */
export const user = 10_001

export const folders = { config: '/mupib/config', secret: '/mupib/secret', data: '/mupib/data' } as const

/** The settings in which a container's config differs. `mupib backup` copies only a key that is named by a relative path. */
export const containerPaths = { key: '../secret/key.json', store: `${folders.data}/store` } as const

export const memoryMiB = 2_048

/** A stop flushes for two seconds, and then closes the store. */
export const stopSeconds = 30

export const keyName = ({ name }: Container): string => `${name}-key`

/**
 * Returns a command that asks a route from inside the container, where it also reaches a validator's pages. Status 429
 * passes, or strangers who use up the share for unsigned requests could have the service restarted. It does not
 * use `fetch`, which refuses some ports, such as 6000.
 */
export const probe = ({ httpPort }: Container, route: '/alive' | '/health'): string[] => [
  'node',
  '-e',
  `http.get({ host: '127.0.0.1', port: ${httpPort}, agent: false, path: '${route}' }, r => process.exit([200, 429].includes(r.statusCode) ? 0 : 1))`,
]

/** What both generated files tell the operator who edits them. */
export const operatorNotes = `#
# Containers find each other by their parties' names; --address and --till do not change these configs. A running service
# notices a new certificate.pem, peers.json or services.json, but a new config.json needs a restart.
#
# To add a till, copy the bank's entries, and change the name, the host's port, and the command to "vendor serve --dir .".
# Get its key and certificate with "mupib vendor join" or "mupib authority issue". Its config folder needs genesis.json,
# services.json, certificate.pem, and this config.json:
#   { "genesis": "genesis.json", "services": "services.json", "certificate": "certificate.pem",
#     "key": "${containerPaths.key}", "store": "${containerPaths.store}", "bank": "bank",
#     "http": { "host": "::", "port": 4081, "behindProxy": true }, "prices": { "tea": "7" } }
# A wallet's config has "auditor" in place of "http" and "prices". Start a container for each of its commands.
#
# A validator serves metrics only on its container's loopback: run Prometheus' agent there, or set "http.host" to "::".
`

/** Kubernetes reads YAML 1.1, in which a party called `no` or `on` needs quotes. */
export const toYaml = (document: object): string =>
  stringify(document, { version: '1.1', aliasDuplicateObjects: false, lineWidth: 0 })
