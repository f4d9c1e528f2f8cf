import { localCommitment } from '../../../../machines/channel/commitments/requests.ts';
import { channelIdOf, negotiated } from '../../../../machines/channel/context.ts';
import { lifecycleOf, takesUpdates } from '../../../../machines/channel/lifecycle.ts';
import {
  buildCommitment,
  ownersAnchor,
  type BuiltCommitment,
} from '../../../../machines/commitment/commitment-transaction.ts';
import { commitmentWeight, feeOfWeight, openerCost } from '../../../../machines/commitment/fees.ts';
import { FORMATS } from '../../../../machines/commitment/formats.ts';
import type { HtlcRow } from '../../../../machines/htlc/htlc-table.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import { once } from '../../../../protocols/once.ts';
import { sumOf, type DisplayTxid, type Sat } from '../../../../protocols/units.ts';
import { adviceOn } from '../../../common/alarms/alarm-advice.ts';
import { depositAddress } from '../../../common/deposit-address.ts';
import { withOwnCpfp } from '../../../lightning/channels/anchor-cpfp.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { ownSplicesOf } from '../../../lightning/channels/splicing/own-splices.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { sliced } from '../../long-lists.ts';
import { aliasOf, mappedChannels, shownLive, type ShownChannel } from '../channels/shown-channel.ts';
import { pendingSplices } from '../channels/splice-views.ts';
import { withDeposits } from '../deposit-notes.ts';
import type { EndingParts, OwnChannels } from '../reads.ts';
import { adviceWithSigner, signerCodeOf } from '../signer-advice.ts';
import { streamTransactions, streamView } from '../trade/stream-views.ts';
import type { Here, PendingSubject } from './closing-view.ts';
import { outputsByTransaction, prepareCloses } from './outputs-by-transaction.ts';
import { pendingFunds, pendingView, totalsOf, type PendingFunds, type PendingView } from './pending-channel-view.ts';
import { blocks, blocksUntil, nameOf } from './pending-view.ts';
import { punisherOf } from './punisher.ts';
import { feeShares, sweepFees } from './sweep-fees.ts';
import { waitingOfWallet } from './wallet-transactions.ts';

type Pending = Output<'pending'>;
type AlarmView = Pending['alarms'][number];
type Deadline = Pending['deadlines'][number];

/** An HTLC of an open channel is listed if it expires within so many blocks. */
const NEAR_BLOCKS = 24;
/** The number of journal entries that are searched for the channel's last change of state. */
const JOURNAL_SEARCH = 500;
/** The weight of a CPFP transaction that spends a shared anchor and one UTXO, and has change. */
const SHARED_ANCHOR_CHILD_WEIGHT = 604;

/** The API's view of everything that waits for the chain. */
export function pendingApi(node: ApiNode): Pick<NodeApi, 'pending'> {
  return {
    pending: async () => {
      await sliced(prepareCloses(node));
      const here = hereOf(node);
      const pending = [...node.channels.all()].filter(({ lifecycle }) => lifecycle !== 'normal');
      const views = await sliced(
        mappedChannels(node, pending, (channel) =>
          channel.lifecycle === 'normal' ? undefined : pendingOf(node, shownLive(node, channel), here),
        ),
      );
      const all = [...node.channels.all()];
      const channels = views.map(({ view }) => view);
      const fees = new Map(views.flatMap((view) => [...view.fees]));
      const feesSat = sumOf([...fees.values()]);
      return {
        blockHeight: node.height,
        channels,
        splices: pendingSplices(node),
        deadlines: all.flatMap((channel) => deadlinesOf(channel, node.height)),
        waitingHtlcs: all.flatMap((channel) => waitingHtlcsOf(channel, node.height)),
        transactions: otherTransactions(node, channels),
        streams: node.streams
          .all()
          .filter(({ state }) => state !== 'open')
          .map((stream) => streamView(node, stream)),
        alarms: alarmsOf(node),
        totals: totalsOf(channels, feesSat),
      };
    },
  };
}

/** The wallet's transactions that wait for a block, without splices and those that a pending channel shows. */
function otherTransactions(node: ApiNode, channels: Pending['channels']): Pending['transactions'] {
  const shown = new Set([
    ...streamTransactions(node, []).keys(),
    ...[...node.channels.all()].flatMap(({ data: { funding } }) => (funding ? [displayTxid(funding.txid)] : [])),
    ...[...node.channels.all()].flatMap(({ data }) => ownSplicesOf(data).map(({ txid }) => txid)),
    ...channels.flatMap(({ closing, outputs }) => [
      closing?.txid,
      closing?.bump?.txid,
      ...outputs.map(({ transaction }) => transaction?.txid),
    ]),
  ]);
  return waitingOfWallet(node.wallet)
    .filter(({ txid }) => !shown.has(txid))
    .map(({ txid, netSat, feeSat }) => ({
      txid,
      kind: netSat < 0n ? 'withdrawal' : 'deposit',
      amountSat: netSat < 0n ? -netSat - (feeSat ?? 0n) : netSat,
      ...(feeSat !== undefined && { feeSat }),
    }));
}

