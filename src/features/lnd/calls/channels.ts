/** Lists channels and their balances. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { Lightning, type PendingChannelsResponse_PendingOpenChannelSchema } from 'lightning/generated/lightning_pb.js';
import { isPendingClose } from '../../../../machines/channel/lifecycle.ts';
import { depthNeeded } from '../../../../machines/channel/opening/maturity.ts';
import { FUNDING_TIMEOUT_BLOCKS } from '../../../../machines/channel/resolution/deadlines.ts';
import { maxOf, minOf, sumOf, toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { confirmationsOf } from '../../../api/answers/channels/part-views.ts';
import { aliasOf, shownAt, shownLive } from '../../../api/answers/channels/shown-channel.ts';
import { hereOf, pendingOf } from '../../../api/answers/closing/pending-api.ts';
import { isAllowed, rights } from '../../../api/rights.ts';
import type { Token } from '../../../api/tokens/token.ts';
import { inSlices, type Steps } from '../../../common/runtime/slices.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { localChannels } from '../../../lightning/channels/local-channels.ts';
import type { Node } from '../../../node/node.ts';
import { unary, type Served } from '../method.ts';
import { failure } from '../status.ts';
import { hexIfSet } from '../values.ts';
import { closedChannelOf, forceClosingOf, isResolved, waitingCloseOf } from './channels-closing.ts';
import { subscribeChannelEvents } from './channels-events.ts';
import { figuresOf, isActive, isListedOpen, openChannelOf, pendingChannelOf } from './channels-views.ts';

/** Visits each item, and lets the node work in between. */
function visit<Item>(node: Node, items: Iterable<Item>, each: (item: Item) => void): Promise<void> {
  const listed = [...items];
  function* steps(): Steps {
    for (const item of listed) yield each(item);
  }
  return inSlices(steps(), node.options.schedule);
}

const amountOf = (msat: Msat): { sat: bigint; msat: Msat } => ({ sat: toSatFloor(msat), msat });

/** A token that may not read learns only what it may spend, as a wallet app does. */
function spendableBy({ channels, payments }: Node, token: Token): Msat {
  const leftMsat = maxOf(0n, (token.budget?.amountMsat ?? 0n) - payments.spentMsat(token));
  return minOf(leftMsat, sumOf(localChannels(channels).map(({ spendableMsat }) => spendableMsat)));
}

function pendingOpenOf(
  { height }: Node,
  channel: LiveChannel,
): MessageInitShape<typeof PendingChannelsResponse_PendingOpenChannelSchema> {
  const { data } = channel;
  const { commitFee, commitWeight, feePerKw } = figuresOf(channel);
  return {
    channel: pendingChannelOf(channel),
    commitFee,
    commitWeight,
    feePerKw,
    fundingExpiryBlocks: data.openedAtHeight + FUNDING_TIMEOUT_BLOCKS - height,
    confirmationsUntilActive: Math.max(0, depthNeeded(data) - confirmationsOf(data, height)),
    confirmationHeight: data.confirmation?.blockHeight ?? 0,
  };
}

const OFFCHAIN_READ = { permissions: ['offchain:read'], needs: ['read'] } as const;

export const channelCalls: readonly Served[] = [
  subscribeChannelEvents,

  unary(Lightning.method.listChannels, {
    rest: ['GET /v1/channels'],
    ...OFFCHAIN_READ,
    fields: ['activeOnly', 'inactiveOnly', 'publicOnly', 'privateOnly', 'peer', 'peerAliasLookup'],
    async run({ activeOnly, inactiveOnly, publicOnly, privateOnly, peer, peerAliasLookup }, { node }) {
      if (activeOnly && inactiveOnly) throw failure('either `active_only` or `inactive_only` can be set, but not both');
      if (publicOnly && privateOnly) throw failure('either `public_only` or `private_only` can be set, but not both');
      if (peer.length > 0 && peer.length !== 33) throw failure('invalid `peer` key: expected 33 bytes');
      const nodeId = hexIfSet(peer);
      const totals = node.channelStore.totals();
      const channels: ReturnType<typeof openChannelOf>[] = [];
      await visit(node, nodeId === undefined ? node.channels.all() : node.channels.ofPeer(nodeId), (channel) => {
        if (!isListedOpen(channel) || (isActive(channel) ? inactiveOnly : activeOnly)) return;
        if (channel.data.announce ? privateOnly : publicOnly) return;
        const alias = peerAliasLookup ? aliasOf(node, channel.nodeId) : undefined;
        channels.push(openChannelOf(node, channel, totals.get(channel.index), alias));
      });
      return { channels };
    },
  }),

  unary(Lightning.method.channelBalance, {
    rest: ['GET /v1/balance/channels'],
    permissions: ['offchain:read'],
    // LNbits and cashu mints make this call to test their connection.
    needs: rights,
    fields: [],
    async run(_request, { node, caller }) {
      const isRestricted = caller !== undefined && !isAllowed(caller, ['read']);
      const channels = isRestricted ? [] : [...node.channels.all()];
      const open = channels.filter(isListedOpen).map(figuresOf);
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

  unary(Lightning.method.pendingChannels, {
    rest: ['GET /v1/channels/pending'],
    ...OFFCHAIN_READ,
    fields: ['includeRawTx'],
    async run({ includeRawTx }, { node }) {
      const here = hereOf(node);
      const opening: ReturnType<typeof pendingOpenOf>[] = [];
      const waiting: ReturnType<typeof waitingCloseOf>[] = [];
      const forced: ReturnType<typeof forceClosingOf>[] = [];
      await visit(node, node.channels.all(), (channel) => {
        if (channel.lifecycle === 'confirming') opening.push(pendingOpenOf(node, channel));
        if (!isPendingClose(channel.lifecycle) || isListedOpen(channel)) return;
        const { view } = pendingOf(node, shownLive(node, channel), here);
        if (channel.data.fundingSpend === undefined) waiting.push(waitingCloseOf(node, channel, view, includeRawTx));
        else if (!isResolved(view)) forced.push(forceClosingOf(node, channel, view));
      });
      return {
        totalLimboBalance: sumOf([...waiting, ...forced].map(({ limboBalance = 0n }) => limboBalance)),
        pendingOpenChannels: opening,
        waitingCloseChannels: waiting,
        pendingForceClosingChannels: forced,
      };
    },
  }),

  unary(Lightning.method.closedChannels, {
    rest: ['GET /v1/channels/closed'],
    ...OFFCHAIN_READ,
    fields: ['cooperative', 'localForce', 'remoteForce', 'breach', 'fundingCanceled', 'abandoned'],
    async run({ cooperative, localForce, remoteForce, breach, fundingCanceled, abandoned }, { node }) {
      // In the order of lnd's ClosureType.
      const wanted = [cooperative, localForce, remoteForce, breach, fundingCanceled, abandoned];
      const here = hereOf(node);
      const spent = [...node.channels.all()].filter(({ data }) => data.fundingSpend !== undefined);
      const channels: ReturnType<typeof closedChannelOf>[] = [];
      await visit(
        node,
        new Set([...node.channelStore.indexes('ended'), ...spent.map(({ index }) => index)]),
        (index) => {
          const shown = shownAt(node, index);
          if (shown?.snapshot.data.funding === undefined) return;
          const { view } = pendingOf(node, shown, here);
          const closed = closedChannelOf(shown.snapshot.data, view);
          if (isResolved(view) && (wanted[closed.closeType] === true || !wanted.includes(true))) channels.push(closed);
        },
      );
      return { channels: channels.toSorted((a, b) => (a.closeHeight ?? 0) - (b.closeHeight ?? 0)) };
    },
  }),
];
