/** Lists channels and their balances, and reports their changes. */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import * as pb from 'lightning/generated/lightning_pb.js';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { isPendingClose, isPendingOpen } from '../../../../machines/channel/lifecycle.ts';
import { depthNeeded } from '../../../../machines/channel/opening/maturity.ts';
import { FUNDING_TIMEOUT_BLOCKS } from '../../../../machines/channel/resolution/deadlines.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { confirmationsOf } from '../../../api/answers/channels/part-views.ts';
import { aliasOf, shownAt, shownLive } from '../../../api/answers/channels/shown-channel.ts';
import type { Here } from '../../../api/answers/closing/closing-view.ts';
import { fundsOf, hereOf, pendingOf } from '../../../api/answers/closing/pending-api.ts';
import { mapped, mappedSlowly } from '../../../api/long-lists.ts';
import { isAllowed, rights } from '../../../api/rights.ts';
import type { Token } from '../../../api/tokens/token.ts';
import { figuresOf } from '../../../lightning/channels/commitment-figures.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { localChannels } from '../../../lightning/channels/local-channels.ts';
import type { Node } from '../../../node/node.ts';
import { whileAwaited } from '../long-work.ts';
import { stream, unary, type Served } from '../method.ts';
import { failure } from '../status.ts';
import { hexIfSet } from '../values.ts';
import * as views from './channels-views.ts';

const Type = pb.ChannelEventUpdate_UpdateType;

const amountOf = (msat: Msat): { sat: bigint; msat: Msat } => ({ sat: toSatFloor(msat), msat });

/** A token that may not read learns only what it may spend, as a wallet app does. */
function spendableBy({ channels, payments }: Node, token: Token): Msat {
  const leftMsat = maxOf(0n, (token.budget?.amountMsat ?? 0n) - payments.spentMsat(token));
  return minOf(leftMsat, sumOf(localChannels(channels).map(({ spendableMsat }) => spendableMsat)));
}

function pendingOpenOf(
  { height }: Node,
  channel: LiveChannel,
): Init<typeof pb.PendingChannelsResponse_PendingOpenChannelSchema> {
  const { data } = channel;
  const { commitFee, commitWeight, feePerKw } = figuresOf(channel);
  return {
    channel: views.pendingChannelOf(channel),
    commitFee,
    commitWeight,
    feePerKw,
    fundingExpiryBlocks: data.openedAtHeight + FUNDING_TIMEOUT_BLOCKS - height,
    confirmationsUntilActive: Math.max(0, depthNeeded(data) - confirmationsOf(data, height)),
    confirmationHeight: data.confirmation?.blockHeight ?? 0,
  };
}

type Update = Init<typeof pb.ChannelEventUpdateSchema>;

/** What the client has been told about a channel. */
interface Told {
  readonly index: number;
  readonly channelId: string;
  stage: 'nothing' | 'pending' | 'open' | 'closed' | 'resolved';
  /** The funding outpoint with which the channel was reported as open. */
  point: string;
  activeAt: Init<typeof pb.ChannelPointSchema> | undefined;
}

function toldAtStart(node: Node, channel: LiveChannel, here: Here): Told {
  const { index, data, lifecycle } = channel;
  const told = {
    index,
    channelId: hexOf(channelIdOf(data)),
    point: views.pointTextOf(data),
    activeAt: views.isActive(channel) ? views.channelPointOf(data) : undefined,
  };
  if (isPendingOpen(lifecycle)) return { stage: lifecycle === 'opening' ? 'nothing' : 'pending', ...told };
  const shown = data.fundingSpend && shownAt(node, index);
  return {
    stage: shown ? (views.isResolved(fundsOf(node, shown, here)) ? 'resolved' : 'closed') : 'open',
    ...told,
  };
}

