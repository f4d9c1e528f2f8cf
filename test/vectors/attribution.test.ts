import { chacha20poly1305 } from '@noble/ciphers/chacha.js';
import * as fc from 'fast-check';
import { concat } from 'uint8arrays/concat';
import { describe, expect, it } from 'vitest';
import { hmacSha256, sha256 } from '../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { attribute, ATTRIBUTION_LENGTH, readHoldTimes, wrapFulfillment } from '../../protocols/onion/attribution.ts';
import { wrapErrorPacket } from '../../protocols/onion/error-packet.ts';
import { deriveKey } from '../../protocols/onion/keys.ts';
import errorVector from './data/bolt04/onion-error-test.json' with { type: 'json' };

interface Sent {
  readonly packet: Uint8Array;
  readonly attribution: Uint8Array | undefined;
}

/** Returns what each hop sends upstream, from the last hop to the first. Each holds the HTLC 100 ms longer. */
function sendBack(secrets: readonly Uint8Array[], packet: Uint8Array, alter = (sent: Sent, _hop: number) => sent) {
  let sent: Sent = { packet, attribution: undefined };
  return [...secrets.entries()].toReversed().map(([hop, secret]) => {
    const attribution = attribute(secret, (secrets.length - hop) * 100, sent.packet, sent.attribution);
    sent = alter({ packet: wrapErrorPacket(secret, sent.packet), attribution }, hop);
    return sent;
  });
}

const read = (secrets: readonly Uint8Array[], sent: readonly Sent[]) =>
  readHoldTimes(secrets, sent.at(-1)!.attribution!, { reason: sent.at(-1)!.packet });

/** The BOLT prints 920 bytes for each hop. These tests hold the SHA-256 of each. */
describe('BOLT 4: the vectors of attribution data', () => {
  const secrets = errorVector.generate.hops.map((hop) => bytesOf(hop.hop_shared_secret));
  const hashes = (sent: readonly Sent[]) => sent.map(({ attribution }) => hexOf(sha256(attribution!)));

  it('makes and reads those of a failure', () => {
    const content = bytesOf(`0140400f0000000000000064000c3500fd84d1fd012c${'80'.repeat(300)}02c0${'00'.repeat(704)}`);
    const sent = sendBack(secrets, concat([hmacSha256(deriveKey('um', secrets[4]!), content), content]));
    expect(hashes(sent)).toEqual([
      '25ff586eab24fa8d3ea4170629269da6d89482b084a2dddf6569bb8695c691d0',
      'c4aad28856fa0e3a7b4a016ca993628fa1be20853ac923317c8847f8ce721806',
      '5706b3765997d4716e76daf8853e552765e92114fc435716638b33fbc8c42d1c',
      '013c69b6b2abc0453348483f8cb81aafb991fb1846b9c4523c2d18522a18abe3',
      '7fe8cee92a9d62492c9ef65d54f363f41563be0050c6bce084fbb0034405646b',
    ]);
    expect(read(secrets, sent)).toEqual([500, 400, 300, 200, 100]);
  });

  it('makes and reads those of a success', () => {
    const sent = sendBack(secrets, new Uint8Array());
    expect(hashes(sent)).toEqual([
      '03fafa645fbc1fd1d623b7900b21e4968b85c02847c623fc667dd66d2718f3f2',
      '559e20750750c4cf807f0d5fdd95077412509c2274466e60560acc63af91741c',
      'b4dc73f0964f4b693c50c171e184ad65b66e02f9f13f3ead33e3b813b3ae7f23',
      '407543c483b29ec88a2cbc9039ef73cd4127e6e537fb297192695fd6cfacd571',
      '7c8edc31d5900c0c8df5393c534cf54fa88d3fd91a6d0760f7353b98feae0587',
    ]);
    expect(read(secrets, sent)).toEqual([500, 400, 300, 200, 100]);
  });

  it('relays and reads those of a success with a fulfillment payload', () => {
    // Runnel never creates a payload, so the test encrypts the payee's records itself.
    const records = bytesOf(`01f5${'00'.repeat(245)}fe0001000103070809`);
    const key = hmacSha256(Buffer.from('fulfillment'), secrets[4]!);
    const fulfillmentPayload = chacha20poly1305(key, new Uint8Array(12)).encrypt(records);
    let sent = { ...wrapFulfillment(secrets[4]!, 100), fulfillmentPayload } as ReturnType<typeof wrapFulfillment>;
    for (const hop of [3, 2, 1, 0])
      sent = wrapFulfillment(secrets[hop]!, (5 - hop) * 100, sent.fulfillmentPayload, sent.attribution);
    expect([sent.fulfillmentPayload!, sent.attribution].map((bytes) => hexOf(sha256(bytes)))).toEqual([
      'd402066089a57d393edfe67616da8ad0c266c1c87aa260061a3e23e42abc4391',
      '19095b268b118e101f2414eb024f5ec3c6361875578dea4c0d7f3c102498dff0',
    ]);
    expect(readHoldTimes(secrets, sent.attribution, sent)).toEqual([500, 400, 300, 200, 100]);
    expect(readHoldTimes(secrets, sent.attribution)).toEqual([]);
  });
});

describe('attribution data', () => {
  const secretsOf = (count: number) => Array.from({ length: count }, (_, hop) => sha256(Uint8Array.of(hop)));
  const packet = new Uint8Array(292).fill(1);
  const routes = fc
    .integer({ min: 1, max: 20 })
    .chain((length) => fc.record({ length: fc.constant(length), hop: fc.nat(length - 1) }));
  const upTo = (count: number, of = count) => Array.from({ length: count }, (_, hop) => (of - hop) * 100);

  it('has the hold times up to the hop that failed', async () => {
    await fc.assert(
      fc.property(routes, ({ length, hop }) => {
        const secrets = secretsOf(length);
        expect(read(secrets, sendBack(secrets.slice(0, hop + 1), packet))).toEqual(upTo(hop + 1));
      }),
    );
  });

  it('ends at the hop whose packet was changed after it signed it', async () => {
    await fc.assert(
      fc.property(routes, fc.nat(packet.length - 1), ({ length, hop }, at) => {
        const secrets = secretsOf(length);
        const garble = (sent: Sent, by: number) =>
          by === hop ? { ...sent, packet: sent.packet.with(at, sent.packet[at]! ^ 1) } : sent;
        expect(read(secrets, sendBack(secrets, packet, garble))).toEqual(upTo(hop, length));
      }),
    );
  });

  it('says nothing if it is noise, and 0 only for a time that is unknown', () => {
    const secrets = secretsOf(1);
    expect(readHoldTimes(secrets, new Uint8Array(ATTRIBUTION_LENGTH))).toEqual([]);
    expect(readHoldTimes(secrets, attribute(secrets[0]!, -5_000))).toEqual([100]);
    expect(readHoldTimes(secrets, attribute(secrets[0]!, undefined))).toEqual([0]);
  });
});
