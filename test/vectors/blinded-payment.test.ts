import { fromString } from 'uint8arrays/from-string';
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { OnionPayloadError } from '../../protocols/onion/errors.ts';
import {
  decodeBlindedFinalPayload,
  decodeBlindedForwardPayload,
  decodeFinalPayload,
  encodePayload,
  type HopPayload,
} from '../../protocols/onion/payload.ts';
import { createOnion } from '../../protocols/onion/sphinx.ts';
import vector from './data/bolt04/blinded-payment-onion-test.json' with { type: 'json' };

const bytes = (hex: string) => fromString(hex, 'hex');

const { generate } = vector;
const data = (index: number) => ({ encryptedRecipientData: bytes(generate.blinded_route.hops[index]!.encrypted_data) });
const final = { ...data(3), amtToForwardMsat: 100_000n, outgoingCltvValue: 749_000, totalAmountMsat: 150_000n };
const payloads: HopPayload[] = [
  { amtToForwardMsat: 110_125n, outgoingCltvValue: 749_150, shortChannelId: 10n },
  { ...data(0), currentPathKey: bytes(generate.blinded_route.first_path_key) },
  data(1),
  data(2),
  final,
];
/** The vector's payloads stand with one byte of length before them. */
const written = generate.full_route.hops.map(({ payload }) => bytes(payload).slice(1));

describe('BOLT 4: blinded-payment-onion-test.json', () => {
  it('writes the payloads and the packet', () => {
    expect(payloads.map((payload) => hexOf(encodePayload(payload)))).toEqual(written.map((each) => hexOf(each)));
    const { packet } = createOnion({
      sessionKey: bytes(generate.session_key),
      associatedData: bytes(generate.associated_data),
      hops: generate.full_route.hops.map(({ pubkey }, index) => ({
        nodeId: bytes(pubkey),
        payload: encodePayload(payloads[index]!),
      })),
    });
    expect(hexOf(packet)).toBe(generate.onion);
  });

  it('reads the payloads', () => {
    expect(written.slice(1, 4).map(decodeBlindedForwardPayload)).toEqual(payloads.slice(1, 4));
    expect(decodeBlindedFinalPayload(written[4]!)).toEqual(final);
  });

  it('refuses each payload in another place, and with a record more or less', () => {
    const customRecords = [{ type: 65_537n, value: Uint8Array.of(1) }];
    const { totalAmountMsat: _total, ...withoutTotal } = final;
    expect(() => decodeBlindedForwardPayload(written[0]!)).toThrow(OnionPayloadError);
    expect(() => decodeBlindedForwardPayload(written[4]!)).toThrow(OnionPayloadError);
    expect(() => decodeBlindedFinalPayload(written[3]!)).toThrow(OnionPayloadError);
    expect(() => decodeFinalPayload(written[4]!)).toThrow(OnionPayloadError);
    expect(() => decodeBlindedFinalPayload(encodePayload({ ...final, customRecords }))).toThrow(/65537/);
    expect(() => decodeBlindedFinalPayload(encodePayload(withoutTotal))).toThrow(/total_amount_msat/);
  });
});
