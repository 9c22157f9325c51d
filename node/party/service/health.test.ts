import Fastify from 'fastify'
import { expect, it } from 'vitest'
import { FailStop } from '../fail-stop.ts'
import { addHealthRoutes } from './health.ts'

it('a till whose application outlives its failure is alive, and not healthy', async () => {
  const [server, till] = [Fastify(), new FailStop()]
  addHealthRoutes(server, { certificate: { facts: { notAfter: Number.POSITIVE_INFINITY } } }, till.failed)
  const codes = () => Promise.all(['/alive', '/health'].map(async url => (await server.inject(url)).statusCode))
  expect(await codes()).toEqual([200, 200])
  till.stop(new Error('the disk is full'))
  expect(await codes()).toEqual([200, 503])
})
