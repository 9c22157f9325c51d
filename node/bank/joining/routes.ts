// The bank's routes for joining, which are open to strangers.
import type { FastifyInstance } from 'fastify'
import { toHex } from '../../../proto/bytes.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { genesisToJson } from '../../../proto/genesis.ts'
import { customerRoles, purposes, readApplication } from '../../../proto/joining/application.ts'
import { nonceBytes } from '../../../proto/joining/enrolment.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import { hex, object, route, text } from '../../common/http/schemas.ts'
import type { Bank } from '../bank.ts'

const schemas = {
  network: route(
    "genesis, the fingerprint of the bank's certificate, and the certified record that admitted it unless genesis has it",
    object({ genesis: text, certificate: hex(32) }, { admission: object({ record: text, answer: text }) }),
  ),
  enrol: route(
    "applies for a certificate and an account, or asks for the key's newest certificate. The content is JSON, and signed by the bank",
    object({ content: text, signature: hex(64) }),
    {
      querystring: object({
        purpose: { type: 'string', enum: purposes },
        role: { type: 'string', enum: customerRoles },
        name: text,
        key: hex(32),
        signature: hex(64),
        nonce: hex(nonceBytes),
      }),
    },
  ),
}

export function addJoiningRoutes(server: FastifyInstance, bank: Bank): void {
  const { home } = bank
  const anyone = { access: 'anyone' } as const
  const genesis = genesisToJson(home.genesis)
  server.get('/network', { config: anyone, schema: schemas.network }, async () => {
    const found = bank.members.admissionOf(home.fingerprint)
    const admission = found && { record: toHex(found.bytes), answer: toHex(encodeRecordAnswer(found.answer!)) }
    return { genesis, certificate: home.fingerprint, admission }
  })
  server.post<{ Querystring: { nonce: string } }>(
    '/enrolments',
    { config: anyone, schema: schemas.enrol },
    ({ query }) => {
      const fields = new FieldReader(query, 'the application', 'bad_input')
      return bank.enrolments.answer(readApplication(fields, { network: home.network, bank: home.name }), query.nonce)
    },
  )
}
