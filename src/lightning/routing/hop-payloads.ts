import type { Route } from '../../../machines/payment/route.ts';
import type { AmpRecord } from '../../../protocols/onion/amp.ts';
import { encodePayload, type FinalPayload, type HopPayload as Payload } from '../../../protocols/onion/payload.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';
import type { RawRecord } from '../../../protocols/wire/tlv.ts';
import { RoutingError } from './errors.ts';

/** A hop of a route receives this HTLC. `cltvExpiry` is a block height. */
export interface HopHtlc {
  readonly amountMsat: Msat;
  readonly cltvExpiry: number;
}

/** The payee's payload carries these beside amount and expiry. */
export interface PayeeDetails {
  /**
   * The secret comes from the invoice. `totalMsat` is the sum of all parts, and this route's amount by default (BOLT 4:
   * both are equal unless the route is one of several parts).
   */
  readonly paymentSecret?: Uint8Array;
  readonly totalMsat?: Msat;
  readonly paymentMetadata?: Uint8Array;
  /** A payment without an invoice carries its own preimage. */
  readonly keysendPreimage?: Uint8Array;
  readonly amp?: AmpRecord;
  readonly customRecords?: readonly RawRecord[];
}

/** The onion carries `encodePayload(payload)` to this node. */
export interface HopPayload {
  readonly nodeId: NodeId;
  readonly payload: Payload;
}

/** BOLT 4, "Packet Structure": an HMAC follows each payload. */
const HMAC_BYTES = 32;

/** Returns the HTLCs of a route, one for each hop. We offer the first one. */
export function htlcsOf(route: Route): HopHtlc[] {
  return route.hops.map((_, index) => {
    const before = route.hops[index - 1];
    return before === undefined
      ? { amountMsat: route.totalAmountMsat, cltvExpiry: route.cltvExpiry }
      : { amountMsat: before.amountToForwardMsat, cltvExpiry: before.outgoingCltvExpiry };
  });
}

/**
 * Returns the payload of each hop, in the order of the route. BOLT 4, "`payload` format": each node but the last learns
 * the next channel, and the last one gets what the payee asked for. Throws `RoutingError` for a route without hops, or
 * a total that the spec forbids.
 */
export function hopPayloads(route: Route, payee: PayeeDetails): HopPayload[] {
  const { totalMsat = route.amountMsat } = payee;
  if (totalMsat < route.amountMsat) {
    throw new RoutingError(
      'invalid_route',
      `expected a total of at least this part's ${route.amountMsat} msat, got ${totalMsat}`,
    );
  }
  if (totalMsat !== route.amountMsat && payee.paymentSecret === undefined) {
    throw new RoutingError(
      'invalid_route',
      'a payment in several parts needs a payment secret (BOLT 4, "Basic Multi-Part Payments")',
    );
  }
  if (route.hops.length === 0) {
    throw new RoutingError('invalid_route', 'expected a route of at least one hop, got none');
  }
  return route.hops.map(({ nodeId, amountToForwardMsat, outgoingCltvExpiry }, index) => {
    const next = route.hops[index + 1];
    const records = next === undefined ? payeeRecords(payee, totalMsat) : { shortChannelId: next.shortChannelId };
    return {
      nodeId,
      payload: { amtToForwardMsat: amountToForwardMsat, outgoingCltvValue: outgoingCltvExpiry, ...records },
    };
  });
}

/**
 * Returns how many bytes the payee's payload takes beside amount and expiry, for `RouteRequest.finalPayloadExtraBytes`.
 */
export function finalPayloadExtraBytes(payee: PayeeDetails, totalMsat: Msat): number {
  return (
    encodePayload({ amtToForwardMsat: 0n, outgoingCltvValue: 0, ...payeeRecords(payee, totalMsat) }).length - BARE_BYTES
  );
}

/**
 * Returns how many hops fit into an onion of 1,300 bytes, if no hop forwards more than `maxAmountMsat` or later than
 * `maxExpiry`.
 *
 * A payload's integers have no leading zeros, so those of the first hop are the longest. Taking these for all hops
 * turns the limit on bytes into one on hops. The error is a few bytes, and only where an amount along the route crosses
 * a power of 256.
 */
export function maxHopsInOnion(maxAmountMsat: Msat, maxExpiry: number, finalExtraBytes: number): number {
  const commonBytes = commonBytesOf(maxAmountMsat, maxExpiry);
  return hopsUpTo(framed(commonBytes + finalExtraBytes), commonBytes);
}

/** Returns as `maxHopsInOnion` how many hops may lead to a blinded path of this size, with its introduction node. */
export const maxHopsToPath = (maxAmountMsat: Msat, maxExpiry: number, pathBytes: number): number =>
  hopsUpTo(pathBytes, commonBytesOf(maxAmountMsat, maxExpiry));

const commonBytesOf = (amtToForwardMsat: Msat, outgoingCltvValue: number): number =>
  encodePayload({ amtToForwardMsat, outgoingCltvValue }).length;

const hopsUpTo = (lastBytes: number, commonBytes: number): number =>
  lastBytes > PAYLOADS_BYTES
    ? 0
    : 1 + Math.floor((PAYLOADS_BYTES - lastBytes) / framed(commonBytes + CHANNEL_RECORD_BYTES));

export const PAYLOADS_BYTES = 1300;
const BARE_BYTES = encodePayload({ amtToForwardMsat: 0n, outgoingCltvValue: 0 }).length;
/** The record `short_channel_id` has a type, a length and eight bytes. */
const CHANNEL_RECORD_BYTES = 10;

/**
 * Returns the size of a payload with its length and its HMAC. The length is a BigSize, here never above three bytes.
 */
export function framed(payloadBytes: number): number {
  return (payloadBytes < 0xfd ? 1 : 3) + payloadBytes + HMAC_BYTES;
}

function payeeRecords(
  { paymentSecret, paymentMetadata, keysendPreimage, amp, customRecords }: PayeeDetails,
  totalMsat: Msat,
): Partial<FinalPayload> {
  return {
    ...(paymentSecret === undefined ? {} : { paymentData: { paymentSecret, totalMsat } }),
    ...(paymentMetadata === undefined ? {} : { paymentMetadata }),
    ...(keysendPreimage === undefined ? {} : { keysendPreimage }),
    ...(amp === undefined ? {} : { amp }),
    ...(customRecords === undefined ? {} : { customRecords }),
  };
}
