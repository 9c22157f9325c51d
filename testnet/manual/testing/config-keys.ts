// Lists the keys that each role's config.json may have, from the tables by which it is read.
import { auditorSettings } from '../../../node/auditor/home.ts'
import { bankSettings } from '../../../node/bank/home.ts'
import { vendorSettings } from '../../../node/extensions/till.ts'
import { postgresSettings } from '../../../node/party/postgres-setting.ts'
import { ledgerSettings, partySettings, serviceSettings } from '../../../node/platform/runtime/settings/shared.ts'
import type { SettingsTable } from '../../../node/platform/runtime/settings/table.ts'
import { validatorSettings } from '../../../node/validator/config.ts'
import { walletSettings } from '../../../node/wallet/home.ts'

const service = { ...partySettings, ...serviceSettings }
const member = { ...service, ...ledgerSettings, ...postgresSettings }

export const configTables: Readonly<Record<string, SettingsTable>> = {
  validator: validatorSettings,
  bank: { ...member, ...bankSettings },
  auditor: { ...member, ...auditorSettings },
  vendor: { ...service, ...vendorSettings },
  user: { ...partySettings, ...walletSettings },
}
