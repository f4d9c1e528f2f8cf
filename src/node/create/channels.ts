import { ChannelEvents } from '../../api/answers/events/channel-events.ts';
import { checkChannels } from '../../lightning/channels/channel-check.ts';
import { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import { ChannelStore } from '../../lightning/channels/channel-store.ts';
import { ForwardingPolicies } from '../../lightning/policies/forwarding-policies.ts';
import type { NodeOptions } from '../node-options.ts';

/** The node's channels with their forwarding policies, and the source of their events. */
export interface ChannelParts {
  readonly channelStore: ChannelStore;
  /** The rows of these channels were damaged, and have been made anew from their journals. */
  readonly repairedIndexes: readonly number[];
  readonly channels: ChannelManager;
  readonly channelEvents: ChannelEvents;
  readonly policies: ForwardingPolicies;
}

/** Loads the channels from disk. */
export function createChannels({
  database,
  signer,
  clock,
  channelPolicy: policy,
  forwardingPolicy,
  journalLimits,
  toSelfDelays,
}: Pick<
  NodeOptions,
  'database' | 'signer' | 'clock' | 'channelPolicy' | 'forwardingPolicy' | 'journalLimits' | 'toSelfDelays'
>): ChannelParts {
  const channelStore = new ChannelStore(database);
  const repairedIndexes = checkChannels(channelStore, signer);
  const channels = new ChannelManager({
    store: channelStore,
    signer,
    clock,
    policy,
    toSelfDelays,
    ...(journalLimits && { journalLimits }),
  });
  return {
    channelStore,
    repairedIndexes,
    channels,
    channelEvents: new ChannelEvents(channels.all()),
    policies: new ForwardingPolicies(database, forwardingPolicy, clock),
  };
}
