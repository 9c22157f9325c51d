// The extensions of a shipped auditor.
import type { AuditorExtension } from '../auditor/extension.ts'
import { Channels } from './channels/auditor.ts'
import { postgres } from './postgres/extension.ts'

export const auditorExtensions: readonly AuditorExtension[] = [
  { open: (context, client) => new Channels(context, client) },
  postgres,
]
