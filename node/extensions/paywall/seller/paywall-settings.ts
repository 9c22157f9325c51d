// A vendor's settings for its paywall: the object `responses` in its config.json.

import { integer } from '../../../platform/runtime/settings/readers.ts'
import { byDefault, group } from '../../../platform/runtime/settings/table.ts'

export const paywallSettings = {
  responses: group({
    keepSeconds: byDefault(
      integer(1, 365 * 86_400),
      86_400,
      'how long a paywall keeps a response for repeats of its request',
    ),
    storeBytes: byDefault(integer(1), 2 ** 28, 'how many bytes of such responses it keeps; the oldest go first'),
  }),
}
