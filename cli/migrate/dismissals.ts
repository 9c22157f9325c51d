// Puts the old revocations and ends of membership on the new ledger. A genesis file cannot hold them, and a stolen key
// must not work for a moment, so the validators run once in this process, on loopback, before anybody can reach them.
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { end } from '../../node/authority/authority.ts'
import { withLedger } from '../../node/authority/decide.ts'
import { openAuthorityHome } from '../../node/authority/home.ts'
import { writeAtomic } from '../../node/platform/runtime/files.ts'
import { type RunningValidator, startValidator } from '../../node/validator/validator.ts'
import { MupibError } from '../../proto/errors.ts'
import { type Json, toJson } from '../../proto/formatting.ts'
import type { Reading } from './old/store.ts'
import type { Survey } from './survey.ts'

/** For each step, in milliseconds. Generous, since all validators share one thread. */
const limitMs = 120_000

async function untilAll(
  validators: readonly RunningValidator[],
  signal: AbortSignal,
  holds: (status: Json) => boolean,
): Promise<void> {
  for (
    const until = performance.now() + limitMs;
    !validators.every(validator => holds(validator.status()));
    await pause(20)
  ) {
    signal.throwIfAborted()
    if (performance.now() > until) throw new MupibError('timeout', "the new network's validators do not agree in time")
  }
}

/** Throws `timeout`, `stopped`, and the ledger's refusal. */
export async function repeatDismissals(
  { old, scratch, signal }: Reading,
  survey: Survey,
  draft: string,
): Promise<void> {
  const [genesis, peers] = [join(draft, 'genesis.json'), join(scratch, 'peers.json')]
  const asking = { dir: join(draft, old.authority), genesis, peers, limitMs, progress: () => {} }
  const validators: RunningValidator[] = []
  try {
    writeAtomic(peers, '{}')
    for (const { name, paths } of old.parties.filter(({ role }) => role === 'validator')) {
      const files = { genesis, peers, key: join(draft, paths.key), store: join(draft, paths.store) }
      const config = join(scratch, `validator-${name}.json`)
      writeAtomic(
        config,
        toJson({
          ...files,
          listen: ['/ip4/127.0.0.1/tcp/0'],
          http: { host: '127.0.0.1', port: 0 },
          logLevel: 'silent',
        }),
      )
      validators.push(await startValidator(config))
    }
    writeAtomic(peers, toJson(Object.fromEntries(validators.map(({ name, multiaddrs }) => [name, multiaddrs]))))
    await untilAll(validators, signal, ({ state }) => state === 'voting')
    let decidedAt = 0
    for (const { name, hasEnded } of survey.members.values()) if (hasEnded) decidedAt = (await end(asking, name)).height
    const waiting = { ...asking, limitMs: limitMs + 1_000 * survey.revocations.size }
    await withLedger(openAuthorityHome(asking), waiting, 'revocation', async decide => {
      for (const [certificate, reason] of survey.revocations) {
        signal.throwIfAborted()
        const record = { kind: 'revocation', certificate, reason } as const
        decidedAt = (await decide({ record, certificate: undefined, isMetBy: () => false })).height
      }
    })
    await untilAll(validators, signal, ({ height }) => Number(height) >= decidedAt)
  } finally {
    await Promise.all(validators.map(validator => validator.stop()))
  }
}
