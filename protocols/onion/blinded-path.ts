/** A blinded path leads to a recipient whose identity is hidden from the sender (BOLT 4, "Route Blinding"). */
import type { Msat } from '../units.ts';
import { array, decode, struct, u16Bytes, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { asMsat, curvePoint, limitMsat, shortChannelId, u16, u32, u8 } from '../wire/types.ts';

/**
 * Identifies a node as one end of an announced channel, which takes only 9 bytes on the wire. Direction 0 refers to
 * `node_id_1` of the `channel_announcement`, and direction 1 to `node_id_2`.
 */
export interface ChannelEnd {
  readonly shortChannelId: bigint;
  readonly direction: 0 | 1;
}

export interface BlindedHop {
  readonly blindedNodeId: Uint8Array;
  readonly encryptedData: Uint8Array;
}

export interface BlindedPath {
  /**
   * The introduction node, which is the only unblinded node of the path. The node is given either by its id or as one
   * end of a channel.
   */
  readonly firstNode: Uint8Array | ChannelEnd;
  readonly firstPathKey: Uint8Array;
  /** The hops in order, starting with the introduction node and ending with the recipient. */
  readonly hops: readonly BlindedHop[];
}

/** The aggregate fees and limits of all hops in a blinded path (BOLT 12, "Invoices"). */
export interface BlindedPayInfo {
  readonly feeBaseMsat: Msat;
  readonly feeProportionalMillionths: number;
  /** The total CLTV delta, including the payee's final delta. */
  readonly cltvExpiryDelta: number;
  readonly htlcMinimumMsat: Msat;
  readonly htlcMaximumMsat: Msat;
  readonly features: Uint8Array;
}

/** A blinded path with the fees and limits that a payer needs in order to use it. */
export interface PayablePath {
  readonly path: BlindedPath;
  readonly payInfo: BlindedPayInfo;
}

/** Reads and writes a `sciddir_or_pubkey` (BOLT 1, "Fundamental Types"). */
const sciddirOrPubkey: Codec<Uint8Array | ChannelEnd> = {
  read(reader) {
    const first = u8.read(reader);
    if (first === 0 || first === 1) return { shortChannelId: shortChannelId.read(reader), direction: first };
    return decode(curvePoint, Uint8Array.of(first, ...reader.bytes(32)));
  },
  write(writer, node) {
    if (node instanceof Uint8Array) return curvePoint.write(writer, node);
    u8.write(writer, node.direction);
    shortChannelId.write(writer, node.shortChannelId);
  },
};

const blindedHop = struct<BlindedHop>({ blindedNodeId: curvePoint, encryptedData: u16Bytes });

const blindedHops: Codec<readonly BlindedHop[]> = {
  read: (reader) => array(blindedHop, requireHops(u8.read(reader))).read(reader),
  write(writer, hops) {
    u8.write(writer, requireHops(hops.length));
    array(blindedHop, hops.length).write(writer, hops);
  },
};

function requireHops(count: number): number {
  if (count === 0) throw new WireError('wire_bad_value', 'expected a blinded path with at least one hop, got none');
  return count;
}

/** Reads and writes a `blinded_path`. A path without hops leads nowhere and is refused. */
export const blindedPath = struct<BlindedPath>({
  firstNode: sciddirOrPubkey,
  firstPathKey: curvePoint,
  hops: blindedHops,
});

/** Reads and writes a `blinded_payinfo`. */
export const blindedPayInfo = struct<BlindedPayInfo>({
  feeBaseMsat: asMsat(u32),
  feeProportionalMillionths: u32,
  cltvExpiryDelta: u16,
  htlcMinimumMsat: limitMsat,
  htlcMaximumMsat: limitMsat,
  features: u16Bytes,
});
