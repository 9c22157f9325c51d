#!/bin/sh
# Makes 4c72fac.tar.br with an installed checkout of that release, which it only reads:
#   sh cli/migrate/testing/make-fixture.sh CHECKOUT [BASE-PORT]
# The archive holds one network twice: `busy`, stopped with work left, and `stopped`, after that work was finished.
# `hosts` is a generated network that never ran. `files` has what users keep, and what the release said about it.
set -eu
release=$(cd "$1" && pwd)
port=${2:-27400}
archive=$(cd "$(dirname "$0")" && pwd)/4c72fac.tar.br
cd "$(mktemp -d)"
work=$(pwd)
mupib() { echo "mupib $*" >&2; node "$release/cli/mupib.js" --quiet "$@"; }
net() { mupib "$@" --dir net; }
edit() { node -e 'const [, f, change] = process.argv; fs.writeFileSync(f, JSON.stringify({ ...require(path.resolve(f)), ...JSON.parse(change) }))' "$@"; }
field() { node -p "JSON.parse(fs.readFileSync(0))$1"; }
trap 'cd "$work"; net testnet down; rm -rf "$work"' EXIT
mkdir files

# Evidence of every kind: a copy of the release records what its own tests have it judge, and what it says.
mkdir source
cp -r "$release/proto" "$release/consensus" "$release/node" "$release/cli" "$release/package.json" source
ln -s "$release/node_modules" source/node_modules
sed -i 's/^export function verifyEvidence/function judgeEvidence/' source/cli/evidence/guilt.ts
cat >>source/cli/evidence/guilt.ts <<'END'
import { appendFileSync } from 'node:fs'
import { genesisToJson } from '../../proto/genesis.ts'
export function verifyEvidence(evidence, genesis) {
  const record = said => appendFileSync('../judged', `${JSON.stringify({ genesis: genesisToJson(genesis), evidence: evidenceToJson(evidence), ...said })}\n`)
  try {
    record({ guilt: judgeEvidence(evidence, genesis) })
  } catch (error) {
    record({ refusal: error.message })
  }
  return judgeEvidence(evidence, genesis)
}
END
echo "export default { cacheDir: '../cache' }" >source/vitest.config.js
(cd source && node node_modules/vitest/vitest.mjs run cli/evidence/guilt.test.ts cli/evidence/session-guilt.test.ts --maxWorkers 1 --testTimeout 120000 --hookTimeout 120000 --configLoader native)
sort -u judged >files/judged.jsonl

# Carol's first tokens expire, and the bank books them as its income.
net testnet up --detach --auditors 2 --block-size 10 --base-port "$port"
for user in alice bob carol dave mallory; do
  net user create $user
  net bank open $user
  net bank deposit $user 1000 --reference "wire of $user"
done
cp net/bank/config.json bank-config.json
edit net/bank/config.json '{"lifetime": {"payByMs": 5000, "settlementMs": 0}, "redemptionMs": 0}'
net testnet restart bank
net user withdraw --count 7 --user carol
sleep 6
cp bank-config.json net/bank/config.json
net testnet kill bank
cp -r net/bank/store files/early-bank-store
net testnet restart bank

# Payments, a return, a channel, and tokens that were paid for but never published.
for user in alice bob dave mallory; do net user withdraw --count 40 --user $user; done
net user pay --vendor vendor-1 --item newspaper --price 5 --user alice
net user return --count 10 --user alice
net channel open --vendor vendor-1 --payments 50 --user alice
net channel pay --count 20 --user alice
net channel close --wait --user alice

# Mallory pays twice with the same tokens, at two auditors.
cp -r net/users/mallory net/users/copy
edit net/users/copy/config.json '{"auditor": "auditor-2"}'
net user pay --vendor vendor-1 --item coffee --price 3 --user copy
mupib auditor flush --dir net/auditor-2
second=$(net user pay --vendor vendor-2 --item tea --price 3 --user mallory | field .payment)
net auditor flush
rm -r net/users/copy
mallory=$(field .publicKey <net/users/mallory/key.json)
net auditor trust "$mallory" --out files/trust.json
net auditor proof bank-5-0 --payment "$second" >files/duplicate.json
net bank proof 2 >files/publication.json
net evidence show "$(net evidence list | field '[0].id')" >files/evidence.json

# Dave keeps his wallet elsewhere.
echo 'correct horse' >files/passphrase.txt
net user backup files/dave.json --passphrase-file files/passphrase.txt --user dave
net user backup files/alice.json --user alice
rm -r net/users/dave

# The authority admits a bank, revokes and renews its certificate, revokes Bob's, and ends an auditor with one
# payment queued, and one that is neither redeemed nor transferred.
net authority issue bank-2 --role bank --out net/bank-2
net authority admit net/bank-2/certificate.pem --token-value 3
net authority revoke bank-2 --reason 'certificate replaced'
net authority renew bank-2 --out net/bank-2/certificate.pem
cp net/bank/config.json net/bank-2/config.json
edit net/bank-2/config.json '{"tokenValue": "3", "http": {"host": "127.0.0.1", "port": 0}}'
carol=$(field .publicKey <net/users/carol/key.json)
mupib bank open net/users/carol/certificate.pem --dir net/bank-2
mupib bank deposit "$carol" 100 --reference 'wire of carol' --dir net/bank-2
mupib bank issue "$carol" --count 4 --publish --dir net/bank-2 >/dev/null
edit net/users/bob/config.json '{"auditor": "auditor-2"}'
net testnet kill bank
net user pay --vendor vendor-2 --item card --price 5 --user bob
mupib auditor flush --dir net/auditor-2
net user pay --vendor vendor-2 --item stamp --price 2 --user bob
net authority end auditor-2
net authority revoke net/users/bob/certificate.pem --reason 'key stolen'
net testnet kill auditor-2
net testnet restart bank
edit net/network.json '{"auditors": ["auditor"]}'
net bank issue carol --count 6

# Left unfinished: an open channel, and two payments that are neither redeemed nor transferred.
net channel open --vendor vendor-2 --payments 30 --user alice
net channel pay --count 4 --user alice
net testnet kill bank
net user pay --vendor vendor-1 --item book --price 4 --user alice
net auditor flush
net user pay --vendor vendor-1 --item pen --price 1 --user alice
net testnet down
cp -r net busy

net testnet up --detach
net auditor flush
net channel close --wait --user alice
net bank accounts >files/accounts.json
net bank books >files/books.json
net testnet down
cp -r net stopped
for name in trust duplicate publication evidence; do
  mupib verify files/$name.json --genesis net/genesis.json >files/$name.verified.json
done
cp net/authority/records/revocation-1.proof.json files/revocation.json
mupib verify files/revocation.json --genesis net/genesis.json >files/revocation.verified.json
mupib testnet generate --hosts a.example.org,b.example.org --out hosts >/dev/null

find busy stopped files \( -name log.jsonl -o -name 'LOG*' -o -name run.json \) -delete
tar -c --owner 0 --group 0 --numeric-owner busy stopped hosts files |
  node -e 'fs.writeFileSync(process.argv[1], zlib.brotliCompressSync(fs.readFileSync(0), { params: { [zlib.constants.BROTLI_PARAM_LGWIN]: 24 } }))' "$archive"
