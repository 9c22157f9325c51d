// What any party asks a bank or an auditor about the network's members. ../members/member-routes.ts has the handlers.
import { limits } from '../../../proto/limits.ts'
import { request } from '../../platform/http/request.ts'
import { anyHex, count, countText, hex, list, object, wait } from '../../platform/http/schemas.ts'
import { newest } from './auditor.ts'

/** Most records of one kind, and most charters, in one answer. */
export const recordsPerPage = 1_024
export const chartersPerPage = 8

const record = anyHex(limits.recordBytes)
const ledgerAnswer = anyHex(limits.clientFrameBytes)
const page = object({ records: list(record, recordsPerPage, 1), answer: ledgerAnswer })

/**
 * A till's long poll for members also brings the news of a lost store, so that an idle till hears of it at once. The till
 * sends the last such time that it has dealt with, and the answer has the field only if the service's time is another.
 */
const recoveredAt =
  "since when the service may lack what an earlier store held: an auditor's last recovery, a bank's last start"

export const memberRequests = {
  news: request(
    'GET /members',
    "the authority's records after those that the caller knows, by their numbers; wait=1 waits for one, for a later epoch, or for another recoveredAt",
    {
      access: ['user', 'vendor', 'bank', 'auditor'],
      query: object(
        { membership: countText, revocation: countText },
        { epoch: countText, recoveredAt: { ...countText, description: recoveredAt }, newest, wait },
      ),
      answer: object(
        {},
        { membership: page, revocation: page, recoveredAt: { ...count, description: recoveredAt }, epoch: count },
      ),
    },
  ),
  dismissal: request(
    'GET /dismissals/:certificate',
    "the authority's record that has revoked the key of a member's certificate, or ended that member; else empty",
    {
      access: 'anyone',
      params: object({ certificate: hex(32) }),
      answer: object({}, { record, answer: ledgerAnswer }),
    },
  ),
  charters: request('GET /charters', `the next ${chartersPerPage} certified charters after an epoch`, {
    access: 'anyone',
    query: object({ after: countText }),
    answer: object({ charters: list(anyHex(limits.certifiedCharterBytes), chartersPerPage) }),
  }),
}
