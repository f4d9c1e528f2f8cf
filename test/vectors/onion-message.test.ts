import { describe, expect, test } from 'vitest';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { blindPath } from '../../protocols/onion/blinding.ts';
import { createOnionMessage, peelOnionMessage, type OnionMessage } from '../../protocols/onion/onion-message.ts';
import { decodeMessage, encodeMessage } from '../../protocols/wire/messages.ts';
import vector from './data/bolt04/blinded-onion-message-onion-test.json' with { type: 'json' };

const { generate, route, onionmessage, decrypt } = vector;

const peeledBy = (index: number) => {
  const { privkey, onion_message } = decrypt.hops[index]!;
  const message = decodeMessage(bytesOf(onion_message)) as OnionMessage;
  return peelOnionMessage(message, (point) => secp256k1.ecdh(point, bytesOf(privkey)));
};

describe('the onion message of BOLT 4', () => {
  const clear = generate.hops.map(({ encrypted_data_tlv }, index) => ({
    nodeId: secp256k1.publicKey(bytesOf(decrypt.hops[index]!.privkey)),
    data: bytesOf(encrypted_data_tlv),
  }));
  const senders = blindPath(clear.slice(0, 1), bytesOf(generate.hops[0]!.path_key_secret));
  const daves = blindPath(clear.slice(1), bytesOf(generate.hops[1]!.path_key_secret));
  const path = { firstPathKey: senders.firstPathKey, hops: [...senders.hops, ...daves.hops] };

  test("goes over the sender's path joined to that of the recipient", () => {
    expect(hexOf(path.firstPathKey)).toBe(route.first_path_key);
    expect(
      path.hops.map(({ blindedNodeId, encryptedData }) => ({
        blinded_node_id: hexOf(blindedNodeId),
        encrypted_recipient_data: hexOf(encryptedData),
      })),
    ).toEqual(route.hops);
  });

  test('is made byte for byte', () => {
    const records = [{ type: 1n, value: bytesOf(onionmessage.unknown_tag_1) }];
    const message = createOnionMessage({ sessionKey: bytesOf(generate.session_key), path, records });
    expect(hexOf(message.onionMessagePacket)).toBe(onionmessage.onion_message_packet);
    expect(hexOf(encodeMessage(message))).toBe(decrypt.hops[0]!.onion_message);
  });

  test.each([0, 1, 2])('is passed on byte for byte by hop %i', (index) => {
    const peeled = peeledBy(index);
    if (peeled?.kind !== 'onward') throw new Error('expected a message for the next hop');
    expect(peeled.to).toEqual(bytesOf(decrypt.hops[index]!.next_node_id!));
    expect(hexOf(encodeMessage(peeled.message))).toBe(decrypt.hops[index + 1]!.onion_message);
  });

  test('arrives with its path id', () => {
    expect(peeledBy(3)).toEqual({ kind: 'arrival', pathId: bytesOf(generate.hops[3]!.tlvs.path_id!) });
  });
});
