/** These functions find out what the onion of a received HTLC asks of this node, outside and inside a blinded path. */
import { isAllowed, relayed } from '../../../machines/forwarding/blinded-relay.ts';
import { MAX_HTLC_CLTV, type HtlcTerms } from '../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { unblind, type Unblinding } from '../../../protocols/onion/blinding.ts';
import { OnionError, OnionPayloadError } from '../../../protocols/onion/errors.ts';
import type { FailureMessage } from '../../../protocols/onion/failures.ts';
import {
  currentPathKeyOf,
  decodeBlindedFinalPayload,
  decodeBlindedForwardPayload,
  decodeFinalPayload,
  decodeForwardPayload,
  type FinalPayload,
} from '../../../protocols/onion/payload.ts';
import { peelOnion, type PeeledOnion } from '../../../protocols/onion/sphinx.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { NodeSigner } from '../../bitcoin/keys/signer-api.ts';

/** This node is to offer such an HTLC for the one that it got. */
export interface NextHop extends HtlcTerms {
  /** The short channel id names a channel. A blinded path may name only the peer. */
  readonly to: bigint | NodeId;
  readonly onion: Uint8Array;
  /** The next node needs this key if it is inside a blinded path. */
  readonly pathKey?: Uint8Array;
}

export type Instruction =
  | { readonly type: 'forward'; readonly next: NextHop }
  | { readonly type: 'receive'; readonly payload: FinalPayload }
  | { readonly type: 'fail'; readonly failure: FailureMessage }
  /** This node is the payee of one of lnd's atomic multi-path payments, which it does not take. */
  | { readonly type: 'amp' };

export interface ReadOnion {
  readonly instruction: Instruction;
  readonly sharedSecret: Uint8Array;
  /** Given if a blinded path begins here and leads on: SHA-256 of the received onion, which every failure then names. */
  readonly introducedOnionHash?: Uint8Array | undefined;
  /** The onion could come again in an HTLC that expires as late as this. */
  readonly lastExpiry: number;
}

const AMP_RECORD = 14n;

type Signer = Pick<NodeSigner, 'ecdh' | 'nodeId'>;

/**
 * Returns the payment secret that a blinded path stands for. The invoice keeps only this hash of its `path_id`, so the
 * secret that an ordinary invoice shows is of no use for making a path (BOLT 4, "Route Blinding").
 */
export const secretOfPath = (pathId: Uint8Array): Uint8Array => sha256(pathId);

/** Reads an HTLC's onion. Throws `OnionError` if it cannot be peeled, and then there is no secret for an answer. */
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
    const { failure } = error;
    const isAmp = onion.next === undefined && failure.tlvType === AMP_RECORD;
    return {
      instruction: isAmp ? { type: 'amp' } : { type: 'fail', failure },
      sharedSecret,
      lastExpiry: htlc.cltvExpiry,
    };
  }
}

function readUnblinded({ payload, next: onion }: PeeledOnion): Instruction {
  if (onion === undefined) return { type: 'receive', payload: decodeFinalPayload(payload) };
  const { amtToForwardMsat, outgoingCltvValue, shortChannelId } = decodeForwardPayload(payload);
  const next = { amountMsat: amtToForwardMsat, cltvExpiry: outgoingCltvValue, to: shortChannelId, onion };
  return { type: 'forward', next };
}

type Reading = Pick<ReadOnion, 'instruction' | 'lastExpiry'>;

/** Reads this node's hop of a blinded path, and a dummy hop behind it. All faults get the same answer. */
function readBlinded(htlc: HtlcDetails, onion: PeeledOnion, keys: Unblinding, signer: Signer): Reading {
  try {
    const first = readHop(htlc, onion, keys, htlc.pathKey === undefined);
    let instruction = first?.instruction;
    // This node's paths have one dummy hop at most. One that begins here has none: no channel would mask its failures.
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

/** Returns undefined where BOLT 4, "`payload` format", says that the reader must return an error. */
function readHop(htlc: HtlcTerms, onion: PeeledOnion, keys: Unblinding, isFirst: boolean): Reading | undefined {
  const final = onion.next === undefined ? decodeBlindedFinalPayload(onion.payload) : undefined;
  const { encryptedRecipientData, currentPathKey } = final ?? decodeBlindedForwardPayload(onion.payload);
  const data = keys.decrypt(encryptedRecipientData);
  if (data === undefined || !isAllowed(htlc, data) || (currentPathKey !== undefined && !isFirst)) return undefined;
  const { pathId, paymentRelay, paymentConstraints, shortChannelId, nextNodeId } = data;
  // No expiry stands in a blinded payload, so the onion is good for as long as its path. A path may claim to last for
  // ever, though, and must not make this node remember for ever.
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
