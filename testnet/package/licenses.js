// Collects the notices of the libraries that pack.js bundles, for dist/LICENSES.md.
import * as fs from 'node:fs'
import * as path from 'node:path'
import { root } from '../../cli/built.js'

const read = (...file) => fs.readFileSync(path.resolve(root, ...file), 'utf8').trim()

/** For libraries that name a license and ship no file with it. Each text is cut from a file that does have it. */
const standardTerms = {
  MIT: () => /Permission is hereby granted.*/s.exec(read('LICENSE'))[0],
  ISC: () => /Permission to use.*/s.exec(read('node_modules/yaml/LICENSE'))[0],
  'Apache-2.0': () => /.*END OF TERMS AND CONDITIONS/s.exec(read('node_modules/@prometheus-io/client/LICENSE'))[0],
}

/** Returns the paragraphs of a library's entry. Throws if it has no license file, and its license is not among the above. */
function entryOf(folder) {
  const { name, version, license, author, homepage } = JSON.parse(read(folder, 'package.json'))
  const heading = `## ${name}@${version} (${license})`
  const files = fs.readdirSync(path.resolve(root, folder))
  const textsOf = pattern => files.filter(file => pattern.test(file)).map(file => read(folder, file))
  const notices = textsOf(/^notice/i)
  const licenses = textsOf(/^licen[sc]e/i)
  if (licenses.length > 0) return [heading, ...licenses, ...notices]

  const chosen = Object.keys(standardTerms).find(id => String(license).split(' OR ').includes(id))
  if (!chosen)
    throw new Error(`${name} has no license file: add the terms of ${license} to testnet/package/licenses.js`)
  const inReadme = textsOf(/^readme/i).flatMap(text => /^#+ licen[sc]e\s+([^#]+)/im.exec(text)?.[1].trim() ?? [])
  const origin = `By ${author?.name ?? (author || `the authors of ${name}`)}${homepage ? `, ${homepage}` : ''}`
  return [heading, origin, ...inReadme, ...notices, `The terms of ${chosen} stand at the end of this file.`]
}

/** Returns a list of the packages in these folders, and then their licenses. */
export function licensesOf(folders) {
  const entries = folders.map(entryOf)
  const list = [...new Set(entries.map(([heading]) => heading.replace('##', '-')))].sort().join('\n')
  const terms = Object.entries(standardTerms).flatMap(([id, text]) => [`# The terms of ${id}`, text()])
  return `${['# Bundled libraries', list, ...entries.flat(), ...terms].join('\n\n')}\n`
}
