// Networks over several machines: folders that run as they are, over IPv4 and IPv6, and keys that never leave their members.

import { execFile, execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { root as checkout } from '../../cli/built.js'
import { readMember } from '../../cli/key/member-file.ts'
import { version } from '../../node/common/runtime/version.ts'
import { newestRules } from '../../proto/charter/charter.ts'
import { parseGenesis } from '../../proto/genesis.ts'
import { programFile, runProgram } from '../shared/run-program.ts'
import { failureLimitMs } from '../testing/networks.ts'
import { foundersOn, generateNetwork } from './generate.ts'
import { heapFlags } from './heap-flags.ts'

let home: string
beforeEach(() => {
  home = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-generate-'))
})
afterEach(() => fs.rmSync(home, { recursive: true, force: true }))

const json = (...parts: string[]): unknown => JSON.parse(fs.readFileSync(path.join(home, ...parts), 'utf8'))

describe('generateNetwork', () => {
  test('makes a folder for each member that stands alone, and the authority apart', async () => {
    const out = path.join(home, 'net')
    const made = await generateNetwork(foundersOn('a.example.org, 10.0.0.2:5000,[fd00::3],d'), out, {
      clientBytesPerDay: 5_000_000,
    })
    expect(json('net', 'v1', 'genesis.json')).toMatchObject({ limits: { clientBytesPerDay: 5_000_000 } })
    expect(made.bytesPerDay).toBe(10_000_000)
    expect(made.members.map(({ name }) => name)).toEqual(['v1', 'v2', 'v3', 'v4', 'bank', 'auditor'])
    const shared = ['genesis.json', 'peers.json', 'services.json']
    const own = ['certificate.pem', 'config.json', 'key.json', 'metrics.token', 'mupib-v1.service', ...shared].sort()
    expect(fs.readdirSync(path.join(out, 'v1')).sort()).toEqual(own)
    expect(fs.readdirSync(made.authority).sort()).toEqual(['certificate.pem', 'key.json', ...shared].sort())
    const { validators, governance } = parseGenesis(fs.readFileSync(path.join(out, 'v1', 'genesis.json'), 'utf8'))
    expect(governance).toMatchObject({ rules: newestRules, threshold: 2, governors: { length: 3 } })
    for (const { folder } of made.governors)
      expect(fs.readdirSync(folder!).sort()).toEqual(['genesis.json', 'key.json'])
    const id = (index: number) => `/p2p/${validators[index]!.peerId}`
    expect(json('net', 'v1', 'peers.json')).toEqual({
      v1: [`/dns/a.example.org/tcp/4001${id(0)}`],
      v2: [`/ip4/10.0.0.2/tcp/5000${id(1)}`],
      v3: [`/ip6/fd00::3/tcp/4001${id(2)}`],
      v4: [`/dns/d/tcp/4001${id(3)}`],
    })
    const services = { bank: 'https://a.example.org:4081', auditor: 'https://a.example.org:4082' }
    expect(json('net', 'authority', 'services.json')).toEqual(services)
    expect(json('net', 'v3', 'config.json')).toMatchObject({ listen: ['/ip6/::/tcp/4001'] })
  })

  test('writes units whose steps install a member where the unit runs it, closed to other users', async () => {
    const { members } = await generateNetwork(foundersOn('a'), path.join(home, 'units'))
    const { folder } = members[0]!
    const unit = fs.readFileSync(path.join(folder, 'mupib-v1.service'), 'utf8')
    const root = path.join(home, 'root')
    for (const system of ['usr/local/bin', 'var/lib', 'etc/systemd/system', 'opt'])
      fs.mkdirSync(path.join(root, system), { recursive: true })
    fs.symlinkSync(checkout, path.join(root, 'opt/mupib'))
    // the other steps need a registry or root
    const steps = [...unit.matchAll(/^# +((?:ln|install|cp) .*)$/gm)].map(([, step]) =>
      step!.replaceAll(' /', ' "$1"/'),
    )
    for (const _time of [1, 2]) execFileSync('sh', ['-ec', steps.join('\n'), 'sh', root], { cwd: folder })
    const installed = path.join(root, /^WorkingDirectory=(.*)$/m.exec(unit)![1]!)
    expect(fs.readdirSync(installed)).toEqual(fs.readdirSync(folder))
    for (const closed of [installed, path.join(installed, 'key.json')]) expect(fs.statSync(closed).mode & 0o077).toBe(0)
    expect(fs.readdirSync(path.join(root, 'etc/systemd/system'))).toEqual(['mupib-v1.service'])
    expect(String(execFileSync(path.join(root, 'usr/local/bin/mupib'), ['--version']))).toBe(`${version}\n`)
    expect(unit.split('\n')).toEqual(expect.arrayContaining(['StateDirectoryMode=0700', 'UMask=0077']))
    expect(unit).toContain(`node ${heapFlags.join(' ')} /usr/local/bin/mupib node start`)
  })

  test('takes keys that their members keep, and no changed file', async () => {
    const hosts = { v1: 'a', bank: 'a', auditor: '[fd00::1]:9000' }
    for (const [name, host] of Object.entries(hosts)) {
      const role = name === 'v1' ? 'validator' : name
      const created = await runProgram([
        'key',
        'create',
        name,
        '--role',
        role,
        '--host',
        host,
        '--out',
        `${home}/${name}`,
      ])
      expect(created, created.errors).toMatchObject({ exitCode: 0 })
    }
    const files = Object.keys(hosts).map(name => path.join(home, name, 'member.json'))
    await generateNetwork(files.map(readMember), path.join(home, 'net'))
    expect(fs.existsSync(path.join(home, 'net', 'v1', 'key.json'))).toBe(false)
    const genesis = parseGenesis(fs.readFileSync(path.join(home, 'net', 'v1', 'genesis.json'), 'utf8'))
    const { publicKey } = json('v1', 'key.json') as { publicKey: string }
    expect(Buffer.from(genesis.validators[0]!.publicKey).toString('hex')).toBe(publicKey)
    fs.writeFileSync(files[1]!, fs.readFileSync(files[1]!, 'utf8').replace('"tokenValue": "1"', '"tokenValue": "9"'))
    expect(() => readMember(files[1]!)).toThrow(expect.objectContaining({ code: 'bad_signature' }))
  })

  test.each(['authority', 'network.json', 'v1'])('refuses a member called %s', async name => {
    const founders = foundersOn('a,b').map(founder => (founder.name === 'v2' ? { ...founder, name } : founder))
    await expect(generateNetwork(founders, path.join(home, 'net'))).rejects.toMatchObject({ code: 'name_taken' })
    expect(fs.readdirSync(home)).toEqual([])
  })

  test.each(['.runner', 'mine'])('refuses a directory that holds %s, and a file', async held => {
    fs.writeFileSync(path.join(home, held), '')
    for (const out of [home, path.join(home, held)])
      await expect(generateNetwork(foundersOn('a'), out)).rejects.toMatchObject({ code: 'usage' })
    expect(fs.readdirSync(home)).toEqual([held])
  })

  test.each(['', 'a,,b', 'a,a', 'a_b', 'a:0', 'a:99999', 'x y', 'a:65000', 'a,A', 'a,a:5001', 'a:3081'])(
    'refuses the hosts %j',
    async hosts => {
      const making = async () => generateNetwork(foundersOn(hosts), path.join(home, 'net'))
      await expect(making()).rejects.toMatchObject({ code: 'usage' })
      expect(fs.readdirSync(home)).toEqual([])
    },
  )
})

const hasNamespaces = process.platform === 'linux' && spawnSync('unshare', ['-n', 'ip', 'link']).status === 0

/** In a network of its own, with the hosts' addresses on its loopback. */
const script = `
ip link set lo up; ip address add 10.77.0.1/32 dev lo; ip address add 10.77.0.2/32 dev lo
ip address add fd77::3/128 dev lo nodad; ip address add fd77::4/128 dev lo nodad
trap 'kill $(jobs -p); wait' EXIT
start() { (cd "$1"; shift; exec "$0" "$@" >log 2>&1) & }
for v in v1 v2 v3 v4; do start $v "$1" node start --config config.json; done
openssl req -x509 -newkey ed25519 -nodes -subj /CN=host -addext subjectAltName=IP:fd77::3 -keyout bank/tls-key.pem -out bank/fullchain.pem
cp bank/{tls-key,fullchain}.pem auditor
export NODE_EXTRA_CA_CERTS=$PWD/bank/fullchain.pem
start bank "$1" bank serve --dir .
start auditor "$1" auditor serve --dir .
for party in bank auditor; do until [ -e $party/run.json ]; do kill -0 $! || exit 1; sleep 0.1; done; done
"$0" "$1" bank books --dir bank && curl -sS --cacert bank/fullchain.pem 'https://[fd77::3]:4082/status'
`

// without root there is no namespace to run it in
test.skipIf(!hasNamespaces)(
  'folders run unchanged on the hosts that they name, over IPv4 and IPv6',
  async () => {
    const hosts = '[fd77::3]:4003,10.77.0.1:4001,10.77.0.2:4002,[fd77::4]:4004'
    const { dir } = await generateNetwork(foundersOn(hosts), path.join(home, 'net'))
    const options = { cwd: dir, timeout: failureLimitMs }
    const args = ['-n', 'bash', '-c', script, process.execPath, programFile]
    const { stdout } = await promisify(execFile)('unshare', args, options)
    expect(stdout).toContain('"auditor"')
  },
  2 * failureLimitMs,
)
