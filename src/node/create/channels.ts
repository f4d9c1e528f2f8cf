import { ChannelEvents } from '../../api/answers/events/channel-events.ts';
import type { ChannelParts, NodeOptions } from '../../api/core-parts.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { checkChannels } from '../../lightning/channels/channel-check.ts';
import { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import { ChannelStore } from '../../lightning/channels/channel-store.ts';
import { ForwardingPolicies } from '../../lightning/policies/forwarding-policies.ts';

/** Loads the channels from disk. */
export function* createChannels(options: NodeOptions): Steps<ChannelParts> {
  const { database, signer, clock, channelPolicy: policy, forwardingPolicy, journalLimits, toSelfDelays } = options;
  const channelStore = new ChannelStore(database);
  const repairedIndexes = yield* checkChannels(channelStore, signer);
  const channels = new ChannelManager({
    store: channelStore,
    signer,
    clock,
    policy,
    toSelfDelays,
    onDropped: (channelIndex, what, err) =>
      options.logger.error({ channelIndex, err }, `a frozen channel has dropped ${what}`),
    ...(journalLimits && { journalLimits }),
  });
  yield* channels.load();
  return {
    channelStore,
    repairedIndexes,
    channels,
    channelEvents: new ChannelEvents(channels.all()),
    policies: new ForwardingPolicies(database, forwardingPolicy, clock),
  };
}
