/** The stream of the HTLCs that this node sends, receives and forwards. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { Failure_FailureCode } from 'lightning/generated/lightning_pb.js';
import { FailureDetail, HtlcEvent_EventType, Router, type HtlcEventSchema } from 'lightning/generated/router_pb.js';
import { isResolvingOnChain } from '../../../../machines/channel/lifecycle.ts';
import { channelReader } from '../../../api/answers/payments/forwards-api.ts';
import type { HtlcStep } from '../../../lightning/payments/switch/htlc-watch.ts';
import type { Node } from '../../../node/node.ts';
import { listedIdOf } from '../graph-view.ts';
import { stream, type Served } from '../method.ts';
import { queued } from '../serving/event-feeds.ts';
import { nanosecondsOf } from '../values.ts';

type HtlcEvent = MessageInitShape<typeof HtlcEventSchema>;

/** BOLT 4, "Failure Messages": only the final node sends these. */
const BY_PAYEE = /^(incorrect_or_unknown_payment_details|mpp_timeout|final_)/;

function typeOf(step: HtlcStep): HtlcEvent_EventType {
  if (step.outgoing !== undefined) return step.incoming ? HtlcEvent_EventType.FORWARD : HtlcEvent_EventType.SEND;
  const isOurs = step.type === 'fulfilled' || (step.type === 'rejected' && BY_PAYEE.test(step.failure));
  return isOurs ? HtlcEvent_EventType.RECEIVE : HtlcEvent_EventType.UNKNOWN;
}

function detailsOf(node: Node, step: HtlcStep): NonNullable<HtlcEvent['event']> {
  const channel = node.channels.get(step.incoming?.channelIndex ?? -1);
  const incoming = channel?.htlcs.get('received', step.incoming?.id ?? 0n)?.details ?? step.incoming;
  const info = {
    incomingAmtMsat: incoming?.amountMsat ?? 0n,
    incomingTimelock: incoming?.cltvExpiry ?? 0,
    outgoingAmtMsat: step.outgoing?.amountMsat ?? 0n,
    outgoingTimelock: step.outgoing?.cltvExpiry ?? 0,
  };
  switch (step.type) {
    case 'offered':
      return { case: 'forwardEvent', value: { info } };
    case 'fulfilled':
      return { case: 'settleEvent', value: { preimage: step.paymentPreimage } };
    case 'failed':
      return { case: 'forwardFailEvent', value: {} };
    case 'ended': {
      const offchain = channel !== undefined && !isResolvingOnChain(channel.lifecycle);
      return { case: 'finalHtlcEvent', value: { settled: step.isPaid, offchain } };
    }
    case 'rejected': {
      const name = step.failure.toUpperCase() as keyof typeof Failure_FailureCode;
      const wireFailure = Failure_FailureCode[name] ?? Failure_FailureCode.UNKNOWN_FAILURE;
      const failureDetail = step.lacksBalance ? FailureDetail.INSUFFICIENT_BALANCE : FailureDetail.NO_DETAIL;
      return { case: 'linkFailEvent', value: { info, wireFailure, failureDetail, failureString: step.failure } };
    }
  }
}

function eventOf(node: Node, step: HtlcStep): HtlcEvent {
  const dataAt = channelReader(node);
  return {
    incomingChannelId: listedIdOf(dataAt(step.incoming?.channelIndex)),
    incomingHtlcId: step.incoming?.id ?? 0n,
    outgoingChannelId: listedIdOf(dataAt(step.outgoing?.channelIndex)) || (step.outgoing?.shortChannelId ?? 0n),
    outgoingHtlcId: step.outgoing?.id ?? 0n,
    timestampNs: nanosecondsOf(node.options.clock.now()),
    eventType: typeOf(step),
    event: detailsOf(node, step),
  };
}

export const htlcEventCalls: readonly Served[] = [
  stream(Router.method.subscribeHtlcEvents, 'GET /v2/router/htlcevents', 'offchain:read', {
    async *run(_, { node, hangup }) {
      const events = queued<HtlcEvent>(hangup, (keep) => node.payments.watchHtlcs((step) => keep(eventOf(node, step))));
      yield { event: { case: 'subscribedEvent' as const, value: {} } };
      yield* events;
    },
  }),
];
