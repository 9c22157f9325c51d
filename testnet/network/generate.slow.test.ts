// Networks over several machines: folders that run as they are, over IPv4 and IPv6, keys that never leave their
// members, and load from a further host.

import { execFile, execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { root as checkout } from '../../cli/built.js'
import { readMember } from '../../cli/key/member-file.ts'
import { run } from '../../cli/testing/in-process.ts'
import { version } from '../../node/platform/runtime/version.ts'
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

  test('a replay says which files of a deployment it lacks, and starts no other network', async () => {
    const { dir } = await generateNetwork(foundersOn('127.0.0.1'), path.join(home, 'net'))
    fs.rmSync(path.join(dir, 'authority'), { recursive: true })
    fs.rmSync(path.join(dir, 'bank/key.json'))
    const errorIn = async folder => JSON.parse((await run('testnet', 'run', 'trace.csv', '--dir', folder)).errors).error
    expect(await errorIn(dir)).toMatchObject({
      code: 'not_found',
      missing: ['authority/key.json', 'authority/genesis.json', 'authority/services.json', 'bank/key.json'],
    })
    expect((await errorIn(path.join(dir, 'v1'))).hint).toContain(`--dir ${dir}`)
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

const hasNamespaces = process.platform === 'linux' && spawnSync('unshare', ['-nm', 'ip', 'link']).status === 0

/** Each host is a network namespace on one bridge. The fifth has copies of some folders, and makes the load. */
const script = `
set -e; program=$1; mount -t tmpfs tmpfs /run; ip link add br0 up type bridge
for n in 1 2 3 4 5; do
  ip netns add h$n; ip link add to$n up master br0 type veth peer name eth0 netns h$n
  printf '%s\\n' 'link set lo up' 'link set eth0 up' "address add 10.77.0.$n/24 dev eth0" "address add fd77::$n/64 dev eth0 nodad" | ip -n h$n -batch -
done
trap 'kill $(jobs -p); wait' EXIT
start() { (host=$1; cd "net/$2"; shift 2; exec ip netns exec $host "$0" "$program" "$@" >log 2>&1) & }
load() { name=$1; shift; ip netns exec h5 "$0" "$program" testnet run trace.csv "$@" >$name.out 2>$name.err || true; }
mkdir copies; cp -R net/{authority,bank,auditor} copies
start h3 v1 node start --config config.json; start h1 v2 node start --config config.json
start h2 v3 node start --config config.json; start h4 v4 node start --config config.json
openssl req -x509 -newkey ed25519 -nodes -subj /CN=host -addext subjectAltName=IP:fd77::3 -keyout net/bank/tls-key.pem -out net/bank/fullchain.pem
cp net/bank/{tls-key,fullchain}.pem net/auditor
export NODE_EXTRA_CA_CERTS=$PWD/net/bank/fullchain.pem
start h3 bank bank serve --dir .
start h3 auditor auditor serve --dir .
for party in bank auditor; do until [ -e net/$party/run.json ]; do kill -0 $!; sleep 0.1; done; done
load twin --dir twin --yes
load unasked --dir copies --passphrase-file passphrase
for name in first second; do load $name --dir copies --passphrase-file passphrase --yes; done
ip netns exec h3 "$0" "$program" bank accounts --dir net/bank
`

const longName = 'a-user-with-a-name-of-32-letters'
const trace = `time,user,vendor,item,price,behaviour
2026-03-02T08:15:00Z,${longName},shop,tea,2,
2026-03-02T08:16:00Z,eve,shop,tea,3,
2026-03-02T08:17:00Z,eve,shop,tea,3,double-spend
`

// without root there is no namespace to run it in
test.skipIf(!hasNamespaces)(
  'folders run unchanged on the hosts that they name, over IPv4 and IPv6, and another host puts load on them',
  async () => {
    const founders = foundersOn('[fd77::3]:4003,10.77.0.1:4001,10.77.0.2:4002,[fd77::4]:4004')
    const passphrase = 'what the operator would type'
    const { network } = await generateNetwork(founders, path.join(home, 'net'), { passphrase })
    // The twin has the same addresses and members' keys, so only its genesis tells it from the network that runs.
    const keyOf = ({ name }) => Buffer.from(json('net', name, 'key.json').publicKey, 'hex')
    const twins = founders.map(founder => ({ ...founder, publicKey: keyOf(founder) }))
    await generateNetwork(twins, path.join(home, 'twin'))
    for (const name of ['bank', 'auditor']) fs.cpSync(`${home}/net/${name}/key.json`, `${home}/twin/${name}/key.json`)
    fs.writeFileSync(path.join(home, 'passphrase'), passphrase)
    fs.writeFileSync(path.join(home, 'trace.csv'), trace)
    const args = ['-nm', 'bash', '-c', script, process.execPath, programFile]
    const { stdout } = await promisify(execFile)('unshare', args, { cwd: home, timeout: 3 * failureLimitMs })

    expect(json('twin.err').error.code).toBe('wrong_network')
    expect(json('unasked.err').error).toMatchObject({
      code: 'usage',
      message: expect.stringMatching(`${network}.*https://.fd77::3.:4081.* 2 user.* 1 vendor.* deposits of 16 `),
    })
    for (const name of ['first', 'second']) {
      expect(fs.readFileSync(path.join(home, `${name}.err`), 'utf8')).not.toContain('"error"')
      const summary = json(`${name}.out`)
      expect(summary).toMatchObject({ network, purchases: 3, verdicts: { 11: 5 }, faults: [], books: { holds: true } })
      expect(summary.books.checks.map(({ check }) => check).join()).toMatch(/bank has paid.*-shop has delivered/)
      for (const figure of [summary.purchasesPerSecond, summary.latency.p99Ms]) expect(figure).toBeGreaterThan(0)
    }
    // Only the two runs that were agreed to have opened accounts: three each, and the auditor's.
    expect(JSON.parse(stdout)).toHaveLength(7)
  },
  4 * failureLimitMs,
)
