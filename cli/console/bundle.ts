// Bundles the page's script from its current sources.
import type { PageFiles } from './server.ts'
import { styleSheet } from './style.ts'

/** `entry`: the page's first source file. */
export async function bundlePage(entry: string): Promise<PageFiles> {
  const { build, stop } = await import('esbuild')
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    minify: true,
    write: false,
    format: 'esm',
    target: 'es2023',
    // esbuild ignores tsconfig.json in an installed package
    jsx: 'automatic',
    jsxImportSource: 'preact',
    legalComments: 'none',
  })
  // otherwise esbuild keeps a process running
  await stop()
  return { script: outputFiles[0]!.text, style: styleSheet }
}
