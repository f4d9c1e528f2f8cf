import { sha256 } from '../crypto/hash.ts';

/**
 * Returns the key by which a node remembers an onion, so that it accepts the onion only once. Its 32 bytes reveal
 * nothing of the shared secret.
 *
 * A node must refuse an onion that it has seen before, or whoever replays it could watch where it goes (BOLT 4, "Onion
 * Decryption"). Two onions are the same if their shared secrets are, since the secret comes from the sender's one-time
 * key.
 *
 * The store belongs to the node. It keeps the key with the HTLC that brought the onion (its channel and id), since the
 * same HTLC processed again after a restart is no replay. It writes the key in the turn that accepts the HTLC, and may
 * drop it once the chain is past the HTLC's `cltv_expiry`. A later replay is useless: the payload fixes an
 * `outgoing_cltv_value` no later than the expiry, and an HTLC with so old a value is failed for it. Inside a
 * blinded path the payload fixes no expiry, so there the key is kept until the path's `max_cltv_expiry`.
 */
export function onionReplayKey(sharedSecret: Uint8Array): Uint8Array {
  return sha256(sharedSecret);
}
