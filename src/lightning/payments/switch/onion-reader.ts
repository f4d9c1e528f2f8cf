/** Decodes the onion of an incoming HTLC, with or without route blinding. */
import { isAllowed, relayed } from '../../../../machines/forwarding/blinded-relay.ts';
import { MAX_HTLC_CLTV, type HtlcTerms } from '../../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { unblind, type Unblinding } from '../../../../protocols/onion/blinding.ts';
import { OnionError, OnionPayloadError } from '../../../../protocols/onion/errors.ts';
import type { FailureMessage } from '../../../../protocols/onion/failures.ts';
import {
  currentPathKeyOf,
  decodeBlindedFinalPayload,
  decodeBlindedForwardPayload,
  decodeFinalPayload,
  decodeForwardPayload,
  type FinalPayload,
  type ForwardPayload,
} from '../../../../protocols/onion/payload.ts';
import { peelOnion, type PeeledOnion } from '../../../../protocols/onion/sphinx.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import type { NodeSigner } from '../../../bitcoin/keys/signer-api.ts';

/** The outgoing HTLC that an onion asks us to offer. */
export interface NextHop extends HtlcTerms, Pick<ForwardPayload, 'customRecords'> {
  /** The outgoing short channel id. A blinded path may give the next node's id instead. */
  readonly to: bigint | NodeId;
  readonly onion: Uint8Array;
  /** The `path_key` to pass to the next node. Set if the next node is inside a blinded path. */
  readonly pathKey?: Uint8Array;
}

export type Instruction =
  | { readonly type: 'forward'; readonly next: NextHop }
  | { readonly type: 'receive'; readonly payload: FinalPayload }
  | { readonly type: 'fail'; readonly failure: FailureMessage };

export interface ReadOnion {
  readonly instruction: Instruction;
  readonly sharedSecret: Uint8Array;
  /**
   * The `sha256_of_onion` to return with any failure. Set only if we forward as the introduction node of a blinded
   * path.
   */
  readonly introducedOnionHash?: Uint8Array | undefined;
  /** The highest HTLC expiry with which this onion could be replayed. */
  readonly lastExpiry: number;
}

type Signer = Pick<NodeSigner, 'ecdh' | 'nodeId'>;

/**
 * Derives an invoice's payment secret by hashing a blinded path's `path_id` (BOLT 4, "Route Blinding").
 *
 * Hashing prevents forged paths. A payer can read the payment secret of an ordinary invoice. If the `path_id` were the
 * secret itself, the payer could forge a blinded path for that invoice. Because we hash the `path_id`, the payer would
 * need a preimage of the secret.
 */
export const secretOfPath = (pathId: Uint8Array): Uint8Array => sha256(pathId);

/**
 * Decodes an HTLC's onion. Throws `OnionError` if the onion is malformed. In that case, we have no shared secret with
 * which to encrypt an error packet.
 */
export function readOnion(htlc: HtlcDetails, signer: Signer): ReadOnion {
  const ecdh = (publicKey: Uint8Array): Uint8Array => signer.ecdh(publicKey);
  const inside = htlc.pathKey && unblind(htlc.pathKey, ecdh);
  const onion = peelOnion(htlc.onionRoutingPacket, htlc.paymentHash, inside?.onionEcdh ?? ecdh);
  const { sharedSecret } = onion;
  try {
    if (inside !== undefined) return { sharedSecret, ...readBlinded(htlc, onion, inside, signer) };
    const pathKey = currentPathKeyOf(onion.payload);
    if (pathKey === undefined) return { instruction: readUnblinded(onion), sharedSecret, lastExpiry: htlc.cltvExpiry };
    const introducedOnionHash = onion.next && sha256(htlc.onionRoutingPacket);
    return { sharedSecret, introducedOnionHash, ...readBlinded(htlc, onion, unblind(pathKey, ecdh), signer) };
  } catch (error) {
    if (!(error instanceof OnionPayloadError)) throw error;
    return { instruction: { type: 'fail', failure: error.failure }, sharedSecret, lastExpiry: htlc.cltvExpiry };
  }
}

