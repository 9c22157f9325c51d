// A token is spent, and its verdict is checked with nothing but the genesis file. An altered proof fails.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { promisify } from 'node:util'
import { openTill, openWallet, paywall, startTestnet, verify } from 'mupib'

const net = await startTestnet({ validators: 1, users: ['alice'], vendors: ['shop'], denominations: false })
const till = await openTill(net.vendorDir('shop'))
const wall = paywall(till, { 'GET /tea': 1 }, { refuseUnpriced: true })
const server = createServer((request, response) => wall(request, response, () => response.end('tea')))
await once(server.listen(0, '127.0.0.1'), 'listening')
const wallet = await openWallet(net.userDir('alice'))
await wallet.fetch({ maxPrice: 1, topUp: 1 })(`http://127.0.0.1:${server.address().port}/tea`)

// The auditor submits what it has queued, and hands out the proof for the bank's first token.
const mupib = (...words) => promisify(execFile)('npx', ['--no', 'mupib', ...words, '--dir', net.dir])
await mupib('auditor', 'flush')
const [{ publication }] = JSON.parse((await mupib('bank', 'books')).stdout).outstandingTokens
const { stdout: proof } = await mupib('auditor', 'proof', `bank-${publication}-0`)
const genesis = readFileSync(net.genesisFile, 'utf8')

server.close()
await Promise.all([wallet.close(), till.close()])
await net.stop()

const { token } = await verify(proof, genesis)
console.log(token.verdict, token.reason) // → 11 valid

const altered = JSON.stringify({ ...JSON.parse(proof), stateRoot: '00'.repeat(32) })
console.log(await verify(altered, genesis).catch(error => error.code)) // → bad_proof
