import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { blindPath } from '../../../../protocols/onion/blinding.ts';
import { encodeMessagePayload, type MessagePayload } from '../../../../protocols/onion/message-payload.ts';
import { createOnionMessage, peelOnionMessage, type OnionMessage } from '../../../../protocols/onion/onion-message.ts';
import { encodeRecipientData, type RecipientData } from '../../../../protocols/onion/recipient-data.ts';
import { createOnion } from '../../../../protocols/onion/sphinx.ts';

const KEY = new Uint8Array(32).fill(1);
const SESSION_KEY = new Uint8Array(32).fill(2);
const nodeId = secp256k1.publicKey(KEY);
const peel = (message: OnionMessage) => peelOnionMessage(message, (point) => secp256k1.ecdh(point, KEY));
const pathOf = (...hops: RecipientData[]) =>
  blindPath(
    hops.map((data) => ({ nodeId, data: encodeRecipientData(data) })),
    SESSION_KEY,
  );
const record = (type: bigint, bytes = 1) => ({ type, value: new Uint8Array(bytes) });

/** Makes a message whose first hop has any payload, also one that no honest sender writes. */
function messageOf(
  data: readonly RecipientData[],
  first: Partial<MessagePayload> | Uint8Array = {},
  packetLength = 1_366,
): OnionMessage {
  const path = pathOf(...data);
  const hops = path.hops.map(({ blindedNodeId, encryptedData }, index) => ({
    nodeId: blindedNodeId,
    payload:
      first instanceof Uint8Array
        ? first
        : encodeMessagePayload({ encryptedData, records: [], ...(index === 0 && first) }),
  }));
  const { packet } = createOnion({ sessionKey: SESSION_KEY, hops, associatedData: new Uint8Array(), packetLength });
  return { type: 'onion_message', pathKey: path.firstPathKey, onionMessagePacket: packet };
}

const onward = { nextNodeId: nodeId };

describe('an onion message', () => {
  it('takes the small packet as long as it fits, and else the large one', () => {
    const sizeFor = (bytes: number): number =>
      createOnionMessage({ sessionKey: SESSION_KEY, path: pathOf({}), records: [record(65n, bytes)] })
        .onionMessagePacket.length;
    // Beside the content, a final hop has 3 bytes of length, 18 of encrypted data, 4 of the record's head, and an HMAC.
    expect([1_243, 1_244, 32_711].map(sizeFor)).toEqual([1_366, 32_834, 32_834]);
    expect(() => sizeFor(32_712)).toThrow(/fit into 32768 bytes/);
  });

  it.each([300, 1_366, 65_000])('keeps a size of %i bytes from hop to hop', (packetLength) => {
    const peeled = peel(messageOf([{ shortChannelId: 5n }, {}], {}, packetLength));
    if (peeled?.kind !== 'onward') throw new Error('expected a message for the next hop');
    expect([peeled.to, peeled.message.onionMessagePacket.length]).toEqual([5n, packetLength]);
    expect(peel(peeled.message)).toEqual({ kind: 'arrival' });
  });

  it('goes by the node id if a hop also has a channel, and has its content beside odd records below 64', () => {
    expect(peel(messageOf([{ shortChannelId: 5n, ...onward }, {}]))).toMatchObject({ to: nodeId });
    const records = [record(1n), record(66n)];
    expect(peel(messageOf([{ allowedFeatures: Uint8Array.of(0) }], { records }))).toMatchObject({
      content: records[1],
    });
  });

  it.each<[string, readonly RecipientData[], Partial<MessagePayload>?]>([
    ['an odd record for a hop on the way', [onward, {}], { records: [record(1n)] }],
    ['a reply path for a hop on the way', [onward, {}], { replyPath: pathOf({}) }],
    ['a path id for a hop on the way', [{ pathId: KEY, ...onward }, {}]],
    ['no next node', [{}, {}]],
    ['an allowed feature, even an odd one', [{ allowedFeatures: Uint8Array.of(2) }]],
    ['an unknown even record', [{}], { records: [record(70n)] }],
    ['two contents', [{}], { records: [record(64n), record(65n)] }],
    ['data that was encrypted for another', [{}], { encryptedData: new Uint8Array(20) }],
  ])('is ignored with %s', (_, data, first) => {
    expect(peel(messageOf(data, first))).toBeUndefined();
  });

  it('is ignored wherever it was altered or cut, and whatever its payload is', async () => {
    const whole = messageOf([onward, {}]);
    const { onionMessagePacket: packet } = whole;
    const altered = (bytes: Uint8Array, at: number) =>
      bytes.map((byte, i) => (i === at % bytes.length ? byte ^ 1 : byte));
    await fc.assert(
      fc.property(fc.nat(packet.length - 1), fc.uint8Array({ minLength: 2, maxLength: 60 }), (at, payload) => {
        expect(peel({ ...whole, onionMessagePacket: altered(packet, at) })).toBeUndefined();
        expect(peel({ ...whole, onionMessagePacket: packet.slice(0, at) })).toBeUndefined();
        expect(peel({ ...whole, pathKey: altered(whole.pathKey, at) })).toBeUndefined();
        expect(peel(messageOf([{}], payload))).toBeUndefined();
      }),
    );
  });
});
