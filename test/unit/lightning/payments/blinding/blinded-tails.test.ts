import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { secp256k1 } from '../../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import type { BlindedPath, BlindedPayInfo, PayablePath } from '../../../../../protocols/onion/blinded-path.ts';
import { blindPath, unblind } from '../../../../../protocols/onion/blinding.ts';
import {
  encodeRecipientData,
  type PaymentRelay,
  type RecipientData,
} from '../../../../../protocols/onion/recipient-data.ts';
import { MAX_MSAT } from '../../../../../protocols/units.ts';
import { encodeFeatureBits } from '../../../../../protocols/wire/features.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import {
  blindedTails,
  MAX_BLINDED_PATHS,
  type PathReader,
} from '../../../../../src/lightning/payments/blinding/blinded-tails.ts';
import type { OwnChannel } from '../../../../../src/lightning/payments/switch/directory.ts';
import { ChannelGraph } from '../../../../../src/lightning/routing/graph/channel-graph.ts';
import { MissionControl } from '../../../../../src/lightning/routing/liquidity/mission-control.ts';
import { Router } from '../../../../../src/lightning/routing/router.ts';
import { connect, localChannel, nodeNamed } from '../../../../harness/graph/graph.ts';

function party(number: number) {
  const secret = new Uint8Array(32).fill(number);
  const key = secp256k1.publicKey(secret);
  return { key, nodeId: hexOf(key), ecdh: (point: Uint8Array) => secp256k1.ecdh(point, secret) };
}
const [payer, peer, payee] = [party(1), party(2), party(3)];

/** The payer has the unannounced channel 7 with its peer, and knows the channel 8 from gossip. */
const graph = new ChannelGraph();
connect(graph, 8n, 'yves', 'zoe');
const reader: PathReader = {
  nodeId: payer.nodeId,
  signer: payer,
  directory: {
    byShortChannelId: (id) => (id === 7n ? ({ peer: peer.nodeId } as OwnChannel) : undefined),
    hasRouteBlinding: () => true,
  },
  router: new Router({
    self: payer.nodeId,
    chainHash: new Uint8Array(32),
    graph,
    liquidity: new MissionControl(new VirtualClock(0)),
    localChannels: () => [localChannel(7n, '', { peer: peer.nodeId })],
  }),
};

const paymentRelay: PaymentRelay = { cltvExpiryDelta: 40, feeBaseMsat: 1_000n, feeProportionalMillionths: 100 };
const END: RecipientData = { pathId: Uint8Array.of(1, 2, 3) };

function through(
  hops: readonly [ReturnType<typeof party>, RecipientData][],
  terms: Partial<BlindedPayInfo> = {},
): PayablePath {
  const clear = hops.map(([{ key }, data]) => ({ nodeId: key, data: encodeRecipientData(data) }));
  const limits = { htlcMinimumMsat: 1n, htlcMaximumMsat: 5_000n, features: new Uint8Array() };
  return {
    path: blindPath(clear, new Uint8Array(32).fill(9)),
    payInfo: { ...paymentRelay, cltvExpiryDelta: 58, ...limits, ...terms },
  };
}

const good = through([
  [peer, { shortChannelId: 9n, paymentRelay }],
  [payee, END],
]);
const changed = (path: Partial<BlindedPath>): PayablePath => ({ ...good, path: { ...good.path, ...path } });
const tailsOf = (...paths: PayablePath[]) => blindedTails(paths, 1_000n, reader);

