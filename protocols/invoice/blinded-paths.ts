/**
 * A BOLT 11 invoice can hide its payee behind blinded paths (bLIP 39, as implemented by lnd). Each path is stored in
 * its own `b` field.
 */
import { blindedPayInfo, type BlindedHop, type BlindedPath, type PayablePath } from '../onion/blinded-path.ts';
import { bigsize } from '../wire/bigsize.ts';
import { array, struct, type Codec } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { encodeFeatures } from '../wire/features.ts';
import { curvePoint, u8 } from '../wire/types.ts';

/**
 * The features of an invoice with blinded paths. We mark `bolt11_blinded_paths` as required, so that payers reject the
 * invoice if they do not support blinded paths. Such payers would otherwise ignore the paths and look for a route to
 * the invoice's signing key, which is not a node id.
 */
export const BLINDED_INVOICE_FEATURES = encodeFeatures({
  var_onion_optin: 'required',
  payment_secret: 'optional',
  basic_mpp: 'optional',
  option_route_blinding: 'required',
  bolt11_blinded_paths: 'required',
});

/**
 * The maximum number of hops per path, as in lnd. Given the size of lnd's per-hop data, a longer path would not fit
 * into one invoice field.
 */
export const MAX_INVOICE_PATH_HOPS = 7;

const bigsizeBytes: Codec<Uint8Array> = {
  read: (reader) => reader.bytes(Number(bigsize.read(reader))),
  write(writer, value) {
    bigsize.write(writer, BigInt(value.length));
    writer.bytes(value);
  },
};

const hop = struct<BlindedHop>({ blindedNodeId: curvePoint, encryptedData: bigsizeBytes });

/**
 * Reads and writes a blinded path in a BOLT 11 invoice. In this format, the first hop carries the introduction node's
 * real id instead of its blinded id. The decoder puts the real id into both `firstNode` and the first hop's
 * `blindedNodeId`. The substitution is harmless, because a payer never needs the introduction node's blinded id.
 */
const path: Codec<BlindedPath> = {
  read(reader) {
    const firstPathKey = curvePoint.read(reader);
    const hops = array(hop, u8.read(reader)).read(reader);
    if (hops[0] === undefined) throw new WireError('wire_bad_value', 'expected at least one hop, got none');
    return { firstNode: hops[0].blindedNodeId, firstPathKey, hops };
  },
  write(writer, { firstNode, firstPathKey, hops }) {
    const [first, ...rest] = hops;
    if (first === undefined || hops.length > MAX_INVOICE_PATH_HOPS)
      throw new WireError('wire_bad_value', `expected 1 to ${MAX_INVOICE_PATH_HOPS} hops, got ${hops.length}`);
    if (!(firstNode instanceof Uint8Array))
      throw new WireError('wire_bad_value', 'expected the id of the introduction node, got the end of a channel');
    curvePoint.write(writer, firstPathKey);
    u8.write(writer, hops.length);
    array(hop, hops.length).write(writer, [{ ...first, blindedNodeId: firstNode }, ...rest]);
  },
};

/** Reads and writes the contents of a `b` (blinded path) field. */
export const invoicePath = struct<PayablePath>({ payInfo: blindedPayInfo, path });
