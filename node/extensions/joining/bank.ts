// Adds joining to a bank: its routes for applicants, which are open to strangers, and its operations for the daily round
// of certificates.

import type { FastifyInstance } from 'fastify'
import { toHex } from '../../../proto/bytes.ts'
import { FieldReader } from '../../../proto/field-reader.ts'
import { genesisToJson } from '../../../proto/genesis.ts'
import { customerRoles, purposes, readApplication } from '../../../proto/joining/application.ts'
import { nonceBytes } from '../../../proto/joining/enrolment.ts'
import { encodeRecordAnswer } from '../../../proto/wire/client-messages.ts'
import type { Bank, BankExtension } from '../../bank/bank.ts'
import type { BankPart } from '../../bank/extension.ts'
import type { AccountItem } from '../../bank/notes/note.ts'
import { addOperationRoutes, operationOn } from '../../platform/http/operation.ts'
import { bodyLimits } from '../../platform/http/request.ts'
import { count, hex, list, object, route, text } from '../../platform/http/schemas.ts'
import type { WireContext } from '../bank-files/context.ts'
import { ApplicationStore, type FirstTransfer } from './application-store.ts'
import { Enrolments } from './enrolments.ts'
import { type Admitted, admissionsPerPage, admitAll, type Batch, EndingCount, listBatch } from './round.ts'

/** `admittedBy` is the transfer that has paid for the key's application, if one has. 0.5.0 has not noted it. */
type AdmittedItem = AccountItem & { readonly admittedBy?: FirstTransfer | undefined }

export const joining: BankExtension<WireContext, Joining> = {
  stores: (database, { accounts, home }) => ({ applications: new ApplicationStore(database, accounts, home.network) }),

  hooks(context) {
    const { accounts, applications } = context
    return {
      // The application ends last. After a crash it is therefore in the next batch again, which finishes the opening.
      async afterOpening(keys, role) {
        if (role !== 'auditor') await context.write(keys.flatMap(key => applications.putOpened(key)))
      },
      accountNote: key => ({ admittedBy: applications.firstTransfer(applications.referenceOf(key)) }),
      // Without a noted transfer, the new account has no IBAN that could confirm a change of its key.
      async beforeReopening(certificate, { admittedBy }: AdmittedItem) {
        const party = { role: certificate.role, name: certificate.name, key: accounts.accountOf(certificate) }
        if (admittedBy || !accounts.account(party.key))
          await context.write(applications.putAdmission(party, admittedBy))
      },
    }
  },

  part: bank => new Joining(bank, bank.context),
}

class Joining implements BankPart {
  readonly enrolments: Enrolments
  readonly endingCertificates: EndingCount
  readonly gauges = [
    {
      name: 'mupib_bank_certificates_ending',
      help: "Customers' certificates that have ended or end within 30 days, counted a few times a day",
      label: 'role',
      read: () => this.endingCertificates.latest(),
    },
  ]
  readonly #bank: Bank
  readonly #context: WireContext

  constructor(bank: Bank, context: WireContext) {
    this.#bank = bank
    this.#context = context
    this.enrolments = new Enrolments(context)
    this.endingCertificates = new EndingCount(context)
  }

  async migrate(): Promise<void> {
    const { home, applications } = this.#context
    if (home.own.realAccount) await this.#context.write(await applications.putAllOpened())
  }

  addRoutes(server: FastifyInstance): void {
    addOperationRoutes<Joining>(server, joiningOperations, this)
    addApplicantRoutes(server, this.#bank, this.enrolments)
  }

  /** Lists whom the authority should certify. Throws like `listBatch`. */
  listBatch(approved: readonly string[], now?: number): Promise<Batch> {
    return listBatch(this.#context, approved, now)
  }

  /** Opens or renews the accounts of certificates in base64. */
  async admitAll(certificates: readonly string[]): Promise<Admitted> {
    const admitted = await admitAll(this.#context, certificates).finally(() => this.endingCertificates.forget())
    // An item that is missing may have waited for one of these accounts.
    return this.#bank.change(async () => admitted)
  }
}

const operation = operationOn<Joining>()

export const joiningOperations = {
  listBatch: operation(
    'POST /applications',
    'drops old unpaid applications, and lists whom the authority should certify',
    {
      isScan: true,
      isLong: true,
      body: object({ approved: list(text) }),
    },
  ).does((part, { approved }) => part.listBatch(approved)),
  admitAll: operation(
    'POST /admissions',
    'opens or renews the accounts of certificates, unless they would replace a key',
    {
      isLong: true,
      bodyLimit: bodyLimits.batch,
      body: object({ certificates: list(text, admissionsPerPage) }),
      answer: object({
        opened: count,
        renewed: count,
        known: count,
        skipped: list(object({ row: count, code: text, message: text })),
      }),
    },
  ).does((part, { certificates }) => part.admitAll(certificates)),
}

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

function addApplicantRoutes(server: FastifyInstance, bank: Bank, enrolments: Enrolments): void {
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
      return enrolments.answer(readApplication(fields, { network: home.network, bank: home.name }), query.nonce)
    },
  )
}
