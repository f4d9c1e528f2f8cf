import { quiescenceOf } from '../../../../machines/channel/channel.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { hasNegotiated } from '../../../../machines/channel/features.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { NodeApi } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { ApiError } from '../../errors.ts';
import { findLiveChannel } from '../refs/find-channel.ts';

/** The API's method that asks for quiescence. */
export function quiescenceApi(node: ApiNode): Pick<NodeApi, 'quiesce'> {
  return {
    quiesce: async ({ channel: ref }) => {
      const channelIndex = await node.dispatcher.inTurn((turn) => {
        const channel = findLiveChannel(node, ref);
        requireQuiescible(channel);
        turn.dispatch({ to: 'channel', channelIndex: channel.index, event: { type: 'quiesce' } });
        return channel.index;
      });
      const channel = await outcomeOf(node, channelIndex);
      return {
        channelId: hexOf(channelIdOf(channel.data)),
        initiator: quiescenceOf(channel.value) === 'initiator' ? 'local' : 'remote',
        numHtlcs: channel.htlcs.size,
      };
    },
  };
}

function requireQuiescible({ lifecycle, value, data }: LiveChannel): void {
  const hint = 'see `runnel channels`';
  if (lifecycle !== 'normal')
    throw new ApiError('conflict', 'channel_not_usable', `expected an open channel, but it is ${lifecycle}`, { hint });
  if (value.connection !== 'online')
    throw new ApiError('conflict', 'channel_not_usable', `the channel is ${value.connection}`, {
      hint: 'connect to the peer with `runnel connect`, and ask again',
    });
  if (!hasNegotiated(data, 'option_quiesce'))
    throw new ApiError('conflict', 'feature_not_negotiated', 'the peer does not offer option_quiesce');
}

/** Resolves when the channel is quiescent. Rejects if the pause ends before that, as it does within a minute. */
function outcomeOf({ channels, options }: ApiNode, channelIndex: number): Promise<LiveChannel> {
  return new Promise((resolve, reject) => {
    const look = (): void => {
      const channel = channels.get(channelIndex);
      const state = channel && quiescenceOf(channel.value);
      if (state === 'requested' || state === 'sent' || state === 'replying') return;
      unsubscribe();
      if (channel !== undefined && state !== undefined) return resolve(channel);
      const message = 'the connection ended before the channel was quiescent';
      reject(new ApiError('conflict', 'quiescence_ended', message, { hint: 'the log and `runnel journal` say why' }));
    };
    const unsubscribe = options.events.subscribe(({ type }) => {
      if (type === 'channel') look();
    });
    look();
  });
}
