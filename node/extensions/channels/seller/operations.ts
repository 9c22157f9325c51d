// The operations on a till's channels for its operator.

import { operationOn } from '../../../platform/http/operation.ts'
import { hex, list, object, report } from '../../../platform/http/schemas.ts'
import { sellerRequests } from '../requests.ts'
import type { StreamChannels } from './streams.ts'

const onChannels = operationOn<StreamChannels>()
const ofChannel = { params: { channel: hex(32) } }

export const channelOperations = {
  channels: onChannels('GET /channels', 'its channels', {
    isScan: true,
    isLong: true,
    answer: object({ channels: list(report) }),
  }).does(async channels => ({ channels: await channels.list() })),
  channel: onChannels(sellerRequests.channel.at, sellerRequests.channel.summary, {
    ...ofChannel,
    access: sellerRequests.channel.access,
  }).does((channels, { channel }, reply) => {
    const caller = reply?.request.caller
    return channels.show(channel, caller?.role === 'user' ? caller.facts.publicKey : undefined)
  }),
  close: onChannels('POST /channels/:channel/close', 'ends a channel, and claims what was paid', ofChannel).does(
    (channels, { channel }) => channels.end(channel),
  ),
}
