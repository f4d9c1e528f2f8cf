import { sha256 } from '../crypto/hash.ts';

/**
 * Returns the 32-byte key under which the node records an onion to detect replays. The key does not reveal the shared
 * secret.
 *
 * A node must reject replays, because an attacker could trace an onion's route by sending the onion again
 * (BOLT 4, "Onion Decryption"). The shared secret is derived from the sender's ephemeral key, and therefore identifies
 * the onion.
 *
 * The caller stores the replay key in the same database transaction that accepts the HTLC. The caller also stores the
 * HTLC's channel and id, so that processing the same HTLC again after a restart does not count as a replay.
 *
 * The replay key can be deleted after the HTLC's `cltv_expiry`. A later replay fails anyway, because the onion's
 * `outgoing_cltv_value` has passed. A blinded forwarding payload has no `outgoing_cltv_value`, so in a blinded path the
 * replay key is kept until the path's `max_cltv_expiry`.
 */
export function onionReplayKey(sharedSecret: Uint8Array): Uint8Array {
  return sha256(sharedSecret);
}
