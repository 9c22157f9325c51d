// The scripts of pages: a checkout bundles them from its current sources, and an installed package brings them ready.
import { readFileSync } from 'node:fs'
import type { BuildOptions } from 'esbuild'
import { isInstalled, prebuiltFile } from '../built.js'
import type { PageFiles } from './server.ts'
import { styleSheet } from './style.ts'

/** Returns esbuild's options for a page. `entry`: the page's first source file. */
export const pageBuild = (entry: string): BuildOptions => ({
  entryPoints: [entry],
  bundle: true,
  minify: true,
  format: 'esm',
  target: 'es2023',
  jsx: 'automatic',
  jsxImportSource: 'preact',
  legalComments: 'none',
})

/** Returns a page's script. testnet/package/prebuilt.ts has to list the page, with the same options. */
export async function pageScript(entry: string, options = pageBuild(entry)): Promise<string> {
  if (isInstalled) return readFileSync(prebuiltFile(entry, 'js'), 'utf8')
  const { build, stop } = await import('esbuild')
  // Without `stop`, esbuild keeps a process running.
  const { outputFiles } = await build({ ...options, write: false }).finally(stop)
  return outputFiles[0]!.text
}

/** Returns the files of a console's page. */
export const bundlePage = async (entry: string): Promise<PageFiles> => ({
  script: await pageScript(entry),
  style: styleSheet,
})
