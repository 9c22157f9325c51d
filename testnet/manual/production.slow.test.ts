// Types the commands of docs/operating/deploy.md. It substitutes only:
// - hosts: each is a folder with its own /etc, /var and so on, and has its own address on loopback (`localize`);
// - what needs root or a registry: users, `npm ci` and systemd (`standIns`, testing/systemd.ts);
// - what the page asks its reader for: TLS certificates, PostgreSQL, a server to sell, a statement, variables and answers.
import { execFile, execFileSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { once, setMaxListeners } from 'node:events'
import * as fs from 'node:fs'
import { createServer } from 'node:http'
import * as os from 'node:os'
import * as path from 'node:path'
import { text as textOf } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { bankIban, camtOf, senderIban } from '../../cli/bank/wires/testing/statements.ts'
import { root as checkout } from '../../cli/built.js'
import { PostgresServer, postgresPrograms } from '../postgres/server.ts'
import { Systemd } from './testing/systemd.ts'

const hostNames = 'v1 v2 v3 v4 b1 b2 a1 a2 db shop g1 g2 g3 authority laptop'.split(' ')
const memberAt = { b1: 'bank', b2: 'bank', a1: 'auditor', a2: 'auditor' }
const chosen = { BANK_PASSWORD: 'of-bank', AUDITOR_PASSWORD: 'of-auditor' }

const standIns = `
npm() { :; }; useradd() { :; }; chown() { :; }
runuser() { shift 3; "$@"; }
systemctl() { curl --fail-with-body -sS --data "$*" "$SYSTEMD"; }
mupib() {
  case "$*" in
    authority* | *'--role governor'* | 'testnet generate'*) set -- "$@" --passphrase-file "$PASSPHRASE" ;;
    'bank payout'*) set -- "$@" --yes ;;
  esac
  command mupib "$@"
}`

/** Returns the commands of the page, in parts that each run on some hosts. */
function partsOfPage() {
  const page = fs.readFileSync(path.join(checkout, 'docs/operating/deploy.md'), 'utf8')
  return [...page.matchAll(/^ *```sh\n(.*?)^ *```$/gms)].flatMap(([, block]) =>
    block.split(/^(?=# on )/m).map(script => {
      const [, named] = /^# on (.*)/.exec(script)
      return { hosts: named === 'every host' ? hostNames : named.split(' '), script }
    }),
  )
}

/** Makes a CA, and returns a function that puts a certificate for one name into a folder. */
function createCa(cwd) {
  const request = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes'
  const openssl = args => execFileSync('openssl', `${request} ${args}`.split(' '), { cwd, stdio: 'pipe' })
  openssl('-subj /CN=ca -keyout ca-key.pem -out ca.pem')
  return (name, folder) => {
    const signed = `-CA ca.pem -CAkey ca-key.pem -addext basicConstraints=CA:FALSE -addext subjectAltName=${name}`
    openssl(`-subj /CN=host ${signed} -keyout tls-key.pem -out fullchain.pem`)
    for (const file of ['ca.pem', 'fullchain.pem', 'tls-key.pem'])
      fs.copyFileSync(path.join(cwd, file), path.join(folder, file))
  }
}

async function turnOnTls(postgres, certify) {
  const { dataFolder } = postgres
  certify('DNS:localhost', dataFolder)
  const { uid, gid } = fs.statSync(dataFolder)
  fs.chownSync(path.join(dataFolder, 'tls-key.pem'), uid, gid)
  const settings = "ssl = on\nssl_cert_file = 'fullchain.pem'\nssl_key_file = 'tls-key.pem'\n"
  fs.appendFileSync(path.join(dataFolder, 'postgresql.conf'), settings)
  await postgres.crash()
  await postgres.start()
}

function createHost(name, { scratch, subnet, database, port, certify }) {
  const [root, member] = [path.join(scratch, name), memberAt[name] ?? name]
  const addressOf = host => `${subnet}.${hostNames.indexOf(host) + 1}`
  const localize = text =>
    text
      .replaceAll('$NAME.example.org', addressOf(name))
      .replaceAll('db.example.org:5432', `localhost:${database.port}`)
      .replace(/(\w+)\.example\.org/g, (_, host) => addressOf(host))
      .replaceAll('127.0.0.1:3000', `127.0.0.1:${port}`)
      .replaceAll('0.0.0.0', addressOf(name))
      .replace(/(?<![\w./])\/(etc|home|media|mnt|opt|root|run|srv|tmp|usr\/local|var)\b/g, `${root}/$1`)
  for (const folder of 'etc/profile.d etc/ssl/mupib etc/systemd/system media opt root tmp usr/local/bin'.split(' '))
    fs.mkdirSync(path.join(root, folder), { recursive: true })
  fs.symlinkSync(checkout, path.join(root, 'opt/mupib'))
  fs.symlinkSync(process.execPath, path.join(root, 'usr/local/bin/node'))
  fs.symlinkSync(path.join(scratch, 'stick'), path.join(root, 'media/stick'))
  certify(`IP:${addressOf(name)}`, path.join(root, 'etc/ssl/mupib'))
  const { hostname: PGHOST, port: PGPORT, username: PGUSER, password: PGPASSWORD } = database
  const env = {
    ...chosen,
    IBAN: bankIban,
    SHOP_IBAN: 'DE75512108001245126199',
    USER_IBAN: senderIban,
    HOLDER: 'Tokens & Co',
    ...(name === 'db' && { PGHOST, PGPORT, PGUSER, PGPASSWORD, PGDATABASE: 'postgres' }),
    NAME: member,
    PASSWORD: `of-${member}`,
    PASSPHRASE: path.join(scratch, 'passphrase'),
    SYSTEMD: `http://127.0.0.1:${port}/systemd/${name}`,
    PATH: `${root}/usr/local/bin:${postgresPrograms()}:/usr/bin:/bin`,
    HOME: path.join(root, 'root'),
    TMPDIR: path.join(root, 'tmp'),
  }
  const type = async (script, signal) => {
    const login = 'if [ -e /etc/profile.d/mupib.sh ]; then . /etc/profile.d/mupib.sh; cd /var/lib/mupib; fi'
    // The shell would go on after a failure on the left of `&&`.
    const strict = script.replace(/^(?!\w+\(\)).*$/gm, line => line.replaceAll(' && ', '; '))
    const args = ['--norc', '-eo', 'pipefail', '-c', `${standIns}\n${localize(`${login}\n${strict}`)}`]
    return (await promisify(execFile)('bash', args, { cwd: env.HOME, env, signal })).stdout
  }
  return { type, systemd: new Systemd({ root, localize }) }
}

async function createHosts() {
  const scratch = fs.mkdtempSync(path.join(os.tmpdir(), 'mupib-production-'))
  const postgres = await PostgresServer.open()
  const hosts = {}
  // It is the vendor's own server, and takes the calls of `systemctl`.
  const server = createServer(async (request, response) => {
    const [, host] = /^\/systemd\/(\w+)$/.exec(request.url) ?? []
    if (!host) return response.end(`the content of ${request.url}\n`)
    await hosts[host].systemd.control(await textOf(request)).then(
      () => response.end(),
      error => response.writeHead(500).end(error.message),
    )
  })
  onTestFinished(async () => {
    server.close().closeAllConnections()
    await Promise.all(Object.values(hosts).map(({ systemd }) => systemd.close()))
    postgres.close()
    fs.rmSync(scratch, { recursive: true })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  fs.mkdirSync(path.join(scratch, 'stick'))
  fs.writeFileSync(path.join(scratch, 'passphrase'), 'what the operator would type')
  const certify = createCa(scratch)
  await turnOnTls(postgres, certify)
  // The hosts keep the page's ports, so each run has other addresses.
  const subnet = `127.${randomInt(10, 100)}.${randomInt(256)}`
  const world = { scratch, subnet, database: new URL(postgres.url), port: server.address().port, certify }
  for (const name of hostNames) hosts[name] = createHost(name, world)
  return hosts
}

// Only Linux has all of 127.0.0.0/8 on loopback.
const canRun = process.platform === 'linux' && postgresPrograms() && fs.existsSync('/usr/bin/jq')

it.skipIf(!canRun)(
  'the production page leads to paid calls, a takeover, a restore and a payout',
  { timeout: 600_000 },
  async ({ signal }) => {
    setMaxListeners(hostNames.length + 10, signal)
    const hosts = await createHosts()
    const journals = () => hostNames.map(name => `${name}:\n${hosts[name].systemd.journal}`).join('\n')
    const printed = Object.fromEntries(hostNames.map(name => [name, '']))
    let beforeTakeover = 'no takeover'
    for (const { hosts: named, script } of partsOfPage()) {
      if (script.includes('# on b1 a1\nsystemctl stop')) beforeTakeover = journals()
      if (script.includes('bank import')) {
        const entries = [{ amount: 5_000, text: JSON.parse(printed.laptop).reference }]
        const statement = camtOf([{ id: '1', date: '2027-01-04', opening: 0, entries }])
        await hosts.b1.type(`cat > /media/stick/statement.xml <<'END'\n${statement}\nEND`, signal)
      }
      if (script.includes('user return')) {
        const refund = `cd shop; mupib vendor refund "$(mupib vendor sales | jq -r '.[0].payment')" --vendor shop`
        expect(JSON.parse(await hosts.shop.type(refund, signal))).toMatchObject({ amount: '199' })
      }
      const results = await Promise.allSettled(named.map(name => hosts[name].type(script, signal)))
      for (const [at, { value, reason }] of results.entries()) {
        if (reason)
          throw new Error(`${script}\nfails on ${named[at]}:\n${reason.stdout}${reason.stderr}\n${journals()}`)
        printed[named[at]] += value
      }
    }

    expect(beforeTakeover).toContain('"event":"ready"')
    // A busy machine causes these two warnings, whatever the page says.
    const ofSpeed = /^.*"event":"(leader_penalised|slow_write)".*$/gm
    expect(beforeTakeover.replace(ofSpeed, '')).not.toMatch(/"level":[456]0|warning|peer_refused/)
    for (const host of ['b1', 'b2', 'a1', 'a2']) expect(printed[host]).toContain('"state":"standby"')
    expect(printed.laptop.match(/the content of \/api\/report/g)).toHaveLength(3)
    const user = (await hosts.laptop.type('cat /media/stick/user.txt', signal)).trim()
    const accounts = JSON.parse(await hosts.b1.type('as_service bank accounts', signal))
    expect(Object.fromEntries(accounts.map(({ name, balance }) => [name, balance]))).toMatchObject({
      shop: '0',
      [user]: '0',
    })
    expect(JSON.parse(await hosts.laptop.type('mupib user balance --dir wallet', signal))).toMatchObject({
      amount: '0',
    })
    // The shop has sold for 30 + 3 × 199 cents, gets 98.5 % of that, and has refunded 199. The user has the rest of 50 EUR.
    const payout = await hosts.b1.type('cat kept/payout-1.xml', signal)
    expect(payout.match(/(?<=<InstdAmt Ccy="EUR">)[\d.]+/g).sort()).toEqual(['4.18', '45.72'])
    expect(await hosts.v1.type('mupib node status --config $NAME/config.json', signal)).toContain('"voting"')
    const hashes = ['authority', 'v4', 'b1', 'g1'].map(name => /"network": ?"(\w+)"/.exec(printed[name])[1])
    expect(new Set(hashes).size).toBe(1)
    const keysOn = (host, folders) => hosts[host].type(`find ${folders} -name key.json -o -name '*.enc'`, signal)
    expect(await keysOn('b1', '. ~ /media/stick/')).toBe('./bank/key.json\n')
    expect((await keysOn('b2', '. ~')).split('\n').sort()).toEqual(['', './backups/monday/key.json', './bank/key.json'])
  },
)