/** `isOnline` comes from the event, so that a slow client also hears of a short disconnection. */
function* updatesOf(node: Node, told: Told, isOnline: boolean, here?: Here): Generator<Update> {
  const shown = shownAt(node, told.index);
  if (shown === undefined || told.stage === 'resolved' || shown.live?.lifecycle === 'opening') return;
  const { live, snapshot } = shown;
  const { data } = snapshot;
  if (data.funding === undefined || (told.stage === 'nothing' && live === undefined)) return;
  const value = views.channelPointOf(data);
  const isMoved = told.point !== views.pointTextOf(data);
  if (told.activeAt !== undefined && (!isOnline || isMoved)) {
    yield { type: Type.INACTIVE_CHANNEL, channel: { case: 'inactiveChannel', value: told.activeAt } };
    told.activeAt = undefined;
  }
  if (told.stage === 'nothing') {
    yield { type: Type.PENDING_OPEN_CHANNEL, channel: { case: 'pendingOpenChannel', value: { ...data.funding } } };
    told.stage = 'pending';
  }
  if (live !== undefined && views.isListedOpen(live)) {
    // After a splice, the channel is reported as open again, with its new funding outpoint.
    if (told.stage === 'pending' || isMoved) {
      const channel = views.openChannelOf(node, live, node.channelStore.totals(told.index).get(told.index));
      yield { type: Type.OPEN_CHANNEL, channel: { case: 'openChannel', value: channel } };
      [told.stage, told.point] = ['open', views.pointTextOf(data)];
    }
    if (isOnline && told.activeAt === undefined) {
      yield { type: Type.ACTIVE_CHANNEL, channel: { case: 'activeChannel', value } };
      told.activeAt = value;
    }
  }
  if (isOnline || (live !== undefined && data.fundingSpend === undefined)) return;
  const { view } = pendingOf(node, shown, here);
  if (told.stage !== 'closed')
    yield { type: Type.CLOSED_CHANNEL, channel: { case: 'closedChannel', value: views.closedChannelOf(data, view) } };
  told.stage = views.isResolved(view) ? 'resolved' : 'closed';
  if (told.stage === 'resolved')
    yield { type: Type.FULLY_RESOLVED_CHANNEL, channel: { case: 'fullyResolvedChannel', value } };
}

const subscribeChannelEvents: Served = stream(
  pb.Lightning.method.subscribeChannelEvents,
  'GET /v1/channels/subscribe',
  'offchain:read',
  {
    async *run(_request, call) {
      const { node } = call;
      const events = call.events(['channel', 'output', 'block']);
      /** The key includes the peer, since another peer can give its channel the same id. */
      const known = new Map<string, Told>();
      /** The confirmation of a close may change no state, and then only a block announces it. */
      const closing = new Set<Told>();
      const atStart = hereOf(node);
      for (const channel of node.channels.all()) {
        if (channel.lifecycle === 'opening') continue;
        const told = toldAtStart(node, channel, atStart);
        known.set(`${told.channelId} ${channel.nodeId}`, told);
        if (channel.lifecycle !== 'normal') closing.add(told);
      }
      for await (const event of events) {
        if (event.type !== 'channel') {
          const here = hereOf(node);
          const concerned =
            event.type === 'output'
              ? [...closing].filter((told) => told.channelId === event.channelId)
              : event.type === 'block'
                ? closing
                : [];
          const steps = mappedSlowly(concerned, (told) => [...updatesOf(node, told, false, here)]);
          yield* (await whileAwaited(call, steps)).flat();
          continue;
        }
        const { channelId, nodeId, state, connection } = event;
        const index = state === 'opening' ? undefined : node.channels.find(nodeId, bytesOf(channelId))?.index;
        const key = `${channelId} ${nodeId}`;
        if (index !== undefined && !known.has(key))
          known.set(key, { index, channelId, stage: 'nothing', point: '', activeAt: undefined });
        const told = known.get(key);
        if (told === undefined) continue;
        yield* updatesOf(node, told, state === 'normal' && connection === 'online');
        if (state === 'normal' || told.stage === 'resolved') closing.delete(told);
        else closing.add(told);
        if (state === 'closed' || state === 'abandoned') known.delete(key);
      }
    },
  },
);

