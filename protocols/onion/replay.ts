import { sha256 } from '../crypto/hash.ts';

/**
 * Returns the 32-byte key under which the node records an onion to detect replays. The key does not reveal the shared
 * secret.
 *
 * A node must reject a replayed onion, or an attacker could trace its route (BOLT 4, "Onion Decryption"). The shared
 * secret identifies the onion, since it is derived from the sender's ephemeral key.
 *
 * The caller stores the key in the turn that accepts the HTLC. The caller also stores the HTLC's channel and id, so
 * that reprocessing that HTLC after a restart does not count as a replay. The key can be deleted after the HTLC's
 * `cltv_expiry`, since a later replay fails on its expired `outgoing_cltv_value`. A blinded payload has no such value,
 * so its key is kept until the path's `max_cltv_expiry`.
 */
export function onionReplayKey(sharedSecret: Uint8Array): Uint8Array {
  return sha256(sharedSecret);
}