/** The alarms that are raised now, each with advice. */
export function alarmsOf(node: ApiNode): AlarmView[] {
  return node.alarms.list().map((alarm) => {
    const { code, message, channelIndex, sinceMs, isMild } = alarm;
    const usual = node.remoteSigner === undefined ? adviceOn(alarm) : adviceWithSigner(alarm);
    const advice = usual.includes(depositAddress(node.remoteSigner !== undefined)) ? withDeposits(node, usual) : usual;
    const signerCode = signerCodeOf(alarm);
    const channel = channelIndex === undefined ? undefined : node.channels.get(channelIndex);
    return {
      code,
      ...(signerCode !== undefined && { signerCode }),
      message,
      ...(channel && { channelId: hexOf(channelIdOf(channel.data)) }),
      sinceMs,
      advice,
      ...(isMild === true && { mild: isMild }),
    };
  });
}

/** Everything of one channel that waits for the chain. */
export const pendingOf = (node: EndingParts, shown: ShownChannel, here: Here = hereOf(node)): PendingView =>
  pendingView(subjectOf(node, shown), here);

/** Like `pendingOf`, for a caller that goes through all closes at once and needs no fees. */
export const fundsOf = (node: EndingParts, shown: ShownChannel, here: Here): PendingFunds =>
  pendingFunds(subjectOf(node, shown), here);

/**
 * The node's state as all views of one answer use it. Costly values are computed once, and only if a view needs them.
 */
export function hereOf(node: EndingParts): Here {
  const colds = once(() => node.wallet.history.paidToCold());
  const rowsOf = once(() => outputsByTransaction(node));
  // One sweep may serve hundreds of channels, and the view of each asks about it.
  const gainOf = perTransaction((txid) => netSatOf(node, txid, colds()));
  const feeOf = perTransaction((txid) => {
    const netSat = gainOf(txid);
    return netSat === undefined ? undefined : sweepFees(rowsOf()(txid), new Map([[txid, netSat]])).get(txid);
  });
  const sharesOf = perTransaction((txid) => feeShares(rowsOf()(txid), txid));
  return {
    // A block may arrive between two slices of an answer.
    get height() {
      return node.height;
    },
    depths: node.options.channelPolicy,
    sweepOf: (outpoint) => node.sweeper.status(outpoint),
    isPostponed: (outpoint) => node.sweeper.isPostponed(outpoint),
    punisherOf: (row) => punisherOf(row, node.wallet.history),
    withOwnCpfp: (row) => withOwnCpfp(row, node.wallet.history),
    gainOf,
    feeOf,
    shareOf: (txid, feeSat, outpoints) => sharesOf(txid)(feeSat, outpoints),
    childOf: (txid, blockHeight) => node.wallet.cpfpTransaction(txid, blockHeight),
    paysCold: (txid) => colds().has(txid),
    isPeerUp: (nodeId) => node.peers.isUp(nodeId),
    isWalletScript: (script) => node.wallet.owns(script),
  };
}

function perTransaction<Value>(compute: (txid: DisplayTxid) => Value): (txid: DisplayTxid) => Value {
  const known = new Map<DisplayTxid, Value>();
  return (txid) => {
    if (!known.has(txid)) known.set(txid, compute(txid));
    return known.get(txid) as Value;
  };
}

/** The net amount that a transaction brought to the wallet and to cold storage. */
function netSatOf({ wallet }: EndingParts, txid: DisplayTxid, colds: ReadonlyMap<string, Sat>): Sat | undefined {
  const [entry] = wallet.listTransactions(1, { txidPrefix: txid });
  return entry === undefined || entry.conflicted ? colds.get(txid) : entry.netSat + (colds.get(txid) ?? 0n);
}

export function subjectOf(node: EndingParts, { snapshot, htlcs, live, error }: ShownChannel): PendingSubject {
  return {
    snapshot,
    htlcs,
    // Building a commitment takes several curve operations, and the views need it only until a close confirms.
    own:
      live && (live.data.fundingSpend === undefined || live.lifecycle === 'failed') ? ownCommitment(live) : undefined,
    isInDoubt: live !== undefined && node.unverifiedChannels.stateOf(live) !== 'trusted',
    sinceMs: () => lastMove(node, snapshot.data.channelIndex),
    alias: aliasOf(node, hexOf(snapshot.data.remoteNodeId)),
    error,
  };
}