describe('the blinded paths of an invoice', () => {
  it('may name their first node by a channel of the graph or of the payer', () => {
    const at = (shortChannelId: bigint, direction: 0 | 1) =>
      tailsOf(changed({ firstNode: { shortChannelId, direction } }))[0]?.introduction;
    expect([at(8n, 0), at(8n, 1)]).toEqual([nodeNamed('yves'), nodeNamed('zoe')]);
    const ofPeer = peer.nodeId < payer.nodeId ? 0 : 1;
    expect(at(7n, ofPeer)).toBe(peer.nodeId);
    expect(reader.router.nodeAt({ shortChannelId: 7n, direction: ofPeer === 0 ? 1 : 0 })).toBe(payer.nodeId);
  });

  it.each<[string, RecipientData]>([
    ['a channel', { shortChannelId: 7n, paymentRelay }],
    ['a node', { nextNodeId: peer.key, paymentRelay }],
  ])('go on at the next node if the payer is the first and is told %s', (_, data) => {
    const [tail] = tailsOf(
      through([
        [payer, data],
        [peer, END],
      ]),
    );
    expect(tail).toMatchObject({
      introduction: peer.nodeId,
      isEntered: true,
      policy: { feeBaseMsat: 0, feeProportionalMillionths: 0, cltvExpiryDelta: 18 },
    });
    expect(unblind(tail!.pathKey, peer.ecdh).decrypt(tail!.hops[0]!.encryptedData)).toEqual(END);
  });

  it("cost the payer exactly what the hops after its own ask, by BOLT 4's sums", async () => {
    const rate = fc.nat({ max: 2_000_000 });
    await fc.assert(
      fc.property(fc.nat({ max: 1e8 }), rate, fc.nat({ max: 1e8 }), rate, (ownBase, ownRate, base, restRate) => {
        const up = (product: bigint): bigint => (product + 999_999n) / 1_000_000n;
        const own = { cltvExpiryDelta: 40, feeBaseMsat: BigInt(ownBase), feeProportionalMillionths: ownRate };
        const total = {
          feeBaseMsat: own.feeBaseMsat + up(BigInt(base) * BigInt(1_000_000 + ownRate)),
          feeProportionalMillionths: ownRate + restRate + Number(up(BigInt(ownRate) * BigInt(restRate))),
        };
        const [tail] = tailsOf(
          through(
            [
              [payer, { shortChannelId: 7n, paymentRelay: own }],
              [peer, {}],
              [payee, END],
            ],
            total,
          ),
        );
        expect(tail?.policy).toMatchObject({ feeBaseMsat: base, feeProportionalMillionths: restRate });
      }),
      { numRuns: 50 },
    );
  });

  it('have no maximum where lnd writes 0', () => {
    expect(tailsOf(through([[payee, END]], { htlcMaximumMsat: 0n }))[0]?.policy.htlcMaximumMsat).toBe(MAX_MSAT);
  });

  it('are used up to a number, and with an unknown odd feature', () => {
    const odd = { ...good, payInfo: { ...good.payInfo, features: encodeFeatureBits([101]) } };
    expect(tailsOf(...Array.from({ length: 50 }, () => odd))).toHaveLength(MAX_BLINDED_PATHS);
  });

  it.each<[string, PayablePath]>([
    ['requires a feature', { ...good, payInfo: { ...good.payInfo, features: encodeFeatureBits([100]) } }],
    ['begins at a channel that this node does not know', changed({ firstNode: { shortChannelId: 1n, direction: 0 } })],
    ['begins at this node with data that it cannot use', changed({ firstNode: payer.key })],
    [
      'begins at this node with data that it cannot use',
      through([
        [payer, { shortChannelId: 7n }],
        [peer, END],
      ]),
    ],
    [
      'leads over a channel that this node does not have',
      through([
        [payer, { shortChannelId: 6n, paymentRelay }],
        [peer, END],
      ]),
    ],
    ['is too long', through([[payee, { padding: new Uint8Array(1_250) }]])],
  ])('leave out one that %s, and say so if there is no other', (why, bad) => {
    expect(tailsOf(bad, good).map(({ index }) => index)).toEqual([1]);
    const refusal = { code: 'paths_unusable', message: expect.stringContaining(`path 1 ${why}`) };
    expect(() => tailsOf(bad)).toThrow(expect.objectContaining(refusal));
  });

  it.each<[string, PayablePath]>([
    ['at once', through([[payer, END]])],
    [
      'after a hop for padding',
      through([
        [payer, { nextNodeId: payer.key, paymentRelay }],
        [payer, END],
      ]),
    ],
  ])('are refused if one ends at the payer %s', (_, own) => {
    expect(() => tailsOf(good, own)).toThrow(expect.objectContaining({ code: 'payee_is_self' }));
  });
});
