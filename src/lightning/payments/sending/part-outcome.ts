import type { ReturnCode } from '../../../../machines/channel/effects.ts';
import type { HtlcRemoval } from '../../../../machines/htlc/htlc.machine.ts';
import type { PaymentFailure } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { readHoldTimes } from '../../../../protocols/onion/attribution.ts';
import { readErrorPacket } from '../../../../protocols/onion/error-packet.ts';
import {
  encodeFailure,
  failureCode,
  failureFlags,
  failureFromMalformed,
  PERM,
  type FailureMessage,
} from '../../../../protocols/onion/failures.ts';
import { toMsat, toSatCeil, type NodeId } from '../../../../protocols/units.ts';
import { formatSat } from '../../../common/amounts.ts';
import { isInBlindedPath } from '../../routing/blinded/path-failure.ts';
import type { AttemptOutcome } from '../../routing/liquidity/interpret-outcome.ts';
import { heightAhead, heightOf } from '../../routing/liquidity/payee-height.ts';
import type { PolicyOverride } from '../../routing/route-request.ts';

/** The result of a failed part: `outcome` is for the router, and `failure` is for the user. */
export interface PartReport {
  readonly outcome: AttemptOutcome;
  readonly failure: PaymentFailure;
}

/** BOLT 4, "Origin node": decodes the failure that came back for a part. */
export function readPartFailure(
  route: Route,
  sharedSecrets: readonly Uint8Array[],
  removal: Exclude<HtlcRemoval, { kind: 'fulfilled' }>,
  policyOverrides: readonly PolicyOverride[],
): PartReport {
  if (removal.kind === 'malformed')
    return fromOurPeer(route, failureFromMalformed(removal.failureCode, removal.sha256OfOnion));
  const read = readErrorPacket(sharedSecrets, removal.reason);
  const heldMs = removal.attribution && readHoldTimes(sharedSecrets, removal.attribution, removal);
  if (!read.readable) return { outcome: { type: 'unreadable', route, heldMs }, failure: garbled(route, heldMs) };
  const { hopIndex, failure } = read;
  return {
    outcome: { type: 'failed', route, hopIndex, failure, policyOverrides, heldMs },
    failure: isInBlindedPath(route, hopIndex, failure)
      ? inBlindedPath(route, failure)
      : describe(route, hopIndex, failure),
  };
}

/** Any node of a route chooses the size of its failure. One with a `channel_update` has some 160 bytes. */
const MAX_WIRE_BYTES = 512;

/** Adds the failure message itself to a report. */
export function withWire({ outcome, failure }: PartReport): PartReport {
  const wire = outcome.type === 'failed' ? encodeFailure(outcome.failure) : undefined;
  return { outcome, failure: wire === undefined || wire.length > MAX_WIRE_BYTES ? failure : { wire, ...failure } };
}

/**
 * Returns the outcome of a successful part, with the hold times from its attribution data. We skip the hold times for a
 * payment to a direct peer, since there is no forwarding node to score. We do not decrypt the fulfillment payload,
 * since BOLT 4 defines no record for it but padding.
 */
export function readPartSuccess(
  route: Route,
  sharedSecrets: readonly Uint8Array[],
  attribution?: Uint8Array,
  fulfillmentPayload?: Uint8Array,
): AttemptOutcome {
  const heldMs =
    attribution && route.hops.length > 1
      ? readHoldTimes(sharedSecrets, attribution, { fulfillmentPayload })
      : undefined;
  return { type: 'settled', route, heldMs };
}

/** Each HTLC of another route adds less than a dust limit, which is at most this. */
const DUST_MARGIN_SAT = 1_000n;

/** Advises on the rules of `offerViolation` that the router does not know, or that only all parts together break. */
function adviceOnRefusal({ totalAmountMsat }: Route, code: string, reason: string): string | undefined {
  switch (code) {
    case 'htlc_dust_exposure': {
      const [, limitMsat = '0', dustMsat = '0'] = /at most (\d+) msat.* got (\d+)/.exec(reason) ?? [];
      const raise = `the setting channel.max_dust_exposure_sat to ${formatSat(toSatCeil(BigInt(dustMsat)) + DUST_MARGIN_SAT)}`;
      return totalAmountMsat + toMsat(DUST_MARGIN_SAT) > BigInt(limitMsat)
        ? `Raise ${raise}`
        : `Wait until the payments in flight have ended, or raise ${raise}`;
    }
    case 'fee_exposure':
      return 'Raise the setting channel.max_dust_exposure_sat, or open another channel';
    case 'htlc_opener_unaffordable':
      return 'The peer opened this channel, and cannot pay the commitment fee for another HTLC. Open another channel';
    case 'htlc_too_many':
    case 'htlc_unaffordable':
    case 'htlc_fee_spike_buffer':
      return 'A smaller amount may need fewer parts. For this amount, open another channel';
    default:
      return undefined;
  }
}

/** Reports that the HTLC was never sent, because our own channel refused or dropped the HTLC. */
export function notSent(route: Route, code: string, reason: string): PartReport {
  const advice = adviceOnRefusal(route, code, reason);
  return {
    outcome: { type: 'not_sent', route },
    failure: withChannel(route, 0, {
      code,
      message: `our channel could not add the HTLC: ${reason}`,
      cause: `this node's channel could not send the payment: ${reason}`,
      ...(advice !== undefined && { advice }),
      isLocal: true,
    }),
  };
}