/**
 * Our latest commitment transaction, unsigned: the one that a forced close broadcasts. Undefined if the peer has never
 * signed one.
 */
export function ownCommitment({ data, htlcs, keys }: LiveChannel): BuiltCommitment | undefined {
  if (data.localSignatures === undefined) return undefined;
  const own = localCommitment(negotiated(data), htlcs, (number) => keys.channel.perCommitmentPoint(number), 'latest');
  return buildCommitment(own.parameters, own.commitmentNumber, own.keys, own.spec);
}

/**
 * The cost of a forced close: the blocks for which our money must wait, and our fee for the commitment with its
 * anchors. Whoever broadcasts a zero-fee commitment pays for it and for its CPFP, at the node's estimate.
 */
export function forcedCost(
  node: Pick<ApiNode, 'feeEstimate'>,
  { data }: LiveChannel,
  own: BuiltCommitment,
): { delayBlocks: number; feeSat: Sat } {
  const { format, toSelfDelay: delayBlocks } = own.parameters;
  if (FORMATS[format].hasFeerate)
    return { delayBlocks, feeSat: data.isOpener ? openerCost(format, data.feeratePerKw, own.htlcs.length) : 0n };
  const weight = commitmentWeight(format, own.htlcs.length) + SHARED_ANCHOR_CHILD_WEIGHT;
  return { delayBlocks, feeSat: ownersAnchor(own) ? feeOfWeight(node.feeEstimate.feeratePerKw, weight) : 0n };
}

/** The HTLCs that expire soon, of a channel that is not on chain yet. */
export function deadlinesOf(channel: Pick<LiveChannel, 'data' | 'value' | 'htlcs'>, height: number): Deadline[] {
  const { data, value, htlcs } = channel;
  const lifecycle = lifecycleOf(value);
  if (!takesUpdates(lifecycle)) return [];
  const { shortChannelId } = data;
  return [...htlcs.rows()]
    .filter(({ details }) => details.cltvExpiry - height <= NEAR_BLOCKS)
    .sort((a, b) => a.details.cltvExpiry - b.details.cltvExpiry)
    .map((row) => ({
      channelId: hexOf(channelIdOf(data)),
      ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
      ...deadlineOf(row, height),
    }));
}

/** Sums up the HTLCs of an open channel, which may have a thousand. Returns nothing for one without any. */
function waitingHtlcsOf(
  { data, lifecycle, value, htlcs }: LiveChannel,
  height: number,
): NonNullable<Pending['waitingHtlcs']> {
  if (lifecycle !== 'normal' || htlcs.size === 0) return [];
  const all = [...htlcs.rows()].map(({ details }) => details);
  const cltvExpiry = Math.min(...all.map((each) => each.cltvExpiry));
  return [
    {
      channelId: hexOf(channelIdOf(data)),
      ...(data.shortChannelId !== undefined && { shortChannelId: formatScid(data.shortChannelId) }),
      numHtlcs: all.length,
      amountMsat: sumOf(all.map(({ amountMsat }) => amountMsat)),
      peerOnline: value.connection === 'online',
      cltvExpiry,
      blocksLeft: blocksUntil(cltvExpiry, height),
    },
  ];
}

function deadlineOf({ details }: HtlcRow, height: number): Omit<Deadline, 'channelId' | 'shortChannelId'> {
  const { id, direction, amountMsat, paymentHash, cltvExpiry } = details;
  const at = `at height ${cltvExpiry}`;
  const when = cltvExpiry <= height ? `expired ${at}` : `expires in ${blocks(cltvExpiry - height)}, ${at}`;
  return {
    htlcId: id,
    direction,
    amountMsat,
    paymentHash: hexOf(paymentHash),
    cltvExpiry,
    blocksLeft: blocksUntil(cltvExpiry, height),
    text: `${nameOf(details)} ${when}`,
  };
}

/** The time of the channel's last change of state, from its journal. */
function lastMove({ channelStore }: OwnChannels, channelIndex: number): number | undefined {
  const length = channelStore.journalHead(channelIndex)?.length ?? 0;
  const tail = channelStore.journal(channelIndex, Math.max(0, length - JOURNAL_SEARCH), JOURNAL_SEARCH, true);
  return tail.findLast(({ entry }) => 'lifecycle' in entry.transitions)?.entry.time;
}