export const channelCalls: readonly Served[] = [
  subscribeChannelEvents,

  unary(pb.Lightning.method.listChannels, 'GET /v1/channels', 'offchain:read', {
    fields: ['activeOnly', 'inactiveOnly', 'publicOnly', 'privateOnly', 'peer', 'peerAliasLookup'],
    async run({ activeOnly, inactiveOnly, publicOnly, privateOnly, peer, peerAliasLookup }, call) {
      const { node } = call;
      if (activeOnly && inactiveOnly) throw failure('either `active_only` or `inactive_only` can be set, but not both');
      if (publicOnly && privateOnly) throw failure('either `public_only` or `private_only` can be set, but not both');
      if (peer.length > 0 && peer.length !== 33) throw failure('invalid `peer` key: expected 33 bytes');
      const nodeId = hexIfSet(peer);
      const totals = node.channelStore.totals();
      const listed = mapped(
        nodeId === undefined ? [...node.channels.all()] : [...node.channels.ofPeer(nodeId)],
        (channel) => {
          if (!views.isListedOpen(channel) || (views.isActive(channel) ? inactiveOnly : activeOnly)) return undefined;
          if (channel.data.announce ? privateOnly : publicOnly) return undefined;
          const alias = peerAliasLookup ? aliasOf(node, channel.nodeId) : undefined;
          return views.openChannelOf(node, channel, totals.get(channel.index), alias);
        },
      );
      return { channels: await whileAwaited(call, listed) };
    },
  }),
  unary(pb.Lightning.method.channelBalance, 'GET /v1/balance/channels', 'offchain:read', {
    // LNbits and cashu mints make this call to test their connection.
    needs: rights,
    async run(_request, { node, caller }) {
      const isRestricted = caller !== undefined && !isAllowed(caller, ['read']);
      const channels = isRestricted ? [] : [...node.channels.all()];
      const open = channels.filter(views.isListedOpen).map(figuresOf);
      const opening = channels.filter(({ lifecycle }) => lifecycle === 'confirming').map(figuresOf);
      const sum = (figures: typeof open, side: 'localMsat' | 'remoteMsat'): Msat =>
        sumOf(figures.map((each) => each[side]));
      const htlcs = open.flatMap((each) => each.htlcs);
      const unsettled = (direction: 'offered' | 'received'): Msat =>
        sumOf(htlcs.filter((htlc) => htlc.direction === direction).map(({ amountMsat }) => amountMsat));
      const localBalance = amountOf(isRestricted ? spendableBy(node, caller) : sum(open, 'localMsat'));
      const pendingOpenLocalBalance = amountOf(sum(opening, 'localMsat'));
      return {
        balance: localBalance.sat,
        pendingOpenBalance: pendingOpenLocalBalance.sat,
        localBalance,
        remoteBalance: amountOf(sum(open, 'remoteMsat')),
        unsettledLocalBalance: amountOf(unsettled('received')),
        unsettledRemoteBalance: amountOf(unsettled('offered')),
        pendingOpenLocalBalance,
        pendingOpenRemoteBalance: amountOf(sum(opening, 'remoteMsat')),
      };
    },
  }),
  unary(pb.Lightning.method.pendingChannels, 'GET /v1/channels/pending', 'offchain:read', {
    fields: ['includeRawTx'],
    async run({ includeRawTx }, call) {
      const [{ node }, here] = [call, hereOf(call.node)];
      const opening: ReturnType<typeof pendingOpenOf>[] = [];
      const waiting: ReturnType<typeof views.waitingCloseOf>[] = [];
      const forced: ReturnType<typeof views.forceClosingOf>[] = [];
      const pending = [...node.channels.all()].filter(({ lifecycle }) => lifecycle !== 'normal');
      const sorting = mappedSlowly(pending, (channel) => {
        if (channel.lifecycle === 'confirming') opening.push(pendingOpenOf(node, channel));
        if (!isPendingClose(channel.lifecycle) || views.isListedOpen(channel)) return;
        const { view } = pendingOf(node, shownLive(node, channel), here);
        if (channel.data.fundingSpend === undefined)
          waiting.push(views.waitingCloseOf(node, channel, view, includeRawTx));
        else if (!views.isResolved(view)) forced.push(views.forceClosingOf(node, channel, view));
      });
      await whileAwaited(call, sorting);
      return {
        totalLimboBalance: sumOf([...waiting, ...forced].map(({ limboBalance = 0n }) => limboBalance)),
        pendingOpenChannels: opening,
        waitingCloseChannels: waiting,
        pendingForceClosingChannels: forced,
      };
    },
  }),
  unary(pb.Lightning.method.closedChannels, 'GET /v1/channels/closed', 'offchain:read', {
    fields: ['cooperative', 'localForce', 'remoteForce', 'breach', 'fundingCanceled', 'abandoned'],
    async run({ cooperative, localForce, remoteForce, breach, fundingCanceled, abandoned }, call) {
      // In the order of lnd's ClosureType.
      const wanted = [cooperative, localForce, remoteForce, breach, fundingCanceled, abandoned];
      const [{ node }, here] = [call, hereOf(call.node)];
      const spent = [...node.channels.all()].filter(({ data }) => data.fundingSpend !== undefined);
      const listed = mappedSlowly(
        new Set([...node.channelStore.indexes('ended'), ...spent.map(({ index }) => index)]),
        (index) => {
          const shown = shownAt(node, index);
          if (shown?.snapshot.data.funding === undefined) return undefined;
          const { view } = pendingOf(node, shown, here);
          const closed = views.closedChannelOf(shown.snapshot.data, view);
          const isWanted = wanted[closed.closeType ?? 0] === true || !wanted.includes(true);
          return views.isResolved(view) && isWanted ? closed : undefined;
        },
      );
      const channels = await whileAwaited(call, listed);
      return { channels: channels.toSorted((a, b) => (a.closeHeight ?? 0) - (b.closeHeight ?? 0)) };
    },
  }),
];
