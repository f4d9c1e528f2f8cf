import type { PaymentData, PaymentPart } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { randomSecretKey } from '../../../../protocols/crypto/secret-key.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { encodePayload } from '../../../../protocols/onion/payload.ts';
import { createOnion } from '../../../../protocols/onion/sphinx.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import { blindedHopPayloads, pathKeyOfHtlc } from '../../routing/blinded/blinded-payloads.ts';
import type { BlindedTail } from '../../routing/blinded/blinded-tail.ts';
import { hopPayloads, type HopPayload } from '../../routing/hop-payloads.ts';
import type { PartSecrets, PaymentSearch } from '../storage/payment-store.ts';

export interface PartOnion extends Omit<PartSecrets, 'channelIndex'> {
  readonly packet: Uint8Array;
  /** The hash of the part's HTLC. */
  readonly paymentHash: Uint8Array;
  /** The `path_key` for `update_add_htlc`. Set if our peer is already inside the blinded path. */
  readonly pathKey: Uint8Array | undefined;
}

/**
 * Creates the onion of one part, using a fresh session key. Also returns the secrets to store with the part. Throws
 * `OnionRouteError` if the route does not fit into an onion. Throws `RoutingError` or `CryptoError` if the route is
 * invalid.
 */
export function makePartOnion(
  part: PaymentPart,
  search: PaymentSearch,
  data: PaymentData,
  randomBytes: RandomBytes,
): PartOnion {
  const { route } = part;
  const { paymentHash } = search.amp?.children[part.number] ?? data;
  const tail = tailOf(route, search);
  const hops = partPayloads(part, search, data).map(({ nodeId, payload }) => ({
    nodeId: bytesOf(nodeId),
    payload: encodePayload(payload),
  }));
  const { packet, sharedSecrets } = createOnion({
    sessionKey: randomSecretKey(randomBytes),
    hops,
    associatedData: paymentHash,
  });
  return { packet, paymentHash, sharedSecrets, onionHash: sha256(packet), pathKey: tail && pathKeyOfHtlc(route, tail) };
}

/** Returns the onion payload for each hop of a part. */
export function partPayloads(
  { route, number }: PaymentPart,
  search: PaymentSearch,
  { paymentHash, amountMsat: totalMsat }: PaymentData,
): HopPayload[] {
  const tail = tailOf(route, search);
  if (tail !== undefined) return blindedHopPayloads(route, tail, totalMsat);
  const child = search.amp?.children[number];
  const amp = child && { amp: { rootShare: child.rootShare, setId: paymentHash, childIndex: number } };
  return hopPayloads(route, { totalMsat, ...search.details, ...amp });
}

const tailOf = (route: Route, { request }: PaymentSearch): BlindedTail | undefined =>
  request.blindedPaths?.find(({ index }) => index === route.blindedPath?.index);
