/** Creates blinded paths, and decrypts the data for one hop of a path (BOLT 4, "Route Blinding"). */
import { secp256k1 } from '../crypto/secp256k1.ts';
import { decryptWithAd, encryptWithAd } from '../noise/aead.ts';
import { WireError } from '../wire/errors.ts';
import type { BlindedPath } from './blinded-path.ts';
import { OnionRouteError } from './errors.ts';
import { blindingFactor, deriveKey, shareSecrets } from './keys.ts';
import { decodeRecipientData, type RecipientData } from './recipient-data.ts';

/**
 * Computes the ECDH secret of our node key and `publicKey`. This is a callback because only the signer has our private
 * node key.
 */
export type Ecdh = (publicKey: Uint8Array) => Uint8Array;

/** A hop before blinding: its real node id, and its encoded `RecipientData`. */
export interface ClearHop {
  readonly nodeId: Uint8Array;
  readonly data: Uint8Array;
}

/** The operations that a hop can perform once it has its path key. */
export interface Unblinding {
  /** The ECDH function for peeling an onion that was encrypted to our blinded node id. */
  readonly onionEcdh: Ecdh;
  /**
   * Decrypts this hop's `encrypted_recipient_data`. Returns undefined if the data was not encrypted for this node and
   * path key, or is not valid `RecipientData`.
   */
  decrypt(encryptedData: Uint8Array): RecipientData | undefined;
  /** Returns the path key of the next hop. */
  nextPathKey(data: RecipientData): Uint8Array;
}

/**
 * Creates a blinded path through `hops`. The last hop is the recipient. `sessionKey` must be a fresh random secret key.
 * Throws `OnionRouteError` if `hops` is empty, and `CryptoError` for an invalid key.
 */
export function blindPath(hops: readonly ClearHop[], sessionKey: Uint8Array): BlindedPath {
  const [first] = hops;
  if (first === undefined) throw new OnionRouteError('onion_no_hops', 'expected at least one hop, got none');
  const sharedSecrets = shareSecrets(sessionKey, hops);
  return {
    firstNode: first.nodeId,
    firstPathKey: secp256k1.publicKey(sessionKey),
    hops: hops.map(({ nodeId, data }, index) => {
      const sharedSecret = sharedSecrets[index] ?? new Uint8Array();
      return {
        blindedNodeId: blindPoint(nodeId, sharedSecret),
        encryptedData: encryptWithAd(deriveKey('rho', sharedSecret), 0, undefined, data),
      };
    }),
  };
}

/**
 * Returns the operations that we need as a hop of a blinded path:
 * - computing the ECDH secret for peeling the onion
 * - decrypting our recipient data
 * - deriving the next path key
 *
 * Throws `CryptoError` if `pathKey` is not a valid point.
 */
export function unblind(pathKey: Uint8Array, ecdh: Ecdh): Unblinding {
  const sharedSecret = ecdh(pathKey);
  return {
    // We apply the blinding factor to the onion's ephemeral key instead of to our node key. The ECDH secret is the same
    // either way, and the signer does not have to derive a blinded private key.
    onionEcdh: (publicKey) => ecdh(blindPoint(publicKey, sharedSecret)),
    decrypt(encryptedData) {
      const bytes = decryptWithAd(deriveKey('rho', sharedSecret), 0, undefined, encryptedData);
      try {
        return bytes && decodeRecipientData(bytes);
      } catch (error) {
        if (error instanceof WireError) return undefined;
        throw error;
      }
    },
    nextPathKey: ({ nextPathKeyOverride }) =>
      nextPathKeyOverride ?? secp256k1.multiplyPoint(pathKey, blindingFactor(pathKey, sharedSecret)),
  };
}

const blindPoint = (point: Uint8Array, sharedSecret: Uint8Array): Uint8Array =>
  secp256k1.multiplyPoint(point, deriveKey('blinded_node_id', sharedSecret));
