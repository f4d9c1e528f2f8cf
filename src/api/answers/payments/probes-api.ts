import { stageOf } from '../../../../machines/htlc/htlc-states.ts';
import type { PaymentFailure } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { ProbeAttemptRecord, ProbeRecord } from '../../../lightning/payments/records.ts';
import type { ProbeRequest } from '../../../lightning/payments/sending/probe.ts';
import type { NodeApi, Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { nodeName } from '../channels/shown-channel.ts';
import type { NodeNames } from '../reads.ts';
import { findHash } from '../refs/find-hash.ts';
import { findNode } from '../refs/find-node.ts';
import { attemptFailureText } from './failure-text.ts';
import { learntView, type NodeName } from './learnt-view.ts';
import { defined, failedHopOf, failureView, paymentFacts, routeView } from './payment-views.ts';
import { withSteering } from './steering.ts';

type Methods = Pick<NodeApi, 'probe' | 'probes'>;
type ProbeView = Output<'probe'>;
type Held = NonNullable<ProbeView['held']>;

/** Every invoice is longer than a node id, and no alias is. */
const LONGEST_NODE_REF = 66;

/** The API's methods for probes. */
export function probesApi(node: ApiNode): Methods {
  const { payments } = node;
  const nameOf: NodeName = (nodeId) => nodeName(node, nodeId);
  const view = (probe: ProbeRecord): ProbeView => probeView(probe, node, (attempt) => heldOf(node, attempt, nameOf));
  return {
    probe: async ({ target, ...input }, caller) => {
      const payee = target.length > LONGEST_NODE_REF ? target : findNode(node, target);
      const request = { ...(defined(withSteering(node, input)) as Omit<ProbeRequest, 'target'>), target: payee };
      return view(await payments.probe(request, caller?.id));
    },
    probes: async ({ paymentHash, ...query }) => {
      if (paymentHash !== undefined)
        return { total: 1, probes: [view(payments.getProbe(findHash(payments, 'probe', paymentHash)))] };
      const { total, probes } = payments.listProbes(defined(query));
      return { total, probes: probes.map(view) };
    },
  };
}

function probeView(
  probe: ProbeRecord,
  node: NodeNames,
  held: (attempt: ProbeAttemptRecord) => Held | undefined,
): ProbeView {
  const { status, attempts } = probe;
  const nameOf: NodeName = (nodeId) => nodeName(node, nodeId);
  const arrived = attempts.find((attempt) => attempt.status === 'arrived')?.route;
  const last = attempts.at(-1);
  const stuck = last?.status === 'inFlight' ? held(last) : undefined;
  return {
    ...paymentFacts(probe, node),
    status,
    ...(arrived && {
      feeMsat: arrived.totalFeeMsat,
      cltvExpiryDelta: arrived.totalCltvDelta,
      route: routeView(arrived),
    }),
    ...(stuck && { held: stuck }),
    attempts: attempts.map((attempt) => {
      const failedHop = failedHopOf(attempt.route, attempt.failure);
      return {
        status: attempt.status,
        route: routeView(attempt.route),
        ...(attempt.failure && {
          failure: failureView(attempt.failure, attemptFailureText(attempt.route, attempt.failure, nameOf)),
        }),
        ...(failedHop !== undefined && { failedHop }),
        text: attemptText(attempt, nameOf),
        learnt: attempt.learnt.map((lesson) => learntView(lesson, nameOf)),
      };
    }),
  };
}

/**
 * Says who holds an HTLC that has not come back: our own channel, or a node beyond it. No message of BOLT 2 tells which
 * one.
 */
function heldOf(
  { channels, height }: ApiNode,
  { route, htlc }: ProbeAttemptRecord,
  nameOf: NodeName,
): Held | undefined {
  const [first] = route.hops;
  const row = htlc && channels.get(htlc.channelIndex)?.htlcs.get('offered', htlc.id);
  if (row === undefined || first === undefined) return undefined;
  const { nodeId } = first;
  const {
    state,
    details: { amountMsat, cltvExpiry },
  } = row;
  const shortChannelId = formatScid(first.shortChannelId);
  const isWithPeer = stageOf(state, 'local') !== 'before';
  const blocksLeft = Math.max(0, cltvExpiry - height);
  const where = isWithPeer
    ? `the HTLC left through our channel ${shortChannelId}, and ${nameOf(nodeId)} or a later node on the route holds ` +
      'it. This node cannot tell which'
    : `the HTLC waits in our own channel ${shortChannelId}: ${nameOf(nodeId)} has not accepted it yet`;
  const until =
    `The HTLC fails back by height ${cltvExpiry} (in ${blocksLeft} blocks), or the node recovers it on chain; until ` +
    `then ${formatMsat(amountMsat)} are locked`;
  return { shortChannelId, nodeId, amountMsat, cltvExpiry, blocksLeft, isWithPeer, text: `${where}. ${until}` };
}

/** The texts for failures of the channel that a node should have forwarded over: BOLT 4, "Failure Messages". */
const OF_CHANNEL: Readonly<Record<string, string>> = {
  temporary_channel_failure: 'cannot carry it now',
  permanent_channel_failure: 'cannot be used any more',
  required_channel_feature_missing: 'requires a feature that the probe lacks',
  unknown_next_peer: 'is unknown to that node, or the next peer is offline',
  amount_below_minimum: 'has a higher HTLC minimum',
  fee_insufficient: 'asks for a higher fee',
  incorrect_cltv_expiry: 'requires a larger CLTV delta',
  expiry_too_soon: 'requires a later CLTV expiry',
  channel_disabled: 'is disabled, or the next peer is offline',
};

/** The texts for failures of the node itself or of the HTLC. */
const OF_NODE: Readonly<Record<string, string>> = {
  temporary_node_failure: 'it has a temporary failure',
  permanent_node_failure: 'it has a permanent failure',
  required_node_feature_missing: 'it requires a feature that the probe lacks',
  expiry_too_far: 'it rejected the CLTV expiry as too far in the future',
  invalid_onion_version: 'it could not decode the onion',
  invalid_onion_hmac: 'it could not decode the onion',
  invalid_onion_key: 'it could not decode the onion',
};

/** Says how far one attempt of a probe came. */
function attemptText({ status, route, htlc, failure }: ProbeAttemptRecord, nameOf: NodeName): string {
  const { length } = route.hops;
  const payee = nameOf(route.hops.at(-1)?.nodeId ?? '');
  switch (status) {
    case 'inFlight':
      return htlc === undefined ? 'is waiting to be added to our own channel' : 'is still in flight';
    case 'arrived':
      return `reached ${payee}, the payee, over ${length} ${length === 1 ? 'hop' : 'hops'}`;
    case 'notSent':
      return `did not leave this node, so the route was not tested: ${failure?.message ?? 'no reason is known'}`;
    case 'stopped':
      return stoppedText(route, failure, nameOf);
  }
}

function stoppedText(route: Route, failure: PaymentFailure | undefined, nameOf: NodeName): string {
  const { hops } = route;
  const hop = failedHopOf(route, failure);
  if (failure === undefined || hop === undefined)
    return `stopped at an unknown hop: ${failure?.message ?? 'no reason is known'}`;
  const { code, shortChannelId } = failure;
  const next = hops[hop + 1];
  const isPayee = next === undefined;
  const place = `stopped at ${nameOf(failure.nodeId ?? '')}, ${isPayee ? 'the payee' : `hop ${hop + 1} of ${hops.length}`}`;
  const ofChannel = OF_CHANNEL[code];
  if (ofChannel !== undefined && next !== undefined && shortChannelId !== undefined) {
    return `${place}: its channel ${formatScid(shortChannelId)} to ${nameOf(next.nodeId)} ${ofChannel} (${code})`;
  }
  return `${place}: ${OF_NODE[code] ?? 'it returned a failure'} (${code})`;
}
