import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import { HtlcTable, type HtlcRows } from '../../../../machines/htlc/htlc-table.ts';
import { decodeAlias } from '../../../../protocols/gossip/node-announcement.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { mappedSlowly } from '../../long-lists.ts';
import type { NodeNames, OwnChannels } from '../reads.ts';

/** A channel as the API's views read it: a live one, or one that is over and comes from disk. */
export interface ShownChannel {
  readonly snapshot: Omit<ChannelSnapshot, 'htlcs'>;
  /** The HTLCs that are not settled yet. A channel that is over has none. */
  readonly htlcs: HtlcTable;
  /** The HTLCs in the channel's commitments, also after its end. */
  readonly committed: HtlcRows;
  readonly live: LiveChannel | undefined;
  readonly error: string | undefined;
}

export function shownLive(node: Pick<OwnChannels, 'channels'>, live: LiveChannel): ShownChannel {
  const { value, data, htlcs, index } = live;
  const isFrozen = node.channels.isFrozen(index);
  const error = isFrozen ? 'frozen after a fault in this node: restart the node, and report the bug' : undefined;
  return { snapshot: { value, data }, htlcs, committed: htlcs, live, error };
}

/** The channels that are over, oldest first. */
export const shownEnded = (node: Pick<OwnChannels, 'channelStore'>): ShownChannel[] =>
  node.channelStore.indexes('ended').flatMap((index) => shownStored(node, index) ?? []);

/** Maps live channels in steps. Each is looked up again, since it may have ended or been reloaded meanwhile. */
export const mappedChannels = <Result>(
  { channels }: Pick<OwnChannels, 'channels'>,
  chosen: readonly LiveChannel[],
  map: (channel: LiveChannel) => Result | undefined,
): Steps<Result[]> =>
  mappedSlowly(
    chosen,
    ({ index }) => {
      const channel = channels.get(index);
      return channel && map(channel);
    },
    ({ lifecycle }) => lifecycle !== 'normal',
  );

export const liveChannels = (node: Pick<OwnChannels, 'channels'>): ShownChannel[] =>
  Array.from(node.channels.all(), (channel) => shownLive(node, channel));

/** The live channels, and then those that are over. Both are chosen at once, so each channel is listed exactly once. */
export function* allChannels(node: OwnChannels): Steps<ShownChannel[]> {
  const live = liveChannels(node);
  return [...live, ...(yield* mappedSlowly(node.channelStore.indexes('ended'), (index) => shownStored(node, index)))];
}

/** The channel with this index, which may be over. */
export function shownAt(node: OwnChannels, index: number): ShownChannel | undefined {
  const live = node.channels.get(index);
  return live === undefined ? shownStored(node, index) : shownLive(node, live);
}

function shownStored({ channelStore }: Pick<OwnChannels, 'channelStore'>, index: number): ShownChannel | undefined {
  const snapshot = channelStore.loadIfSound(index);
  if (snapshot === undefined) return undefined;
  const committed = { rows: () => snapshot.htlcs };
  return { snapshot, htlcs: new HtlcTable(), committed, live: undefined, error: undefined };
}

export const peerOf = ({ snapshot }: ShownChannel): NodeId => hexOf(snapshot.data.remoteNodeId);

/** A node's name in a sentence: its alias, or else the beginning of its id. */
export const nodeName = (node: NodeNames, nodeId: NodeId): string => aliasOf(node, nodeId) ?? nodeId.slice(0, 12);

/**
 * The alias in a node's last announcement; undefined if it is empty, which BOLT 7 allows. A channel's peer keeps its
 * alias after gossip has forgotten the node.
 */
export function aliasOf(node: NodeNames, nodeId: NodeId): string | undefined {
  const alias = aliasBytesOf(node, nodeId);
  return alias && (decodeAlias(alias) || undefined);
}

export const aliasBytesOf = (node: NodeNames, nodeId: NodeId): Uint8Array | undefined =>
  node.gossip.store.alias(nodeId) ?? node.peerAliases?.get(nodeId);
