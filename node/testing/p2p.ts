// Hosts on loopback for the network's tests: keys from numbers, admission by a table that a test may change.

import { onTestFinished } from 'vitest'
import { signingKeyFromSeed } from '../../proto/crypto/keys.ts'
import {
  createHost,
  type Host,
  type HostOptions,
  type NetworkEvent,
  peerIdFromPublicKey,
} from '../platform/p2p/host.ts'
import type { PeerRole } from '../platform/p2p/places.ts'

/** The Ed25519 seed with which a test's host number runs. */
export function seedOf(number: number): Uint8Array {
  return new Uint8Array(32).fill(number)
}

export function peerIdOf(number: number): string {
  return peerIdFromPublicKey(signingKeyFromSeed(seedOf(number)).publicKey)
}

/**
 * For a test that stops listening and begins again. The system hands out no such port, local networks take lower ones,
 * and test files that run at the same time have different processes.
 */
export const steadyPort = 28_000 + (process.pid % 4_000)
export const steadyAddress = `/ip4/127.0.0.1/tcp/${steadyPort}`

export interface TestHost {
  host: Host
  events: NetworkEvent[]
}

/** Stops something after the test; what was added last stops first. */
export function stopAfter(stop: () => Promise<void> | void): void {
  onTestFinished(stop)
}

/** Creates a host that is not started; `admitted` gives the roles by peer id. */
export async function createTestHost(
  number: number,
  admitted: Map<string, PeerRole>,
  options: Partial<HostOptions> = {},
): Promise<TestHost> {
  const events: NetworkEvent[] = []
  const host = await createHost({
    privateKey: seedOf(number),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    networkTag: 'abcd1234',
    isAdmitted: peerId => admitted.get(peerId),
    log: event => events.push(event),
    ...options,
  })
  stopAfter(() => host.stop())
  return { host, events }
}

/** Starts one of two hosts that admit each other as validators. */
export async function startHost(number: number): Promise<Host> {
  const { host } = await createTestHost(number, validators(2))
  await host.start()
  return host
}

export const portOf = (host: Host): number => Number(host.multiaddrs()[0]!.split('/')[4])

/** Roles by peer id for hosts of the given numbers. */
export function admit(roles: Record<number, PeerRole>): Map<string, PeerRole> {
  return new Map(Object.entries(roles).map(([number, role]) => [peerIdOf(Number(number)), role]))
}

export function validators(count: number): Map<string, PeerRole> {
  return new Map(Array.from({ length: count }, (_, index) => [peerIdOf(index + 1), 'validator']))
}

/** Keeps the thread to itself for this many milliseconds. */
export const workFor = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

/** A frame that carries a number. */
export function numbered(number: number, byteLength = 4): Uint8Array {
  const frame = new Uint8Array(byteLength)
  new DataView(frame.buffer).setUint32(0, number)
  return frame
}

export function numberOf(frame: Uint8Array): number {
  return new DataView(frame.buffer, frame.byteOffset).getUint32(0)
}
