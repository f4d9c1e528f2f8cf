import { describe, expect, it } from 'vitest';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { blindedPath } from '../../protocols/onion/blinded-path.ts';
import { blindPath, unblind } from '../../protocols/onion/blinding.ts';
import { decodeRecipientData, encodePadded, encodeRecipientData } from '../../protocols/onion/recipient-data.ts';
import { decode, encode } from '../../protocols/wire/codec.ts';
import vector from './data/bolt04/route-blinding-test.json' with { type: 'json' };

const { generate, route, unblind: unblinding } = vector;
const clearHops = generate.hops.map((hop) => ({ nodeId: bytesOf(hop.node_id), data: bytesOf(hop.encoded_tlvs) }));
/** Bob made the path through the first two hops, and Eve the one through the others. */
const halves = [0, 2].map((at) => blindPath(clearHops.slice(at, at + 2), bytesOf(generate.hops[at]!.session_key!)));

describe('BOLT 4: route-blinding-test.json', () => {
  it('makes the path', () => {
    expect({
      first_node_id: hexOf(halves[0]!.firstNode as Uint8Array),
      first_path_key: hexOf(halves[0]!.firstPathKey),
      hops: halves
        .flatMap(({ hops }) => hops)
        .map((hop) => ({ blinded_node_id: hexOf(hop.blindedNodeId), encrypted_data: hexOf(hop.encryptedData) })),
    }).toEqual({ ...route, comment: undefined });
  });

  it('is read by each hop in turn', () => {
    let pathKey = bytesOf(route.first_path_key);
    const onionKey = secp256k1.publicKey(new Uint8Array(32).fill(7));
    for (const [index, hop] of unblinding.hops.entries()) {
      expect(hexOf(pathKey)).toBe(hop.path_key);
      const unblinded = unblind(pathKey, (point) => secp256k1.ecdh(point, bytesOf(hop.node_privkey)));
      const encrypted = bytesOf(route.hops[index]!.encrypted_data);
      const data = unblinded.decrypt(encrypted)!;
      expect(data).toEqual(decodeRecipientData(bytesOf(hop.decrypted_data)));
      expect(unblinded.decrypt(encrypted.subarray(1))).toBeUndefined();
      expect(unblinded.onionEcdh(onionKey)).toEqual(secp256k1.ecdh(onionKey, bytesOf(hop.blinded_privkey)));
      pathKey = unblinded.nextPathKey(data);
      expect(hexOf(pathKey)).toBe(hop.next_path_key_override ?? hop.next_path_key);
    }
  });

  it("writes Dave's data", () => {
    const data = {
      padding: new Uint8Array(35),
      shortChannelId: 561n,
      paymentRelay: { cltvExpiryDelta: 144, feeProportionalMillionths: 250, feeBaseMsat: 0n },
      paymentConstraints: { maxCltvExpiry: 747_921, htlcMinimumMsat: 1_500n },
      allowedFeatures: new Uint8Array(),
    };
    expect(hexOf(encodeRecipientData(data))).toBe(generate.hops[2]!.encoded_tlvs);
  });
});

it('names an introduction node by its id or by a channel, and refuses a path without hops', () => {
  const byId = halves[0]!;
  const byChannel = { ...byId, firstNode: { shortChannelId: 42n, direction: 1 as const } };
  for (const path of [byId, byChannel]) expect(decode(blindedPath, encode(blindedPath, path))).toEqual(path);
  expect(hexOf(encode(blindedPath, byChannel).subarray(0, 9))).toBe('01000000000000002a');
  expect(() => encode(blindedPath, { ...byId, hops: [] })).toThrow('at least one hop');
});

it('pads the data of all hops to one length', () => {
  const padded = encodePadded([{ shortChannelId: 1n }, { nextNodeId: clearHops[0]!.nodeId }, {}]);
  expect(padded.map(({ length }) => length)).toEqual([37, 37, 37]);
});
