// Tests the CometBFT benchmark, with a shell script in place of `cometbft`.
import { writeFileSync } from 'node:fs'
import * as path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { inScratch } from '../network/scratch.ts'
import { onCometbft } from './cometbft.ts'

test('a node that does not start is not waited for', ({ signal }) =>
  inScratch('cometbft', async folder => {
    const script = '#!/bin/sh\n[ "$1" = testnet ] && mkdir -p "$6/node0/config" && touch "$6/node0/config/config.toml"'
    writeFileSync(path.join(folder, 'cometbft'), script, { mode: 0o755 })
    vi.stubEnv('PATH', `${folder}:${process.env.PATH}`)
    onTestFinished(() => void vi.unstubAllEnvs())
    await expect(onCometbft(1, signal, peer => peer.warmUp(1, 1))).rejects.toMatchObject({ code: 'refused' })
  }))
