/** Turns the changes of channels into lnd's channel events. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  ChannelEventUpdate_UpdateType as Type,
  Lightning,
  type ChannelEventUpdateSchema,
  type ChannelPointSchema,
} from 'lightning/generated/lightning_pb.js';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { isPendingOpen } from '../../../../machines/channel/lifecycle.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { shownAt } from '../../../api/answers/channels/shown-channel.ts';
import { pendingOf } from '../../../api/answers/closing/pending-api.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { Node } from '../../../node/node.ts';
import { stream, type Served } from '../method.ts';
import { closedChannelOf, isResolved } from './channels-closing.ts';
import { channelPointOf, isActive, isListedOpen, openChannelOf, pointTextOf } from './channels-views.ts';

type Update = MessageInitShape<typeof ChannelEventUpdateSchema>;

/** What the client has been told about a channel. */
interface Told {
  readonly index: number;
  stage: 'nothing' | 'pending' | 'open' | 'closed' | 'resolved';
  /** The funding outpoint with which the channel was reported as open. */
  point: string;
  activeAt: MessageInitShape<typeof ChannelPointSchema> | undefined;
}

function toldAtStart(node: Node, channel: LiveChannel): Told {
  const { index, data, lifecycle } = channel;
  const told = { index, point: pointTextOf(data), activeAt: isActive(channel) ? channelPointOf(data) : undefined };
  if (isPendingOpen(lifecycle)) return { stage: lifecycle === 'opening' ? 'nothing' : 'pending', ...told };
  const shown = data.fundingSpend && shownAt(node, index);
  return { stage: shown ? (isResolved(pendingOf(node, shown).view) ? 'resolved' : 'closed') : 'open', ...told };
}

/** `isOnline` comes from the event, so that a slow client also hears of a short disconnection. */
function* updatesOf(node: Node, told: Told, isOnline: boolean): Generator<Update> {
  const shown = shownAt(node, told.index);
  if (shown === undefined || told.stage === 'resolved' || shown.live?.lifecycle === 'opening') return;
  const { live, snapshot } = shown;
  const { data } = snapshot;
  if (data.funding === undefined || (told.stage === 'nothing' && live === undefined)) return;
  const value = channelPointOf(data);
  const isMoved = told.point !== pointTextOf(data);
  if (told.activeAt !== undefined && (!isOnline || isMoved)) {
    yield { type: Type.INACTIVE_CHANNEL, channel: { case: 'inactiveChannel', value: told.activeAt } };
    told.activeAt = undefined;
  }
  if (told.stage === 'nothing') {
    yield { type: Type.PENDING_OPEN_CHANNEL, channel: { case: 'pendingOpenChannel', value: { ...data.funding } } };
    told.stage = 'pending';
  }
  if (live !== undefined && isListedOpen(live)) {
    // After a splice, the channel is reported as open again, with its new funding outpoint.
    if (told.stage === 'pending' || isMoved) {
      const channel = openChannelOf(node, live, node.channelStore.totals(told.index).get(told.index));
      yield { type: Type.OPEN_CHANNEL, channel: { case: 'openChannel', value: channel } };
      [told.stage, told.point] = ['open', pointTextOf(data)];
    }
    if (isOnline && told.activeAt === undefined) {
      yield { type: Type.ACTIVE_CHANNEL, channel: { case: 'activeChannel', value } };
      told.activeAt = value;
    }
  }
  if (isOnline || (live !== undefined && data.fundingSpend === undefined)) return;
  const { view } = pendingOf(node, shown);
  if (told.stage !== 'closed')
    yield { type: Type.CLOSED_CHANNEL, channel: { case: 'closedChannel', value: closedChannelOf(data, view) } };
  told.stage = isResolved(view) ? 'resolved' : 'closed';
  if (told.stage === 'resolved')
    yield { type: Type.FULLY_RESOLVED_CHANNEL, channel: { case: 'fullyResolvedChannel', value } };
}

export const subscribeChannelEvents: Served = stream(Lightning.method.subscribeChannelEvents, {
  rest: ['GET /v1/channels/subscribe'],
  permissions: ['offchain:read'],
  needs: ['read'],
  fields: [],
  async *run(_request, call) {
    const { node } = call;
    const events = call.events(['channel', 'output', 'block']);
    const known = new Map<string, Told>();
    /** The confirmation of a close may change no state, and then only a block announces it. */
    const closing = new Set<Told>();
    for (const channel of node.channels.all()) {
      if (channel.lifecycle === 'opening') continue;
      const told = toldAtStart(node, channel);
      known.set(hexOf(channelIdOf(channel.data)), told);
      if (channel.lifecycle !== 'normal') closing.add(told);
    }
    for await (const event of events) {
      if (event.type !== 'channel') {
        for (const told of closing) yield* updatesOf(node, told, false);
        continue;
      }
      const { channelId, nodeId, state, connection } = event;
      const index = state === 'opening' ? undefined : node.channels.find(nodeId, bytesOf(channelId))?.index;
      if (index !== undefined && !known.has(channelId))
        known.set(channelId, { index, stage: 'nothing', point: '', activeAt: undefined });
      const told = known.get(channelId);
      if (told === undefined) continue;
      yield* updatesOf(node, told, state === 'normal' && connection === 'online');
      if (state === 'normal' || told.stage === 'resolved') closing.delete(told);
      else closing.add(told);
      if (state === 'closed' || state === 'abandoned') known.delete(channelId);
    }
  },
});
