import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { attribute, readHoldTimes } from '../../../../protocols/onion/attribution.ts';
import { blindedPath } from '../../../../protocols/onion/blinded-path.ts';
import { blindPath, unblind } from '../../../../protocols/onion/blinding.ts';
import { readErrorPacket, signFailure, wrapErrorPacket } from '../../../../protocols/onion/error-packet.ts';
import { decodeMessagePayload } from '../../../../protocols/onion/message-payload.ts';
import { createOnionMessage, peelOnionMessage } from '../../../../protocols/onion/onion-message.ts';
import {
  decodeBlindedFinalPayload,
  decodeBlindedForwardPayload,
  decodeFinalPayload,
  encodePayload,
  isCustomType,
} from '../../../../protocols/onion/payload.ts';
import { digestOf, isPlaceholder, toPlaceholder } from '../../../../protocols/onion/placeholder.ts';
import { encodeRecipientData } from '../../../../protocols/onion/recipient-data.ts';
import { createOnion, peelOnion } from '../../../../protocols/onion/sphinx.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import { fake, filled, thrownBy } from '../../../harness/fakes.ts';

const nodeId = secp256k1.publicKey(filled(1));
const ecdh = (point: Uint8Array) => secp256k1.ecdh(point, filled(1));
const sessionKey = filled(2);
const brokenSigner = (): never => {
  throw new Error('the signer is broken');
};

describe('attribution data', () => {
  it.each([1, 19, 20])('brings the hold times of %i hops, in units of 100 ms rounded down', (length) => {
    const secrets = Array.from({ length }, (_, index) => filled(index + 1));
    const data = secrets.reduceRight<Uint8Array | undefined>(
      (downstream, secret, index) => attribute(secret, 100 * (index + 1) + 99, undefined, downstream),
      undefined,
    );
    expect(readHoldTimes(secrets, data!)).toEqual(secrets.map((_, index) => 100 * (index + 1)));
  });
});

it('finds the failing hop also on a route of more than 27', () => {
  const secrets = Array.from({ length: 28 }, (_, index) => filled(index + 1));
  const packet = secrets.reduceRight(
    (each, secret) => wrapErrorPacket(secret, each),
    signFailure(filled(28), { type: 'mpp_timeout' }),
  );
  expect(readErrorPacket(secrets, packet)).toMatchObject({ hopIndex: 27 });
});

describe('an onion', () => {
  const { packet } = createOnion({ sessionKey, hops: [{ nodeId, payload: filled(7, 2) }], associatedData: filled(3) });

  it('carries a payload of two bytes', () => {
    expect(peelOnion(packet, filled(3), ecdh).payload).toEqual(filled(7, 2));
  });

  it('is not blamed for a fault of our own key or signer', () => {
    expect(thrownBy(() => peelOnion(packet, filled(3), (point) => secp256k1.ecdh(point, filled(0))))?.code).toBe(
      'invalid_secret_key',
    );
    expect(() => peelOnion(packet, filled(3), brokenSigner)).toThrow('the signer is broken');
  });
});

describe('a blinded path', () => {
  const path = blindPath([{ nodeId, data: encodeRecipientData({ nextNodeId: nodeId }) }], sessionKey);

  it.each([0, 1] as const)('may begin at end %i of a channel, named in 9 bytes', (direction) => {
    const named = { ...path, firstNode: { shortChannelId: 5n, direction } };
    const bytes = encode(blindedPath, named);
    expect([...bytes.subarray(0, 9)]).toEqual([direction, 0, 0, 0, 0, 0, 0, 0, 5]);
    expect(decode(blindedPath, bytes)).toEqual(named);
  });

  it('has at least one hop', () => {
    expect(() => decode(blindedPath, Uint8Array.of(...nodeId, ...nodeId, 0))).toThrow('at least one hop');
    expect(thrownBy(() => blindPath([], sessionKey))?.code).toBe('onion_no_hops');
  });

  it('tells a hop nothing if its data has an unknown even record', () => {
    const { firstPathKey, hops } = blindPath([{ nodeId, data: Uint8Array.of(16, 0) }], sessionKey);
    expect(unblind(firstPathKey, ecdh).decrypt(hops[0]!.encryptedData)).toBeUndefined();
  });

  it('that the sender has cut short delivers no onion message', () => {
    const message = createOnionMessage({ sessionKey, path, records: [] });
    expect(peelOnionMessage(message, ecdh)).toBeUndefined();
    expect(() => peelOnionMessage(message, brokenSigner)).toThrow('the signer is broken');
  });

  it('delivers no onion message if any allowed feature is set', () => {
    const data = encodeRecipientData({ allowedFeatures: Uint8Array.of(1, 0) });
    const message = createOnionMessage({ sessionKey, path: blindPath([{ nodeId, data }], sessionKey), records: [] });
    expect(peelOnionMessage(message, ecdh)).toBeUndefined();
  });

  it('needs its encrypted data in each onion message', () => {
    expect(() => decodeMessagePayload(Uint8Array.of(1, 0))).toThrow('expected encrypted_recipient_data');
  });

  const data = { encryptedRecipientData: filled(1, 1) };
  const terms = { amtToForwardMsat: 1n, outgoingCltvValue: 1 };

  it.each([
    ['an amount for a hop inside it', decodeBlindedForwardPayload, { ...data, ...terms }, 2n, 0],
    ['a hop inside it without data', decodeBlindedForwardPayload, { currentPathKey: nodeId }, 10n, 0],
    [
      'a channel at its end',
      decodeBlindedFinalPayload,
      { ...data, ...terms, totalAmountMsat: 1n, shortChannelId: 1n },
      6n,
      6,
    ],
    ['an end without the total', decodeBlindedFinalPayload, { ...data, ...terms }, 18n, 0],
    ['a path key outside it', decodeFinalPayload, { ...terms, currentPathKey: nodeId }, 12n, 6],
  ])('refuses %s', (_, read, payload, tlvType, offset) => {
    expect(thrownBy(() => read(encodePayload(fake(payload))))?.failure).toMatchObject({ tlvType, offset });
  });
});

it("has custom records from type 65,536 on, except keysend's", () => {
  expect([65_535n, 65_536n, 5_482_373_484n].map(isCustomType)).toEqual([false, true, false]);
});

it('takes 21 million bitcoin as the amount of a payload', () => {
  const payload = { amtToForwardMsat: 2_100_000_000_000_000_000n, outgoingCltvValue: 1 };
  expect(decodeFinalPayload(encodePayload(payload))).toEqual(payload);
});

describe('a stand-in in a journal', () => {
  it('replaces 96 bytes or more, and keeps their length and digest', () => {
    expect(toPlaceholder(filled(7, 95))).toEqual(filled(7, 95));
    const standIn = toPlaceholder(filled(7, 96));
    expect([standIn.length, isPlaceholder(standIn), digestOf(standIn)]).toEqual([96, true, sha256(filled(7, 96))]);
    expect(toPlaceholder(standIn.slice())).toEqual(standIn);
  });

  it('is known by its length, its mark and its zeros together', () => {
    const standIn = toPlaceholder(filled(7, 96));
    expect([standIn.subarray(0, 95), standIn.with(32, 0), standIn.with(33, 1)].map(isPlaceholder)).toEqual([
      false,
      false,
      false,
    ]);
  });
});
