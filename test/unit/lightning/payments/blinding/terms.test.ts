import { describe, expect, it } from 'vitest';
import { hexOf } from '../../../../../protocols/hex.ts';
import { unblind } from '../../../../../protocols/onion/blinding.ts';
import { signerOf } from '../../../../../src/devnet/testing/simulated/signers.ts';
import { chooseInboundRoutes } from '../../../../../src/lightning/payments/blinding/path-choice.ts';
import { paymentPaths } from '../../../../../src/lightning/payments/blinding/payment-paths.ts';
import { fake, filled, type Fake } from '../../../../harness/fakes.ts';
import { DEFAULT_POLICY } from '../../../../harness/payments/fixtures.ts';

const own = (peer: string, more = {}) => ({
  peer,
  isDisabled: false,
  isUsable: true,
  isAnnounced: true,
  receivableMsat: 5_000n,
  inbound: { shortChannelId: 1n, feeBaseMsat: 0, feeProportionalMillionths: 0, cltvExpiryDelta: 40 },
  inboundLimits: { htlcMinimumMsat: 1n, htlcMaximumMsat: 9_000n },
  ...more,
});

/** `into` has the channels that lead to each peer. Any other node can be reached from `far`. */
function chosen(channels: Fake[], { into, ...wish }: Fake = {}) {
  const channelsInto = (nodeId: string) =>
    (nodeId.length > 1 ? [{ from: 'far' }] : (into ?? [{ htlcMaximumMsat: 1n }])).map((each: object) => ({
      ...DEFAULT_POLICY,
      from: 'hub',
      shortChannelId: 5n,
      ...each,
    }));
  const directory = fake({
    inboundCandidates: (fits) => channels.filter((each) => !each.isDisabled && fits(each)),
    hasRouteBlinding: () => true,
    channelsInto,
  });
  return chooseInboundRoutes(directory, { self: 'self', amountMsat: 1_000n, hiding: 'wanted', ...wish }).map(
    (each) => each.channels.map(({ from }) => from).join('>') || 'self',
  );
}

describe('the channels of blinded paths', () => {
  it.each<Fake[]>([
    ['feeBaseMsat', 1e9, 10_000],
    ['feeProportionalMillionths', 1e9, 5_000],
    ['cltvExpiryDelta', 1_008, 288],
  ])('have a %s of at most %i at a peer, and %i before it', (field, atPeer, before) => {
    const ofPeer = (value: number) => chosen([own('a', { inbound: { ...own('a').inbound, [field]: value } })]);
    const ofOther = (value: number) => chosen([own('a')], { into: [{ [field]: value }] });
    expect([ofPeer(atPeer), ofPeer(atPeer + 1), ofOther(before), ofOther(before + 1)]).toEqual([
      ['a'],
      ['self'],
      ['a', 'hub>a'],
      ['a'],
    ]);
  });

  it.each<Fake[]>([
    [[{ htlcMaximumMsat: 2_000n, htlcMinimumMsat: 1_000n }], ['a', 'hub>a']],
    [[{ htlcMaximumMsat: 1_999n }], ['a']],
    [[{ htlcMinimumMsat: 1_001n }], ['a']],
    [
      [{ from: 'small', htlcMaximumMsat: 2_000n, shortChannelId: 1n }, {}, { from: 'older', shortChannelId: 4n }],
      ['a', 'older>a'],
    ],
    [[{ from: 'self' }, { htlcMaximumMsat: 1n }], ['a']],
  ])('begin before a peer at its largest and oldest channel that carries twice the amount (%#)', (into, paths) => {
    expect(chosen([own('a')], { into })).toEqual(paths);
  });

  const many = (more = {}) => [...'abcdefg'].map((peer) => own(peer, more));
  const hidden = { into: [] };
  it.each<Fake[]>([
    ['three for a small amount', many(), {}, 'a b c'],
    ['as many as the amount needs', many(), { amountMsat: 20_000n }, 'a b c d'],
    ['six at most', many(), { amountMsat: 99_000n }, 'a b c d e f'],
    [
      'six at most where no peer leads on',
      many(),
      { amountMsat: 99_000n, hiding: 'required', ...hidden },
      'a b c d e f',
    ],
    [
      'the online and the large ones first',
      [own('a', { isUsable: false }), own('b', { receivableMsat: 4_000n }), own('c')],
      {},
      'c b a',
    ],
    ['no empty one beside a liquid one', [own('a', { receivableMsat: 1n }), own('b', { receivableMsat: 2n })], {}, 'b'],
    ['an empty one if there is no other', [own('a', { receivableMsat: 0n })], {}, 'a'],
    [
      'none for a payer that knows the node and finds room',
      [own('a', { receivableMsat: 1_000n })],
      { hiding: 'useless' },
      'self',
    ],
    ['none that the peer has disabled', [own('a', { isDisabledByPeer: true })], { hiding: 'useless' }, 'a'],
    ['two unannounced ones beside this node', [own('z'), ...many({ isAnnounced: false })], hidden, 'self a b'],
    [
      'only unannounced ones if the announced one closes',
      [own('z', { isDisabled: true }), ...many({ isAnnounced: false })],
      hidden,
      'a b c',
    ],
  ])('are %s', (_, channels, wish, paths) => expect(chosen(channels, wish).join(' ')).toBe(paths));
});

it("each hop of a blinded path accepts the invoice's expiry, 1008 more blocks, and the deltas of the hops behind it", () => {
  const nodes = ['carol', 'bob', 'alice'].map((name) => signerOf(name).node);
  const channels = [
    { cltvExpiryDelta: 100, htlcMinimumMsat: 7n, htlcMaximumMsat: 5_000n, feeBaseMsat: 0 },
    { cltvExpiryDelta: 41, htlcMinimumMsat: 3n, htlcMaximumMsat: 9_000n, feeBaseMsat: 100 },
  ].map((each, at) => ({ ...each, from: hexOf(nodes[at]!.nodeId), shortChannelId: 1n, feeProportionalMillionths: 0 }));
  const terms = {
    self: hexOf(nodes[2]!.nodeId),
    pathId: filled(1),
    amountMsat: undefined,
    minFinalCltvExpiryDelta: 20,
    expirySeconds: 601,
    blockHeight: 500,
  };
  const { path, payInfo } = paymentPaths([{ channels, receivableMsat: undefined }], terms, () => filled(2))[0]!;
  let pathKey = path.firstPathKey;
  const expiries = nodes.map((node, at) => {
    const keys = unblind(pathKey, (point) => node.ecdh(point));
    const data = keys.decrypt(path.hops[at]!.encryptedData)!;
    pathKey = keys.nextPathKey(data);
    return data.paymentConstraints?.maxCltvExpiry;
  });
  // Three blocks for the expiry at 300 seconds each, and three for the way.
  const last = 500 + 3 + 1_008 + 20 + 3;
  expect(expiries).toEqual([last + 46 + 110, last + 46, last]);
  expect(payInfo).toMatchObject({ cltvExpiryDelta: 179, htlcMinimumMsat: 7n, htlcMaximumMsat: 4_890n });
});