function readUnblinded({ payload, next: onion }: PeeledOnion): Instruction {
  if (onion === undefined) return { type: 'receive', payload: decodeFinalPayload(payload) };
  const { amtToForwardMsat, outgoingCltvValue, shortChannelId, ...records } = decodeForwardPayload(payload);
  const next = { amountMsat: amtToForwardMsat, cltvExpiry: outgoingCltvValue, to: shortChannelId, onion, ...records };
  return { type: 'forward', next };
}

type Reading = Pick<ReadOnion, 'instruction' | 'lastExpiry'>;

/** Decodes our hop of a blinded path, and any dummy hop after it. Every error becomes `invalid_onion_blinding`. */
function readBlinded(htlc: HtlcDetails, onion: PeeledOnion, keys: Unblinding, signer: Signer): Reading {
  try {
    const first = readHop(htlc, onion, keys, htlc.pathKey === undefined);
    let instruction = first?.instruction;
    // If the onion tells us to forward to our own node, the next hop is a dummy hop, and we peel that layer too. Our
    // blinded paths have at most one dummy hop.
    //
    // We accept a dummy hop only if the HTLC came with a `path_key`, because only then does the incoming channel mask
    // our failures as `invalid_onion_blinding`. When we are the introduction node, HTLCs arrive without a `path_key`.
    // For that reason, we never add a dummy hop to a path that starts at our own node.
    if (htlc.pathKey !== undefined && instruction?.type === 'forward' && instruction.next.to === hexOf(signer.nodeId))
      instruction = readDummy(instruction.next, htlc.paymentHash, signer);
    if (first !== undefined && instruction !== undefined) return { instruction, lastExpiry: first.lastExpiry };
  } catch (error) {
    if (!(error instanceof OnionPayloadError || error instanceof OnionError)) throw error;
  }
  const failure = { type: 'invalid_onion_blinding', sha256OfOnion: sha256(htlc.onionRoutingPacket) } as const;
  return { instruction: { type: 'fail', failure }, lastExpiry: htlc.cltvExpiry };
}

function readDummy(hop: NextHop, paymentHash: Uint8Array, signer: Signer): Instruction | undefined {
  const keys = hop.pathKey && unblind(hop.pathKey, (publicKey) => signer.ecdh(publicKey));
  return keys && readHop(hop, peelOnion(hop.onion, paymentHash, keys.onionEcdh), keys, false)?.instruction;
}

/**
 * Decodes one hop of a blinded path. Returns undefined if the hop is invalid according to the reader's requirements in
 * BOLT 4, "`payload` format".
 */
function readHop(htlc: HtlcTerms, onion: PeeledOnion, keys: Unblinding, isFirst: boolean): Reading | undefined {
  const final = onion.next === undefined ? decodeBlindedFinalPayload(onion.payload) : undefined;
  const { encryptedRecipientData, currentPathKey } = final ?? decodeBlindedForwardPayload(onion.payload);
  const data = keys.decrypt(encryptedRecipientData);
  if (data === undefined || !isAllowed(htlc, data) || (currentPathKey !== undefined && !isFirst)) return undefined;
  const { pathId, paymentRelay, paymentConstraints, shortChannelId, nextNodeId } = data;
  // `lastExpiry` determines how long the onion stays in our replay log. A blinded payload does not specify an exact
  // HTLC expiry, so the onion could be replayed until the blinded path expires. Some paths never expire, so we cap
  // `lastExpiry` to avoid keeping the onion forever.
  const lastExpiry = Math.min(paymentConstraints?.maxCltvExpiry ?? Infinity, htlc.cltvExpiry + MAX_HTLC_CLTV);

  if (final !== undefined && pathId !== undefined) {
    const { amtToForwardMsat, outgoingCltvValue, totalAmountMsat: totalMsat } = final;
    const paymentData = { paymentSecret: secretOfPath(pathId), totalMsat };
    return {
      instruction: { type: 'receive', payload: { amtToForwardMsat, outgoingCltvValue, paymentData } },
      lastExpiry,
    };
  }
  const to = shortChannelId ?? (nextNodeId && hexOf(nextNodeId));
  if (onion.next === undefined || to === undefined || paymentRelay === undefined) return undefined;
  const next = { to, onion: onion.next, pathKey: keys.nextPathKey(data), ...relayed(htlc, paymentRelay) };
  return next.amountMsat > 0n && next.cltvExpiry > 0
    ? { instruction: { type: 'forward', next }, lastExpiry }
    : undefined;
}
