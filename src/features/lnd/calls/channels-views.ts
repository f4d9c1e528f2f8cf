/** Shows a channel that is opening or open, in lnd's terms. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  CommitmentType,
  Initiator,
  type ChannelConstraintsSchema,
  type ChannelPointSchema,
  type ChannelSchema,
  type PendingChannelsResponse_PendingChannelSchema,
} from 'lightning/generated/lightning_pb.js';
import { commitmentSpec } from '../../../../machines/channel/commitments/balances.ts';
import type { ChannelData, SideParameters } from '../../../../machines/channel/data.ts';
import { isClosingCooperatively } from '../../../../machines/channel/lifecycle.ts';
import { formatOf } from '../../../../machines/channel/opening/channel-type.ts';
import { onFirstFunding } from '../../../../machines/channel/splice/funding-views.ts';
import { ANCHOR_SAT, MAX_SHARED_ANCHOR_SAT, openerCost } from '../../../../machines/commitment/fees.ts';
import type { CommitmentHtlc } from '../../../../machines/commitment/spec.ts';
import { stageOf } from '../../../../machines/htlc/htlc-states.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { maxOf, minOf, sumOf, toMsat, toSatFloor, type Msat, type Sat } from '../../../../protocols/units.ts';
import { bitcoinNetwork, segwitAddress } from '../../../bitcoin/wallet/address.ts';
import type { ChannelTotals } from '../../../lightning/channels/channel-rows.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import type { Node } from '../../../node/node.ts';
import { secondsOf } from '../values.ts';

/** The weights of a signed commitment without outputs, and of each kind of output (BOLT 3, "Expected Weights"). */
const WEIGHT = { base: 428, p2wsh: 172, p2wpkh: 124, sharedAnchor: 52 } as const;

/** Like lnd, this lists a channel as open until its closing transaction is signed. */
export const isListedOpen = ({ lifecycle, data }: LiveChannel): boolean =>
  lifecycle === 'normal' || (isClosingCooperatively(lifecycle) && data.localReady);

export const isActive = ({ lifecycle, value, isFunded }: LiveChannel): boolean =>
  lifecycle === 'normal' && value.connection === 'online' && isFunded;

export const pointTextOf = ({ funding }: ChannelData): string =>
  funding === undefined ? '' : `${displayTxid(funding.txid)}:${funding.outputIndex}`;

export const channelPointOf = ({ funding }: ChannelData): MessageInitShape<typeof ChannelPointSchema> => ({
  fundingTxid: { case: 'fundingTxidBytes', value: funding?.txid ?? new Uint8Array() },
  outputIndex: funding?.outputIndex ?? 0,
});

export function idsOf(data: ChannelData): { chanId: bigint; aliasScids: bigint[]; zeroConfConfirmedScid: bigint } {
  const { shortChannelId, localAlias, isZeroConf } = data;
  return {
    chanId: shortChannelId ?? (isZeroConf && localAlias) ?? 0n,
    // Runnel gives every channel an alias, but payments use it only for these.
    aliasScids: localAlias !== undefined && (isZeroConf || !data.announce) ? [localAlias] : [],
    zeroConfConfirmedScid: (isZeroConf && shortChannelId) ?? 0n,
  };
}

interface Figures {
  /** The opener's balance is less the fee of the commitment and its anchors. */
  readonly localMsat: Msat;
  readonly remoteMsat: Msat;
  readonly htlcs: readonly CommitmentHtlc[];
  /** The part of the capacity that no output has, which includes dust. */
  readonly commitFee: Sat;
  readonly commitWeight: bigint;
  readonly feePerKw: bigint;
}

/** Describes our latest commitment without building it, which would derive keys for each channel of a list. */
export function figuresOf({ data, htlcs: table }: LiveChannel): Figures {
  const format = formatOf(data);
  const { toLocalMsat, toRemoteMsat, htlcs, feeratePerKw } = commitmentSpec(data, table, 'local', 'latest');
  const hasOutput = (amountSat: Sat): boolean => amountSat >= data.local.dustLimitSatoshis;
  const htlcsSat = htlcs.map(({ amountMsat }) => toSatFloor(amountMsat)).filter(hasOutput);
  const costMsat = toMsat(openerCost(format, feeratePerKw, htlcsSat.length));
  const localMsat = maxOf(0n, toLocalMsat - (data.isOpener ? costMsat : 0n));
  const remoteMsat = maxOf(0n, toRemoteMsat - (data.isOpener ? 0n : costMsat));
  const balancesSat = [localMsat, remoteMsat].map(toSatFloor).filter(hasOutput);
  const outputsSat = [...balancesSat, ...htlcsSat];
  const restSat = data.fundingSatoshis - sumOf(outputsSat);
  // BOLT 3, "Commitment Transaction Outputs": a side has an anchor if it has a balance output, or if any HTLC has one.
  const numAnchors = htlcsSat.length > 0 ? 2 : balancesSat.length;
  const toRemoteSaving = hasOutput(toSatFloor(remoteMsat)) ? WEIGHT.p2wsh - WEIGHT.p2wpkh : 0;
  const [anchorsSat, moreWeight] =
    format === 'zero_fee'
      ? [minOf(restSat, MAX_SHARED_ANCHOR_SAT), WEIGHT.sharedAnchor - toRemoteSaving]
      : [BigInt(numAnchors) * ANCHOR_SAT, numAnchors * WEIGHT.p2wsh];
  const commitWeight = BigInt(WEIGHT.base + outputsSat.length * WEIGHT.p2wsh + moreWeight);
  // A backup holds no commitment.
  const commitFee = data.isRecovered ? 0n : restSat - anchorsSat;
  return { localMsat, remoteMsat, htlcs, commitFee, commitWeight, feePerKw: BigInt(feeratePerKw) };
}

