/** The calls that set the terms of forwarding, and show what it has earned. */
import { Lightning, UpdateFailure, type PolicyUpdateRequest } from 'lightning/generated/lightning_pb.js';
import { ChanStatusAction, Router } from 'lightning/generated/router_pb.js';
import { uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import { isPendingOpen } from '../../../../machines/channel/lifecycle.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { toSatFloor } from '../../../../protocols/units.ts';
import { aliasOf } from '../../../api/answers/channels/shown-channel.ts';
import { channelReader } from '../../../api/answers/payments/forwards-api.ts';
import { mapped } from '../../../api/long-lists.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { htlcLimits } from '../../../lightning/policies/htlc-limits.ts';
import type { Node } from '../../../node/node.ts';
import { isInGraph, listedIdOf } from '../graph-view.ts';
import { whileAwaited } from '../long-work.ts';
import { unary, type Served } from '../method.ts';
import { Code, failure, StatusError, unsupported } from '../status.ts';
import { nanosecondsOf, secondsOf } from '../values.ts';
import { outpointOf } from './channels-changes.ts';
import { channelAt, pointTextOf } from './channels-views.ts';
import { htlcEventCalls } from './forwarding-events.ts';
import { outPointOf } from './wallet-terms.ts';

const { PENDING, NOT_FOUND, INVALID_PARAMETER } = UpdateFailure;
const DAY_MS = 86_400_000;
/** A response with this many forwards has about 20 MB. */
const MAX_FORWARDS = 200_000;

const refOf = ({ data }: LiveChannel): string => hexOf(channelIdOf(data));

function checkPolicy({
  feeRate,
  feeRatePpm,
  timeLockDelta: delta,
  inboundFee,
}: Omit<PolicyUpdateRequest, '$typeName'>): void {
  if (feeRate !== 0 && feeRatePpm !== 0)
    throw new StatusError(Code.invalidArgument, 'cannot set both FeeRate and FeeRatePpm at the same time');
  if (feeRate !== 0 && !(feeRate >= 1e-6)) throw failure(`fee rate of ${feeRate} is too small, min fee rate is 1e-06`);
  if (delta < 24) throw failure(`time lock delta of ${delta} is too small, minimum supported is 24`);
  if (delta < 34) throw unsupported('time_lock_delta', 'give at least 34 blocks');
  if (delta > 2_016) throw failure(`time lock delta of ${delta} exceeds max-cltv-expiry of 2016`);
  const { baseFeeMsat = 0, feeRatePpm: ppm = 0 } = inboundFee ?? {};
  if (baseFeeMsat > 0) throw failure(`positive values for inbound base fee msat are not supported: ${baseFeeMsat}`);
  if (ppm > 0) throw failure(`positive values for inbound fee rate ppm are not supported: ${ppm}`);
}

/** Says in lnd's words why a channel cannot have these HTLC limits. */
function limitProblemOf(
  node: Node,
  { data, index }: LiveChannel,
  minMsat?: bigint,
  maxMsat?: bigint,
): string | undefined {
  const [allowed, now] = [htlcLimits(data), htlcLimits(data, node.policies.of(index))];
  const [min, max] = [minMsat ?? now.htlcMinimumMsat, maxMsat ?? now.htlcMaximumMsat];
  if (min < allowed.htlcMinimumMsat)
    return `min htlc amount of ${min} mSAT is below min htlc parameter of ${allowed.htlcMinimumMsat} mSAT`;
  if (max > allowed.htlcMaximumMsat)
    return `max htlc size of ${max} mSAT is above max pending amount of ${allowed.htlcMaximumMsat} mSAT`;
  return min > max ? `min_htlc ${min} mSAT greater than max_htlc ${max} mSAT` : undefined;
}

export const forwardingCalls: readonly Served[] = [
  unary(Lightning.method.updateChannelPolicy, 'POST /v1/chanpolicy', 'offchain:write', {
    // An open channel always has a policy, so `createMissingEdge` has nothing to do.
    // oxfmt-ignore
    fields: [
      'scope', 'baseFeeMsat', 'feeRate', 'feeRatePpm', 'timeLockDelta', 'maxHtlcMsat', 'minHtlcMsat',
      'minHtlcMsatSpecified', 'inboundFee', 'createMissingEdge',
    ],
    async run(request, { node, ask }) {
      const { scope, inboundFee } = request;
      if (scope.case === undefined) throw failure('unknown scope: <nil>');
      checkPolicy(request);
      let channels = [...node.channels.all()].filter(isInGraph);
      if (scope.case === 'chanPoint') {
        const point = outpointOf(scope.value);
        const channel = channelAt(node, point);
        if (channel !== undefined && isInGraph(channel)) channels = [channel];
        else {
          const isPending = channel !== undefined && isPendingOpen(channel.lifecycle);
          const [reason, updateError] = isPending ? [PENDING, 'not yet confirmed'] : [NOT_FOUND, 'not found'];
          return { failedUpdates: [{ outpoint: outPointOf(point), reason, updateError }] };
        }
      }
      const minMsat = request.minHtlcMsatSpecified ? request.minHtlcMsat : undefined;
      const maxMsat = request.maxHtlcMsat || undefined;
      const policy = {
        feeBaseMsat: `${request.baseFeeMsat}`,
        feeProportionalMillionths: request.feeRatePpm || Math.round(request.feeRate * 1e6),
        cltvExpiryDelta: request.timeLockDelta,
        htlcMinimumMsat: minMsat?.toString(),
        htlcMaximumMsat: maxMsat?.toString(),
        inboundFeeBaseMsat: inboundFee?.baseFeeMsat.toString(),
        inboundFeeProportionalMillionths: inboundFee?.feeRatePpm,
      };
      const problems = channels.map((channel) => limitProblemOf(node, channel, minMsat, maxMsat));
      const fitting = channels.filter((_, index) => problems[index] === undefined);
      // Runnel's own method changes all channels or none, while lnd changes those that it can.
      if (fitting.length === [...node.channels.all()].length) await ask('setpolicy', policy);
      else for (const channel of fitting) await ask('setpolicy', { channel: refOf(channel), ...policy });
      const failedUpdates = channels.flatMap(({ data }, index) => {
        const updateError = problems[index];
        return updateError ? { outpoint: outPointOf(pointTextOf(data)), reason: INVALID_PARAMETER, updateError } : [];
      });
      return { failedUpdates };
    },
  }),
  unary(Router.method.updateChanStatus, 'POST /v2/router/updatechanstatus', 'offchain:write', {
    fields: ['chanPoint', 'action'],
    async run({ chanPoint, action }, { node, ask }) {
      const channel = chanPoint && channelAt(node, outpointOf(chanPoint));
      if (ChanStatusAction[action] === undefined) throw failure(`unrecognized ChannelStatusAction ${action}`);
      if (channel === undefined || !isInGraph(channel)) throw failure('edge not found');
      await ask('setpolicy', {
        channel: refOf(channel),
        forwarding: action === ChanStatusAction.DISABLE ? 'off' : 'on',
      });
      return {};
    },
  }),
  unary(Lightning.method.feeReport, 'GET /v1/fees', 'offchain:read', {
    async run(_, { node }) {
      const channelFees = [...node.channels.all()].filter(isInGraph).map(({ data, index }) => {
        const { feeBaseMsat, feeProportionalMillionths, inboundFee } = node.policies.of(index);
        return {
          chanId: listedIdOf(data),
          channelPoint: pointTextOf(data),
          baseFeeMsat: BigInt(feeBaseMsat),
          feePerMil: BigInt(feeProportionalMillionths),
          feeRate: feeProportionalMillionths / 1e6,
          inboundBaseFeeMsat: inboundFee?.baseMsat ?? 0,
          inboundFeePerMil: inboundFee?.proportionalMillionths ?? 0,
        };
      });
      const earnedIn = (days: number): bigint =>
        toSatFloor(node.payments.earnedSince(node.options.clock.now() - days * DAY_MS));
      return { channelFees, dayFeeSum: earnedIn(1), weekFeeSum: earnedIn(7), monthFeeSum: earnedIn(30) };
    },
  }),
  unary(Lightning.method.forwardingHistory, 'POST /v1/switch', 'offchain:read', {
    // oxfmt-ignore
    fields: [
      'startTime', 'endTime', 'indexOffset', 'numMaxEvents', 'peerAliasLookup', 'incomingChanIds', 'outgoingChanIds',
    ],
    async run(query, call) {
      const { node } = call;
      const known = query.incomingChanIds.length + query.outgoingChanIds.length > 0 ? node.channels.known() : [];
      const [incoming, outgoing] = [new Set(query.incomingChanIds), new Set(query.outgoingChanIds)].map((ids) =>
        ids.size === 0
          ? undefined
          : known.filter((data) => uniqueIdsOf(data).some((id) => ids.has(id))).map((data) => data.channelIndex),
      );
      const msOf = (seconds: bigint): number => Math.min(Number(seconds) * 1_000, Number.MAX_SAFE_INTEGER);
      const period = { sinceMs: msOf(query.startTime), untilMs: msOf(query.endTime) || Number.MAX_SAFE_INTEGER };
      const page = { offset: query.indexOffset, limit: Math.min(query.numMaxEvents || 100, MAX_FORWARDS + 1) };
      const forwards = await whileAwaited(
        call,
        node.payments.settledForwards({ incoming, outgoing, ...period, ...page }),
      );
      // Some clients add their own limit to the offset, so a shorter page would make them miss forwards.
      if (forwards.length > MAX_FORWARDS) throw unsupported('num_max_events', `ask for at most ${MAX_FORWARDS}`);
      const dataAt = channelReader(node);
      const aliasAt = (index: number | undefined): string => {
        const peer = query.peerAliasLookup ? dataAt(index)?.remoteNodeId : undefined;
        return (peer && aliasOf(node, hexOf(peer))) ?? '';
      };
      const events = mapped(forwards, (forward) => ({
        timestamp: secondsOf(forward.finishedAtMs),
        timestampNs: nanosecondsOf(forward.finishedAtMs),
        chanIdIn: listedIdOf(dataAt(forward.incomingChannelIndex)),
        chanIdOut: listedIdOf(dataAt(forward.outgoingChannelIndex)),
        amtIn: toSatFloor(forward.incomingMsat),
        amtInMsat: forward.incomingMsat,
        amtOut: toSatFloor(forward.outgoingMsat),
        amtOutMsat: forward.outgoingMsat,
        fee: toSatFloor(forward.feeMsat),
        feeMsat: forward.feeMsat,
        peerAliasIn: aliasAt(forward.incomingChannelIndex),
        peerAliasOut: aliasAt(forward.outgoingChannelIndex),
        incomingHtlcId: forward.incomingHtlcId,
        outgoingHtlcId: forward.outgoingHtlcId,
      }));
      return {
        forwardingEvents: await whileAwaited(call, events),
        lastOffsetIndex: query.indexOffset + forwards.length,
      };
    },
  }),
  ...htlcEventCalls,
];
