#!/usr/bin/env node
// The bin: runs the built program, or the sources where they changed since.
import { freshBuild, needsLoader } from './built.js'

const built = freshBuild('cli/main.ts')
if (built && process.env.MUPIB_DEBUG) process.setSourceMapsEnabled(true)
if (!built && needsLoader) {
  const { register } = await import('tsx/esm/api')
  register()
}
const { main } = await import(built ?? './main.ts')
await main(process.argv)
