// Takes a stored network to rules 5 while alice goes on buying, and then has her spend a token of the release again.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { run } from '../../../cli/testing/in-process.ts'
import { openVendorHome } from '../../../node/extensions/till.ts'
import { FullWallet } from '../../../node/extensions/wallet.ts'
import { payWith } from '../../../node/testing/parties/homes.ts'
import { eventually } from '../../../node/testing/waiting.ts'
import { openWalletHome } from '../../../node/wallet/home.ts'
import { ruleVersions } from '../../../proto/charter/charter.ts'
import { openNetworkClient, present } from '../../load/network-client.ts'
import { charterNetwork } from '../../network/ceremony.ts'
import type { StoredNetwork } from '../stored-network.ts'

/** Alice has 70 tokens of the release left. */
const purchasesMax = 60

export async function takeBatches({ network: { files }, stock, mupib }: StoredNetwork) {
  const ask = async (command: string) => {
    const words = command.replaceAll(/ (?=verifiable\/|\.mupib\/|\S+\.json)/g, ` ${mupib.folder}/`).split(' ')
    const { output, errors } = await run(...words, '--dir', files.dir, '--json', '--quiet')
    if (errors) throw new Error(`${command}: ${errors}`)
    return JSON.parse(output)
  }
  const { auditor } = openNetworkClient(files)
  const home = openWalletHome(files.dir, 'alice')
  const wallet = await FullWallet.open({ home })
  const bought = []
  const buy = async () => {
    const { entry } = await wallet.pay({ vendor: 'vendor-1', item: 'roll', price: 1n })
    bought.push(entry)
    await auditor('POST', '/flush', {})
  }
  const batches = async () => (await ask('auditor status')).batches
  try {
    await buy()
    const before = await batches()
    const wanted = { validators: files.names.validators, standbys: [], rules: ruleVersions.batches }
    let isOver = false
    // A validator that has just started signs only once it has caught up.
    const ceremony = eventually(() => charterNetwork(files, wanted), 60_000, 250).finally(() => {
      isOver = true
    })
    const buying = async () => {
      while (!isOver && bought.length < purchasesMax) await buy()
    }
    await Promise.all([ceremony, buying()])
    // The auditor learns of the charter with the first answer of the new epoch.
    await buy()
    await buy()
    const blocks = await ask('auditor blocks')
    // No till knows of the next payment, so the vendor's books would differ afterwards.
    const books = [await ask('auditor books --reconcile'), (await ask('bank books')).check]

    const { tokens } = bought[0].payment
    const again = payWith(home.network, home.key, tokens)
    await present(openVendorHome(path.join(files.dir, 'vendors/vendor-1')), {
      certificate: home.certificate.der,
      payment: again,
    })
    await auditor('POST', '/flush', {})

    const verdictsOf = (rows, digest: string) => rows.flatMap(row => row.tokens).filter(one => one.payload === digest)
    const proofs = []
    for (const { digest } of [bought[0], bought.at(-1)]) {
      const proof = await ask(`token proof ${verdictsOf(blocks, digest)[0].serial}`)
      fs.writeFileSync(path.join(mupib.folder, 'proof.json'), JSON.stringify(proof))
      proofs.push({ ...(await ask('verify proof.json --genesis .mupib/genesis.json')), format: proof.format })
    }
    const oldFiles = []
    for (const { command } of stock.answers) if (command.startsWith('verify')) oldFiles.push(await ask(command))
    return {
      batches: { before, after: await batches() },
      purchases: bought.map(({ state, digest }) => ({ state, verdicts: verdictsOf(blocks, digest) })),
      shown: await ask(`token show ${verdictsOf(blocks, bought.at(-1).digest)[0].serial}`),
      trust: await ask('auditor trust alice'),
      evidence: await ask('evidence list'),
      proofs,
      oldFiles,
      books,
    }
  } finally {
    await wallet.close()
  }
}
