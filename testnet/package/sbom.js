// The software bill of materials of the bundles, in CycloneDX. `npm audit` cannot see a bundled library, so operators give
// this file to their scanner.
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { root } from '../../cli/built.js'

/** Returns the SBOM of the packages in these folders. */
export function sbomOf(folders) {
  const manifests = folders.map(folder => JSON.parse(readFileSync(resolve(root, folder, 'package.json'), 'utf8')))
  const libraries = manifests.map(({ name, version }) => `${name}@${version}`)
  // To npm, the bundled libraries are development dependencies, so it lists everything and we select.
  const args = ['sbom', '--sbom-format=cyclonedx', '--package-lock-only', '--include=dev']
  // During `npm install --global`, npm would inherit that option and look for a global lockfile.
  args.push('--global=false', '--location=project')
  const { components, dependencies, ...sbom } = JSON.parse(execFileSync('npm', args, { cwd: root, maxBuffer: 2 ** 26 }))
  const bundled = components
    .filter(component => libraries.includes(component['bom-ref']))
    .map(({ properties, externalReferences, ...component }) => ({ ...component, scope: 'required' }))
  // npm names a package after its folder.
  sbom.metadata.component.name = 'mupib'
  return JSON.stringify({ ...sbom, components: bundled }, null, 2)
}
