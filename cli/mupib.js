#!/usr/bin/env node
// The bin: runs the built program, or the sources where they changed since.
import { writeSync } from 'node:fs'
// An old Node lacks some of these exports, and must get as far as its refusal.
import * as modules from 'node:module'
import * as net from 'node:net'
import { cacheCodeBeside, freshBuild } from './built.js'
import { oldNodeError } from './supported.js'

/** Ends the program before it loads any library, which may not load here. */
function refuse(error) {
  const text = `mupib: ${error.message} [${error.code}] (${error.hint})`
  writeSync(2, `${process.stdout.isTTY ? text : JSON.stringify({ error })}\n`)
  process.exit(2)
}

// Windows cannot sync a folder, so no store would be safe.
if (process.platform === 'win32')
  refuse({ code: 'usage', message: 'mupib does not run on Windows itself', hint: 'install and run it in WSL 2' })
if (oldNodeError) refuse(oldNodeError)

// Node gives up on each address of a host but the last after 500 ms, so a machine without IPv6 would never reach a
// distant host that has addresses of both families.
net.setDefaultAutoSelectFamilyAttemptTimeout(2_500)

const built = freshBuild('cli/main.ts')
if (built) {
  cacheCodeBeside(built)
  // The chunks of a build import each other about a thousand times, and Node would ask the file system about each import.
  const folder = new URL('..', built).href
  modules.registerHooks({
    resolve: (name, context, next) =>
      /^\.[./]*\/chunk-\w{8}\.js$/.test(name) && context.parentURL.startsWith(folder)
        ? { url: new URL(name, context.parentURL).href, format: 'module', shortCircuit: true }
        : next(name, context),
  })
  if (process.env.MUPIB_DEBUG) process.setSourceMapsEnabled(true)
}
const { main } = await import(built ?? './main.ts')
await main(process.argv)
