/** Works out which policy an HTLC broke (BOLT 4, "Receiving Failure Codes"). */
import { forwardingFeeMsat } from '../../../../machines/forwarding/rules.ts';
import type { RouteHop } from '../../../../machines/payment/route.ts';
import { hasInboundFee, NO_INBOUND_FEE } from '../../../../protocols/gossip/inbound-fee.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import { opposite, type ChannelDirection, type EdgePolicy } from '../graph/channel.ts';
import { readVerifiedUpdate } from '../graph/verified-update.ts';
import type { PolicyOverride } from '../route-request.ts';
import type { LearningContext } from './findings.ts';

/** The node `hop` refused to forward from `incoming` to `outgoing`. The attempt was planned with `overrides`. */
export interface Refusal {
  readonly hop: RouteHop;
  readonly incoming: ChannelDirection;
  readonly outgoing: ChannelDirection;
  readonly failure: FailureMessage;
  readonly overrides: readonly PolicyOverride[];
}

const OUTBOUND_TERMS = [
  'disabled',
  'cltvExpiryDelta',
  'htlcMinimumMsat',
  'htlcMaximumMsat',
  'feeBaseMsat',
  'feeProportionalMillionths',
] as const;

/**
 * Returns a policy with which the next attempt may pass, or else the channel that is to blame.
 *
 * lnd sends the update of the outgoing channel even if its inbound fee on the incoming channel was not paid. So the
 * incoming channel is to blame if the HTLC paid all that the update asks for.
 */
export function readRefusal(context: LearningContext, refusal: Refusal): PolicyOverride | 'incoming' | 'outgoing' {
  const { hop, failure, overrides } = refusal;
  if (!('channelUpdate' in failure)) return 'outgoing';
  const policiesOf = ({ shortChannelId, direction }: ChannelDirection) => {
    const edge = { shortChannelId, direction };
    const override = overrides.findLast(
      (other) => other.shortChannelId === shortChannelId && other.direction === direction,
    )?.policy;
    const used = override ?? context.graph.policy(shortChannelId, direction);
    const told = readVerifiedUpdate(failure.channelUpdate, context.chainHash, hop.nodeId, edge);
    /** Returns the update in the failure, if it is newer than the policy that the attempt used and differs from it. */
    const news = (isSame: (a: EdgePolicy, b: EdgePolicy) => boolean): PolicyOverride | undefined =>
      told !== undefined && (used === undefined || (told.timestamp > used.timestamp && !isSame(told, used)))
        ? { policy: told, ...edge }
        : undefined;
    return { edge, override, used, told, news };
  };
  const out = policiesOf(refusal.outgoing);
  const newOutbound = out.news((a, b) => OUTBOUND_TERMS.every((term) => a[term] === b[term]));
  if (newOutbound !== undefined || failure.type !== 'fee_insufficient') return newOutbound ?? 'outgoing';

  // The node announces its inbound fee with its own direction of the incoming channel.
  const back = policiesOf(opposite(refusal.incoming));
  if (back.told !== undefined) return back.news(hasSameInboundFee) ?? 'incoming';
  if (out.told === undefined) return 'outgoing';
  if (hop.feeMsat >= forwardingFeeMsat(hop.amountToForwardMsat, out.told)) return 'incoming';
  const isOutdated = out.told.timestamp < (out.used?.timestamp ?? 0);
  if (isOutdated || (back.override !== undefined && !hasInboundFee(back.override.inboundFee))) return 'outgoing';
  // The attempt took a discount that the node no longer gives, so the next one pays the full fee. The graph has no
  // policy for an unannounced channel, but only the inbound fee of this override is ever used then.
  const { inboundFee: _, ...policy } = back.used ?? out.told;
  return { policy, ...back.edge };
}

function hasSameInboundFee(
  { inboundFee: a = NO_INBOUND_FEE }: EdgePolicy,
  { inboundFee: b = NO_INBOUND_FEE }: EdgePolicy,
): boolean {
  return a.baseMsat === b.baseMsat && a.proportionalMillionths === b.proportionalMillionths;
}