const RETURNED: Readonly<Record<ReturnCode, Pick<PaymentFailure, 'message' | 'cause' | 'isLocal'>>> = {
  temporary_channel_failure: {
    message: 'our channel lost the connection to its peer before the HTLC was signed',
    cause: 'the connection to the first node of the route was lost before the payment was sent',
    isLocal: true,
  },
  permanent_channel_failure: {
    message: 'our channel was closed on chain, and the HTLC was returned to us',
    cause: "this node's channel was closed, and the payment was returned",
  },
};

/**
 * Reports that the HTLC failed in our own channel. Either the channel was closed on chain
 * (BOLT 5, "HTLC Output Handling"), or the peer disconnected before the HTLC was signed
 * (BOLT 2, "Message Retransmission").
 */
export function notTaken(route: Route, code: ReturnCode): PartReport {
  return { outcome: { type: 'not_sent', route }, failure: withChannel(route, 0, { code, ...RETURNED[code] }) };
}

/**
 * The numeric failure code of `incorrect_or_unknown_payment_details` (BOLT 4). We match on the numeric code, so that we
 * recognize this failure whatever its data fields contain.
 */
const UNKNOWN_DETAILS = PERM | 15;

/** Whether the payee itself returned `incorrect_or_unknown_payment_details`, which proves that the HTLC arrived. */
export const isUnknownToPayee = (outcome: AttemptOutcome): boolean =>
  outcome.type === 'failed' &&
  outcome.hopIndex === outcome.route.hops.length - 1 &&
  failureCode(outcome.failure) === UNKNOWN_DETAILS;

/**
 * Reports an `update_fail_malformed_htlc` from our peer
 * (BOLT 2, "Removing an HTLC: update_fulfill_htlc, update_fail_htlc, and update_fail_malformed_htlc").
 *
 * Normally, this message means that the peer could not read the onion and did not forward the HTLC. A peer inside a
 * blinded path, however, sends this message for every kind of failure.
 */
function fromOurPeer(route: Route, failure: FailureMessage): PartReport {
  if (route.hops.length === 1 && isInBlindedPath(route, -1, failure))
    return { outcome: { type: 'failed_blinded', route }, failure: inBlindedPath(route, failure) };
  const code = codeOf(failure);
  const failed: PaymentFailure = { code, message: `our peer could not read the onion: ${code}`, ...nodeAt(route, 0) };
  return { outcome: { type: 'not_sent', route }, failure: withChannel(route, 0, failed) };
}

/**
 * Describes a failure inside a blinded path. The description names the introduction node only to identify the path. Any
 * node in the path may have caused the failure.
 */
function inBlindedPath(route: Route, failure: FailureMessage): PaymentFailure {
  const code = codeOf(failure);
  const { nodeId } = nodeAt(route, route.hops.length - 1);
  const number = (route.blindedPath?.index ?? 0) + 1;
  return { code, message: `blinded path ${number}, which begins at ${nodeId}, says ${code}`, nodeId };
}

/** Describes an unreadable failure, and names the last hop with valid attribution data, if any. */
function garbled(route: Route, heldMs: readonly number[] = []): PaymentFailure {
  const said = (who: string): PaymentFailure => ({
    code: 'unreadable_failure',
    message: `received a failure that cannot be decrypted: ${who} has corrupted it`,
  });
  if (heldMs.length === 0) return said('a node of the route');
  const hop = Math.min(heldMs.length, route.hops.length);
  const { nodeId } = nodeAt(route, hop - 1);
  return withChannel(route, hop, { nodeId, ...said(`hop ${hop} (${nodeId}) or a node after it`) });
}

function describe(route: Route, hopIndex: number, failure: FailureMessage): PaymentFailure {
  const code = codeOf(failure);
  const isPayee = hopIndex === route.hops.length - 1;
  const { nodeId } = nodeAt(route, hopIndex);
  const height = isPayee ? heightAhead(route, failure) : undefined;
  const behind =
    height === undefined ? '' : `: it is at block ${height}, and this node's chain is behind, at ${heightOf(route)}`;
  const said = {
    code,
    message: `${isPayee ? 'the payee' : `hop ${hopIndex + 1}`} (${nodeId}) says ${code}${behind}`,
    nodeId,
    ...(height !== undefined && {
      cause: `this node's chain is behind: it is at block ${heightOf(route)}, and the payee at ${height}`,
    }),
  };
  // If a forwarding node returns a failure without the NODE flag, we blame that node's outgoing channel.
  return isPayee || failureFlags(failure).node ? said : withChannel(route, hopIndex + 1, said);
}

const codeOf = (failure: FailureMessage): string =>
  failure.type === 'unknown' ? `unknown_failure_0x${failure.code.toString(16).padStart(4, '0')}` : failure.type;

const nodeAt = ({ hops }: Route, index: number): { nodeId: NodeId } => ({ nodeId: hops[index]?.nodeId ?? '' });

function withChannel({ hops }: Route, index: number, failure: PaymentFailure): PaymentFailure {
  const shortChannelId = hops[index]?.shortChannelId;
  return shortChannelId === undefined ? failure : { ...failure, shortChannelId };
}
