import { uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { isBeforeClose, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { formatSat } from '../../../common/amounts.ts';
import { lifecycleText } from '../../../common/state-text.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { isBreached } from '../../../lightning/channels/settlement.ts';
import { fundingsOf, isFundingVerified, withoutFalseTwins } from '../../../lightning/channels/twins.ts';
import { ApiError } from '../../errors.ts';
import { parseChannelRef, type ChannelRef } from '../../fields.ts';
import { nodeName, peerOf, shownEnded, shownLive, type ShownChannel } from '../channels/shown-channel.ts';
import type { NodeNames, OwnChannels } from '../reads.ts';
import { onlyCandidate } from './candidates.ts';
import { nodesCalled } from './find-node.ts';

type Parts = OwnChannels & NodeNames;

const CHANNEL_ID_DIGITS = 64;

interface Choice {
  /**
   * Ignores a peer's closing channels if exactly one other channel with that peer matches. `close` must not set this:
   * repeating `close alice` could then close a new channel.
   */
  readonly preferOpen?: boolean;
}

/**
 * Finds the one channel that a person means, which may be over. A channel's own names come first: its peer's alias or
 * id counts only where no channel has that name, and a live channel comes before those that are over. Throws `ApiError`
 * if there is no such channel, or more than one.
 */
export const findChannel = (node: Parts, ref: string): ShownChannel => findCurrentChannel(node, ref).shown;

/** Like `findChannel`, but a channel that is over counts as much as a live one. */
export const findOnlyChannel = (node: Parts, ref: string): ShownChannel =>
  onlyChannel(node, ref, matchesOf(node, ref, { prefersLive: false }));

/** Like `findChannel`, and also returns the ids of the matches that are over. */
export function findCurrentChannel(node: Parts, ref: string): { shown: ShownChannel; otherIds: string[] } {
  const matches = matchesOf(node, ref);
  const shown = onlyChannel(node, ref, liveIfAny(matches));
  return { shown, otherIds: genuine(matches).flatMap((other) => (other.live || other === shown ? [] : idOf(other))) };
}

/** Finds a channel that is not over yet. Throws as `findChannel` does, and also `channel_closed`. */
export function findLiveChannel(node: Parts, ref: string, { preferOpen }: Choice = {}): LiveChannel {
  const matches = genuine(liveIfAny(matchesOf(node, ref)));
  const open = matches.filter(({ snapshot }) => isBeforeClose(lifecycleOf(snapshot.value)));
  // Any node can copy an alias, so we never choose between peers.
  const choosesOpen = preferOpen && open.length === 1 && hasOnePeer(matches);
  const { live, snapshot } = onlyChannel(node, ref, choosesOpen ? open : matches);
  if (live !== undefined) return live;
  throw new ApiError('conflict', 'channel_closed', `the channel is already ${lifecycleOf(snapshot.value)}`);
}

function onlyChannel(node: NodeNames, ref: string, matches: readonly ShownChannel[]): ShownChannel {
  const word = ref.trim();
  const channels = genuine(matches);
  const showsPeerId = !hasOnePeer(channels);
  const candidates = channels.map((shown) => ({
    id: idOf(shown),
    label: `${labelOf(node, shown)}${showsPeerId ? ` (${peerOf(shown).slice(0, 16)})` : ''}, ${factsOf(shown)}`,
    value: shown,
  }));
  const found = onlyCandidate('channel', word, candidates, 'runnel channels --closed');
  if (found !== undefined) return found;
  throw new ApiError('notFound', 'channel_not_found', `no channel matches ${word}`, {
    hint: 'see `runnel channels --closed`, which lists both open and closed channels',
  });
}

/**
 * Returns the best matches: the live ones, and then the others, newest first. The channels that are over are read from
 * disk only if they are needed.
 */
function matchesOf(node: Parts, ref: string, { prefersLive = true } = {}): readonly ShownChannel[] {
  const word = ref.trim();
  const named = parseChannelRef(word);
  const byName = (channels: readonly ShownChannel[]): ShownChannel[] =>
    named === undefined ? [] : channels.filter(({ snapshot }) => isNamed(snapshot.data, named));
  const live = [...node.channels.all()].map((channel) => shownLive(node, channel));
  const liveByName = byName(live);
  const isPrefix = named?.kind === 'channelId' && named.prefix.length < CHANNEL_ID_DIGITS;
  const choosesLive = prefersLive || !isPrefix;
  if (choosesLive && liveByName.some(({ snapshot }) => isFundingVerified(snapshot.data))) return liveByName;
  const all = [...live, ...shownEnded(node).reverse()];
  // A peer may have taken the name of a closed channel.
  const allByName = genuine(byName(all));
  if (allByName.length > 0) return choosesLive ? liveIfAny(allByName) : allByName;
  // lnd writes a short channel id as one number, whose digits could also begin a channel id.
  const byNumber = all.filter(({ snapshot }) => uniqueIdsOf(snapshot.data).map(String).includes(word));
  const isWritten = (id: bigint): boolean =>
    String(id) === word || (named?.kind === 'shortChannelId' && formatScid(id) === named.shortChannelId);
  const byPeersAlias = all.filter(
    ({ snapshot: { data } }) => data.remoteAlias !== undefined && isWritten(data.remoteAlias),
  );
  const peers = new Set(nodesCalled(node, new Set(all.map(peerOf)), word).map(({ id }) => id));
  const hasTxid = ({ snapshot }: ShownChannel): boolean =>
    named?.kind === 'channelId' &&
    fundingsOf(snapshot.data).some(({ txid }) => displayTxid(txid).startsWith(named.prefix));
  // A peer chooses its aliases freely, so they must not hide another channel.
  const others = [byNumber, byPeersAlias, all.filter((shown) => peers.has(peerOf(shown)) || hasTxid(shown))];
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

const idOf = ({ snapshot }: ShownChannel): string => hexOf(channelIdOf(snapshot.data));
const hasOnePeer = (channels: readonly ShownChannel[]): boolean => new Set(channels.map(peerOf)).size === 1;
const genuine = (channels: readonly ShownChannel[]): ShownChannel[] =>
  withoutFalseTwins(channels, ({ snapshot }) => snapshot.data);
const liveIfAny = (channels: readonly ShownChannel[]): readonly ShownChannel[] =>
  channels.some(({ live }) => live) ? channels.filter(({ live }) => live) : channels;

/** Tells apart the channels with one peer. */
function factsOf({ snapshot: { data, value } }: ShownChannel): string {
  const { fundingSatoshis, fundingSpend, ending } = data;
  const close = isBreached(data) ? 'breach' : ending === undefined ? 'close' : 'force close';
  const spend = fundingSpend === undefined ? '' : `, ${close} in block ${fundingSpend.blockHeight}`;
  return `${formatSat(fundingSatoshis)}${spend}: ${lifecycleText(lifecycleOf(value))}`;
}

export function labelOf(node: NodeNames, shown: ShownChannel): string {
  const { shortChannelId } = shown.snapshot.data;
  const scid = shortChannelId === undefined ? '' : `${formatScid(shortChannelId)} `;
  return `${scid}with ${nodeName(node, peerOf(shown))}`;
}
