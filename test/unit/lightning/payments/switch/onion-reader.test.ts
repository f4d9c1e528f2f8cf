/** The rules are those of BOLT 4, "`payload` format" and "Route Blinding". */
import { describe, expect, it } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { blindPath } from '../../../../../protocols/onion/blinding.ts';
import { encodePayload } from '../../../../../protocols/onion/payload.ts';
import { encodeRecipientData, type RecipientData } from '../../../../../protocols/onion/recipient-data.ts';
import { createOnion, type OnionHop } from '../../../../../protocols/onion/sphinx.ts';
import { signerOf } from '../../../../../src/devnet/testing/simulated/signers.ts';
import { readOnion } from '../../../../../src/lightning/payments/switch/onion-reader.ts';
import { fake, filled, type Fake } from '../../../../harness/fakes.ts';

const [us, next] = [signerOf('bob').node, signerOf('alice').node.nodeId];
const FINAL = { amtToForwardMsat: 900n, outgoingCltvValue: 600, totalAmountMsat: 2_000n };
const RELAY = { cltvExpiryDelta: 40, feeProportionalMillionths: 0, feeBaseMsat: 100n };
const FORWARD = { shortChannelId: 5n, paymentRelay: RELAY };
const END = { pathId: filled(4) };

function read(hops: readonly OnionHop[], htlc: object = {}) {
  const { packet } = createOnion({ sessionKey: filled(1), hops, associatedData: filled(2) });
  const details = { amountMsat: 1_000n, cltvExpiry: 700, paymentHash: filled(2), onionRoutingPacket: packet, ...htlc };
  return { ...readOnion(fake(details), us), onionHash: sha256(packet) } as Fake;
}

/** Reads a path with this data for this node's hops. Unless `isLast`, another node's hop follows. */
function readPath(
  own: readonly RecipientData[],
  { isLast = false, isFirst = false, hasKey = isFirst, htlc = {} }: Fake = {},
) {
  const clear = own.map((data) => ({ nodeId: us.nodeId, data: encodeRecipientData(data) }));
  const { firstPathKey, hops } = blindPath(clear, filled(3));
  const onion = hops.map(({ blindedNodeId, encryptedData }, at) => ({
    nodeId: isFirst && at === 0 ? us.nodeId : blindedNodeId,
    payload: encodePayload({
      encryptedRecipientData: encryptedData,
      ...(hasKey && at === 0 && { currentPathKey: firstPathKey }),
      ...(isLast && at === own.length - 1 && FINAL),
    }),
  }));
  const rest = isLast ? [] : [{ nodeId: next, payload: filled(0, 9) }];
  return read([...onion, ...rest], { ...htlc, ...(!isFirst && { pathKey: firstPathKey }) });
}

describe('a hop of a blinded path', () => {
  const toSelf = { nextNodeId: us.nodeId, paymentRelay: RELAY };

  it.each([true, false])(
    'is forwarded less its fee, and names its onion only at the introduction node (%s)',
    (isFirst) => {
      const { instruction, introducedOnionHash, onionHash } = readPath([FORWARD], { isFirst });
      expect(instruction).toMatchObject({ type: 'forward', next: { to: 5n, amountMsat: 900n, cltvExpiry: 660 } });
      expect(introducedOnionHash).toEqual(isFirst ? onionHash : undefined);
    },
  );

  it('may name the next node, and leave it as little as 1 msat and 1 block', () => {
    const { instruction } = readPath([{ nextNodeId: next, paymentRelay: RELAY }], {
      htlc: { amountMsat: 101n, cltvExpiry: 41 },
    });
    expect(instruction.next).toMatchObject({ to: hexOf(next), amountMsat: 1n, cltvExpiry: 1 });
  });

  it.each([
    ['directly', [END]],
    ['behind a dummy hop', [toSelf, END]],
  ])("is received %s, with the hash of its path_id as the payment's secret", (_, own) => {
    const paymentData = { paymentSecret: sha256(filled(4)), totalMsat: 2_000n };
    expect(readPath(own, { isLast: true }).instruction).toMatchObject({ type: 'receive', payload: { paymentData } });
  });

  it('has no dummy hop behind an introduction node', () => {
    expect(readPath([toSelf, END], { isLast: true, isFirst: true }).instruction.type).toBe('forward');
  });

  it.each([
    [800, 800],
    [9_000, 2_716],
  ])('with max_cltv_expiry %i is remembered until block %i', (maxCltvExpiry, lastExpiry) => {
    const paymentConstraints = { maxCltvExpiry, htlcMinimumMsat: 1n };
    expect(readPath([{ ...FORWARD, paymentConstraints }]).lastExpiry).toBe(lastExpiry);
  });

  it.each<[string, RecipientData[], object]>([
    ['has both path keys', [FORWARD], { hasKey: true }],
    ['names no next hop', [{ paymentRelay: RELAY }], {}],
    ['lacks payment_relay', [{ shortChannelId: 5n }], {}],
    ['has a path_id but is not the last', [END], {}],
    ['is the last without a path_id', [FORWARD], { isLast: true }],
    ['leaves no amount', [FORWARD], { htlc: { amountMsat: 100n } }],
    ['leaves no expiry', [FORWARD], { htlc: { cltvExpiry: 40 } }],
    ['breaks its constraints', [{ ...FORWARD, paymentConstraints: { maxCltvExpiry: 699, htlcMinimumMsat: 1n } }], {}],
    ['has a bad hop behind its dummy', [toSelf, {}], { isLast: true }],
    ['has an unreadable onion behind its dummy', [toSelf], {}],
  ])('fails with invalid_onion_blinding if it %s', (_, own, how) => {
    const { instruction, onionHash } = readPath(own, how);
    expect(instruction).toEqual({
      type: 'fail',
      failure: { type: 'invalid_onion_blinding', sha256OfOnion: onionHash },
    });
  });
});

it.each([
  [14, true, 'fail'],
  [14, false, 'fail'],
  [20, true, 'fail'],
])('an empty or unknown even record %i (final hop: %s) is answered by %s', (type, isLast, answer) => {
  const hop = { nodeId: us.nodeId, payload: Uint8Array.of(2, 1, 1, 4, 1, 1, type, 0) };
  const { instruction, lastExpiry } = read(isLast ? [hop] : [hop, { ...hop, nodeId: next }]);
  expect([instruction.type, lastExpiry]).toEqual([answer, 700]);
});
