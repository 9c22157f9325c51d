// `npm run release:interfaces`: adds today's interfaces to the list. Ends with exit code 1 if a listed one is missing.
import { addTo, listFile, missingFrom, offeredInterfaces } from './interfaces.ts'
import { storedReleases } from './stored-network.ts'
import { type Visit, visit } from './visit.ts'

const visits: Visit[] = []
for (const release of storedReleases()) {
  process.stderr.write(`using the stored network of ${release}\n`)
  visits.push(await visit(release))
}
const offered = await offeredInterfaces(visits)
const added = addTo(listFile, offered)
const missing = missingFrom(listFile, offered)
for (const entry of added) process.stdout.write(`added: ${entry}\n`)
for (const entry of missing) process.stdout.write(`missing, but still listed: ${entry}\n`)
process.stderr.write(`${added.length} added, ${missing.length} missing\n`)
if (missing.length > 0) process.exitCode = 1
