import { uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { isPendingClose, lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import type { Input, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { mapped } from '../../long-lists.ts';
import { prepareCloses } from '../closing/outputs-by-transaction.ts';
import { hereOf } from '../closing/pending-api.ts';
import { findNodeOrPeerOf } from '../refs/find-node.ts';
import { summaryOf } from './channel-views.ts';
import { aliasOf, allChannels, liveChannels, shownAt, type ShownChannel } from './shown-channel.ts';

type AlarmCodes = ReadonlyMap<number | undefined, ReadonlySet<string>>;

/** Selects channels before it builds their summaries, so that one page of a hub's channels is cheap. */
export function* listChannels(node: ApiNode, input: Input<'channels'>): Steps<Output<'channels'>> {
  const { state, closed, search = '', attention, limit, offset = 0 } = input;
  const texts = search.split(',').flatMap((text) => text.trim().toLowerCase() || []);
  const all = closed === true ? yield* allChannels(node) : liveChannels(node);
  const nodeId = input.nodeId === undefined ? undefined : findNodeOrPeerOf(node, all, input.nodeId);
  const matching = all.filter(
    (shown) =>
      (nodeId === undefined || hexOf(shown.snapshot.data.remoteNodeId) === nodeId) &&
      (state === undefined || lifecycleOf(shown.snapshot.value) === state) &&
      (texts.length === 0 || matches(node, shown, texts)),
  );
  const alarms = alarmCodes(node);
  const urgent = matching
    .map((shown) => ({ shown, urgency: urgencyOf(node, shown, alarms) }))
    .filter(({ urgency }) => urgency > 0);
  const listed = attention === true ? urgent.sort((a, b) => b.urgency - a.urgency).map(({ shown }) => shown) : matching;
  yield* prepareCloses(node);
  const here = hereOf(node);
  return {
    channels: yield* mapped(listed.slice(offset, offset + (limit ?? Infinity)), (chosen) => {
      // A channel that has changed since it was chosen is shown as it is now, if it still belongs to the list.
      const shown = chosen.live === undefined ? chosen : shownAt(node, chosen.live.index);
      if (shown === undefined || (shown.live === undefined && closed !== true)) return undefined;
      if (state !== undefined && lifecycleOf(shown.snapshot.value) !== state) return undefined;
      const codes = alarms.get(shown.snapshot.data.channelIndex);
      const isSwitchedOff = shown.live !== undefined && node.policies.of(shown.live.index).isSwitchedOff === true;
      return {
        ...summaryOf(node, shown, here),
        ...(codes && { alarms: [...codes] }),
        ...(isSwitchedOff && { forwarding: 'off' as const }),
      };
    }),
    ...((limit ?? input.offset ?? attention ?? input.search) !== undefined && {
      total: listed.length,
      numNeedingAttention: urgent.length,
    }),
  };
}

function matches(node: ApiNode, { snapshot: { data } }: ShownChannel, texts: readonly string[]): boolean {
  const nodeId = hexOf(data.remoteNodeId);
  const alias = aliasOf(node, nodeId)?.toLowerCase() ?? '';
  const ids = [nodeId, hexOf(channelIdOf(data)), ...uniqueIdsOf(data).map(formatScid)];
  if (data.funding !== undefined) ids.push(`${displayTxid(data.funding.txid)}:${data.funding.outputIndex}`);
  return texts.some((text) => alias.includes(text) || ids.some((id) => id.startsWith(text)));
}

function alarmCodes({ alarms }: ApiNode): AlarmCodes {
  const codes = new Map<number | undefined, Set<string>>();
  for (const { channelIndex, code } of alarms.list())
    codes.set(channelIndex, (codes.get(channelIndex) ?? new Set<string>()).add(code));
  return codes;
}

/** Returns 0 for a channel that needs no attention. An idle offline channel comes last, since an LSP has many. */
function urgencyOf(node: ApiNode, { live, error }: ShownChannel, alarms: AlarmCodes): number {
  if (live === undefined) return 0;
  if (error !== undefined || alarms.has(live.index)) return 4;
  const isDown = live.value.connection !== 'online' || (live.lifecycle === 'normal' && !live.isFunded);
  const isClosing = isPendingClose(live.lifecycle);
  if ((isDown || isClosing) && live.htlcs.size > 0) return 3;
  if (isClosing || node.unverifiedChannels.stateOf(live) !== 'trusted') return 2;
  return isDown ? 1 : 0;
}
