// compose.yaml for a new network, with a config folder for each container.
import { chmodSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { writeAtomic } from '../../../node/platform/runtime/files.ts'
import {
  type Container,
  folders,
  image,
  keyName,
  memoryMiB,
  operatorNotes,
  probe,
  stopSeconds,
  toYaml,
  user,
} from './layout.ts'

/** The folder with the containers' configs. */
export const configsFolder = 'containers'

function serviceOf(container: Container, all: readonly Container[]): object {
  const { name, role, command, port } = container
  // Members that were founded on different hosts may have the same port. The engine chooses one for all but the first.
  const isFirst = all.find(other => other.role !== 'validator' && other.port === port) === container
  return {
    image: `\${MUPIB_IMAGE:-${image}}`,
    command,
    user: `${user}:${user}`,
    read_only: true,
    cap_drop: ['ALL'],
    security_opt: ['no-new-privileges:true'],
    volumes: [`./${configsFolder}/${name}:${folders.config}:ro`, `${name}:${folders.data}`],
    secrets: [{ source: keyName(container), target: `${folders.secret}/key.json` }],
    tmpfs: ['/tmp'],
    // The service has no TLS, so only a proxy on the host may reach it.
    ...(role !== 'validator' && { ports: [`127.0.0.1:${isFirst ? port : ''}:${port}`] }),
    healthcheck: {
      test: ['CMD', ...probe(container, '/health')],
      interval: '10s',
      timeout: '10s',
      start_period: '60s',
    },
    restart: 'unless-stopped',
    stop_grace_period: `${stopSeconds}s`,
    mem_limit: `${memoryMiB}m`,
    pids_limit: 256,
    ulimits: { nofile: 65_536 },
    logging: { driver: 'json-file', options: { 'max-size': '100m', 'max-file': '10' } },
  }
}

/** Writes into the directory that has the members' folders. */
export function writeCompose(dir: string, containers: readonly Container[]): void {
  for (const { name, files } of containers) {
    const folder = join(dir, configsFolder, name)
    mkdirSync(folder, { recursive: true })
    // The container's user must read them, whatever the founder's umask.
    chmodSync(folder, 0o755)
    for (const [file, text] of Object.entries(files)) {
      writeAtomic(join(folder, file), text)
      chmodSync(join(folder, file), 0o644)
    }
  }
  const keys = containers.map(({ name }) => `${name}/key.json`).join(' ')
  const steps = `# docs/operating/containers.md says how to build the image. Then, as root, once each key.json is in its member's folder:
#   chown 0:${user} ${keys}
#   chmod 0440 ${keys}
#   docker compose up --detach --wait
# Root must own the keys, because mupib otherwise refuses a key that a group can read. MUPIB_IMAGE names another image.
# Banks and auditors publish their ports on the host's loopback, for your proxy.
${operatorNotes}# Put metrics.token into ${configsFolder}/NAME/, with the owner and mode of a key.
#
# The authority's renew, revoke, admit and end must reach the validators, so run them in the containers' network:
#   docker compose run --rm --no-deps --user 0 --cap-add DAC_OVERRIDE --volume ./authority:/authority --volume ./${configsFolder}/bank:/out bank authority renew bank --out /out/certificate.pem --peers peers.json --dir /authority
`
  const document = {
    services: Object.fromEntries(containers.map(each => [each.name, serviceOf(each, containers)])),
    volumes: Object.fromEntries(containers.map(({ name }) => [name, {}])),
    secrets: Object.fromEntries(containers.map(each => [keyName(each), { file: `./${each.name}/key.json` }])),
  }
  writeAtomic(join(dir, 'compose.yaml'), steps + toYaml(document))
}