/** lnd has no name for zero-fee commitments. */
const commitmentTypeOf = (data: ChannelData): CommitmentType =>
  formatOf(data) === 'anchors' && !data.isRecovered ? CommitmentType.ANCHORS : CommitmentType.UNKNOWN_COMMITMENT_TYPE;

export const openerOf = ({ isOpener }: ChannelData): Initiator => (isOpener ? Initiator.LOCAL : Initiator.REMOTE);

/** lnd lists the limits that a side must obey, whereas BOLT 2 lists those that it sets for the other side. */
const constraintsOf = (
  side: SideParameters,
  other: SideParameters,
): MessageInitShape<typeof ChannelConstraintsSchema> => ({
  csvDelay: other.toSelfDelay,
  chanReserveSat: other.channelReserveSatoshis,
  dustLimitSat: side.dustLimitSatoshis,
  maxPendingAmtMsat: other.maxHtlcValueInFlightMsat,
  minHtlcMsat: other.htlcMinimumMsat,
  maxAcceptedHtlcs: other.maxAcceptedHtlcs,
});

function pushedSat(data: ChannelData, firstLocalMsat: Msat | undefined): Sat {
  if (firstLocalMsat === undefined || data.dualFunding !== undefined) return 0n;
  return toSatFloor(data.isOpener ? toMsat(onFirstFunding(data).fundingSatoshis) - firstLocalMsat : firstLocalMsat);
}

export function openChannelOf(
  { options }: Node,
  channel: LiveChannel,
  totals: ChannelTotals | undefined,
  peerAlias = '',
): MessageInitShape<typeof ChannelSchema> {
  const { data } = channel;
  const { local, remote = local } = data;
  const { localMsat, remoteMsat, htlcs: _, ...commitment } = figuresOf(channel);
  const pendingHtlcs = [...channel.htlcs.rows()]
    .filter(({ state }) => stageOf(state, 'local') === 'in')
    .map(({ details, state }) => ({
      incoming: details.direction === 'received',
      amount: toSatFloor(details.amountMsat),
      hashLock: details.paymentHash,
      expirationHeight: details.cltvExpiry,
      htlcIndex: details.id,
      lockedIn: stageOf(state, 'remote') === 'in',
    }));
  const closeTo = local.upfrontShutdownScript;
  return {
    active: isActive(channel),
    remotePubkey: channel.nodeId,
    channelPoint: pointTextOf(data),
    capacity: data.fundingSatoshis,
    localBalance: toSatFloor(localMsat),
    remoteBalance: toSatFloor(remoteMsat),
    unsettledBalance: sumOf(pendingHtlcs.map(({ amount }) => amount)),
    numUpdates: BigInt(data.localCommitmentNumber),
    pendingHtlcs,
    csvDelay: remote.toSelfDelay,
    private: !data.announce,
    initiator: data.isOpener,
    chanStatusFlags: 'ChanStatusDefault',
    localChanReserveSat: remote.channelReserveSatoshis,
    remoteChanReserveSat: local.channelReserveSatoshis,
    commitmentType: commitmentTypeOf(data),
    closeAddress: closeTo.length === 0 ? '' : segwitAddress(closeTo, bitcoinNetwork(options.chainName)),
    pushAmountSat: pushedSat(data, totals?.firstLocalMsat),
    totalSatoshisSent: toSatFloor(totals?.sentMsat ?? 0n),
    totalSatoshisReceived: toSatFloor(totals?.receivedMsat ?? 0n),
    lifetime: secondsOf(channel.uptime.observedMs(options.clock.now())),
    uptime: secondsOf(channel.uptime.onlineMs(options.clock.now())),
    localConstraints: constraintsOf(local, remote),
    remoteConstraints: constraintsOf(remote, local),
    zeroConf: data.isZeroConf === true,
    peerAlias,
    peerScidAlias: data.remoteAlias ?? 0n,
    ...idsOf(data),
    ...commitment,
  };
}

export function pendingChannelOf(
  channel: LiveChannel,
  chanStatusFlags = '',
): MessageInitShape<typeof PendingChannelsResponse_PendingChannelSchema> {
  const { data } = channel;
  const { localMsat, remoteMsat } = figuresOf(channel);
  return {
    remoteNodePub: channel.nodeId,
    channelPoint: pointTextOf(data),
    capacity: data.fundingSatoshis,
    localBalance: toSatFloor(localMsat),
    remoteBalance: toSatFloor(remoteMsat),
    localChanReserveSat: data.remote?.channelReserveSatoshis ?? 0n,
    remoteChanReserveSat: data.local.channelReserveSatoshis,
    initiator: openerOf(data),
    commitmentType: commitmentTypeOf(data),
    chanStatusFlags,
    private: !data.announce,
  };
}
