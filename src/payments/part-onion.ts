import type { Route } from '../../machines/payment/route.ts';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { randomSecretKey } from '../../protocols/crypto/secret-key.ts';
import { bytesOf } from '../../protocols/hex.ts';
import { encodePayload } from '../../protocols/onion/payload.ts';
import { createOnion } from '../../protocols/onion/sphinx.ts';
import { hopPayloads, type PayeeDetails } from '../routing/hop-payloads.ts';
import type { RandomBytes } from '../runtime/clock.ts';
import type { PartSecrets } from './payment-store.ts';

/**
 * Makes the onion of one part with a session key of its own, and the secrets that are to be stored with the part.
 * Throws `OnionRouteError` if the route does not fit into an onion, `RoutingError` or `CryptoError` if it is not valid.
 */
export function makePartOnion(
  route: Route,
  details: PayeeDetails,
  paymentHash: Uint8Array,
  randomBytes: RandomBytes,
): Omit<PartSecrets, 'channelIndex'> & { readonly packet: Uint8Array } {
  const hops = hopPayloads(route, details).map(({ nodeId, payload }) => ({
    nodeId: bytesOf(nodeId),
    payload: encodePayload(payload),
  }));
  const { packet, sharedSecrets } = createOnion({
    sessionKey: randomSecretKey(randomBytes),
    hops,
    associatedData: paymentHash,
  });
  return { packet, sharedSecrets, onionHash: sha256(packet) };
}
