// The operations on a till's tabs for its operator.
import { operationOn } from '../../../platform/http/operation.ts'
import { count, hex, list, object, report, text } from '../../../platform/http/schemas.ts'
import type { TillTabs } from './tabs.ts'

const onTabs = operationOn<TillTabs>()
const ofChannel = { params: { channel: hex(32) } }

export const tabOperations = {
  tabs: onTabs(
    'GET /tabs',
    'its tabs: all, the newest, or those whose digests so begin; spent is in millionths of a minor unit',
    {
      isScan: true,
      isLong: true,
      query: { begins: text, newest: count },
      answer: object({ tabs: list(report) }),
    },
  ).does(async (tabs, asked) => ({ tabs: await tabs.list(asked) })),
  close: onTabs('POST /tabs/:channel/close', 'ends a tab, and claims what was spent', ofChannel).does(
    async (tabs, { channel }) => {
      await tabs.end(channel)
      return {}
    },
  ),
}
