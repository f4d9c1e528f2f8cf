import { uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { isBeforeClose, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { lifecycleText } from '../../../common/state-text.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { fundingsOf, isFundingVerified, withoutFalseTwins } from '../../../lightning/channels/twins.ts';
import { ApiError } from '../../errors.ts';
import { parseChannelRef, type ChannelRef } from '../../fields.ts';
import { nodeName, shownEnded, shownLive, type ShownChannel } from '../channels/shown-channel.ts';
import type { NodeNames, OwnChannels } from '../reads.ts';
import { onlyCandidate } from './candidates.ts';
import { nodesCalled } from './find-node.ts';

type Parts = OwnChannels & NodeNames;

interface Choice {
  /**
   * Ignores a peer's closing channels if exactly one other channel with that peer matches. `close` must not set this:
   * repeating `close alice` could then close a new channel.
   */
  readonly preferOpen?: boolean;
}

/**
 * Finds the one channel that a person means, which may be over. A channel's own names come first: its peer's alias or
 * id counts only where no channel has that name. Throws `ApiError` if there is no such channel, or more than one.
 */
export function findChannel(node: Parts, ref: string, { preferOpen }: Choice = {}): ShownChannel {
  const word = ref.trim();
  const matches = withoutFalseTwins(matchesOf(node, word), ({ snapshot }) => snapshot.data);
  const [open, ...otherOpen] = matches.filter(({ snapshot }) => isBeforeClose(lifecycleOf(snapshot.value)));
  // Any node can copy an alias, so we never choose between peers.
  if (preferOpen && open && otherOpen.length === 0 && new Set(matches.map(peerOf)).size === 1) return open;
  const found = onlyCandidate(
    'channel',
    word,
    matches.map((shown) => ({
      id: channelIdOfShown(shown),
      label: `${labelOf(node, shown)}: ${lifecycleText(lifecycleOf(shown.snapshot.value))}`,
      value: shown,
    })),
  );
  if (found !== undefined) return found;
  throw new ApiError('notFound', 'channel_not_found', `no channel matches ${word}`, {
    hint: 'see `runnel channels`',
  });
}

/** Finds a channel that is not over yet. Throws as `findChannel` does, and also `channel_closed`. */
export function findLiveChannel(node: Parts, ref: string, choice?: Choice): LiveChannel {
  const { live, snapshot } = findChannel(node, ref, choice);
  if (live !== undefined) return live;
  throw new ApiError('conflict', 'channel_closed', `the channel is already ${lifecycleOf(snapshot.value)}`);
}

/** Returns the best matches. The channels that are over are read from disk only if they are needed. */
function matchesOf(node: Parts, word: string): readonly ShownChannel[] {
  const named = parseChannelRef(word);
  const byName = (channels: readonly ShownChannel[]): ShownChannel[] =>
    named === undefined ? [] : channels.filter(({ snapshot }) => isNamed(snapshot.data, named));
  const live = [...node.channels.all()].map((channel) => shownLive(node, channel));
  const liveByName = byName(live);
  if (liveByName.some(({ snapshot }) => isFundingVerified(snapshot.data))) return liveByName;
  const ended = shownEnded(node);
  if (liveByName.length > 0) {
    // A peer may have taken the name of a closed channel.
    const genuine = withoutFalseTwins([...liveByName, ...byName(ended)], ({ snapshot }) => snapshot.data);
    return genuine.some(({ live }) => live) ? genuine.filter(({ live }) => live) : genuine;
  }
  // lnd writes a short channel id as one number, whose digits could also begin a channel id.
  const byNumber = [...live, ...ended].filter(({ snapshot }) => uniqueIdsOf(snapshot.data).map(String).includes(word));
  const isWritten = (id: bigint): boolean =>
    String(id) === word || (named?.kind === 'shortChannelId' && formatScid(id) === named.shortChannelId);
  // A peer chooses its alias freely, so that must not hide another channel.
  const byPeersAlias = (channels: readonly ShownChannel[]): ShownChannel[] =>
    channels.filter(({ snapshot: { data } }) => data.remoteAlias !== undefined && isWritten(data.remoteAlias));
  const byTxid = (channels: readonly ShownChannel[]): ShownChannel[] =>
    channels.filter(
      ({ snapshot: { data } }) =>
        named?.kind === 'channelId' && fundingsOf(data).some(({ txid }) => displayTxid(txid).startsWith(named.prefix)),
    );
  const others = [
    byName(ended),
    byNumber,
    byPeersAlias(live),
    byPeersAlias(ended),
    withPeer(node, live, word),
    withPeer(node, ended, word),
    byTxid(live),
    byTxid(ended),
  ];
  return others.find(({ length }) => length > 0) ?? [];
}

function isNamed(data: ChannelData, ref: ChannelRef): boolean {
  switch (ref.kind) {
    case 'shortChannelId':
      return uniqueIdsOf(data).map(formatScid).includes(ref.shortChannelId);
    case 'outpoint':
      return fundingsOf(data).some(
        ({ txid, outputIndex }) => outputIndex === ref.outputIndex && displayTxid(txid) === ref.txid,
      );
    case 'channelId':
      return hexOf(channelIdOf(data)).startsWith(ref.prefix);
  }
}

const channelIdOfShown = ({ snapshot }: ShownChannel): string => hexOf(channelIdOf(snapshot.data));
const peerOf = ({ snapshot }: ShownChannel): NodeId => hexOf(snapshot.data.remoteNodeId);

function withPeer(node: NodeNames, channels: readonly ShownChannel[], word: string): ShownChannel[] {
  const called = new Set(nodesCalled(node, new Set(channels.map(peerOf)), word).map(({ id }) => id));
  return channels.filter((shown) => called.has(peerOf(shown)));
}

export function labelOf(node: NodeNames, shown: ShownChannel): string {
  const { shortChannelId } = shown.snapshot.data;
  const scid = shortChannelId === undefined ? '' : `${formatScid(shortChannelId)} `;
  return `${scid}with ${nodeName(node, peerOf(shown))}`;
}
