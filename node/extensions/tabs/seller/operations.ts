// The operations on a till's tabs for its operator.
import { operationOn } from '../../../platform/http/operation.ts'
import { hex, list, object, report } from '../../../platform/http/schemas.ts'
import type { TillTabs } from './tabs.ts'

const onTabs = operationOn<TillTabs>()
const ofChannel = { params: { channel: hex(32) } }

export const tabOperations = {
  tabs: onTabs('GET /tabs', 'its tabs; spent is in millionths of a minor unit', {
    isScan: true,
    isLong: true,
    answer: object({ tabs: list(report) }),
  }).does(async tabs => ({ tabs: await tabs.list() })),
  close: onTabs('POST /tabs/:channel/close', 'ends a tab, and claims what was spent', ofChannel).does(
    async (tabs, { channel }) => {
      await tabs.end(channel)
      return {}
    },
  ),
}
