import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { relayedMsat, totalRelay } from '../../../../../machines/forwarding/blinded-relay.ts';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { Seeded } from '../../../../../src/devnet/testing/seeded.ts';
import { makeInvoice, type InvoiceRequest } from '../../../../../src/lightning/payments/receiving/invoice-maker.ts';
import type {
  ChannelDirectory,
  InboundChannel,
  OwnChannel,
} from '../../../../../src/lightning/payments/switch/directory.ts';
import { DEFAULT_POLICY } from '../../../../harness/payments/fixtures.ts';

const secretOf = (name: string): Uint8Array => sha256(new TextEncoder().encode(name));
const idOf = (name: string): string => hexOf(secp256k1.publicKey(secretOf(name)));

interface World {
  /** This node's channels, by their peers. */
  readonly own: Record<string, Partial<OwnChannel>>;
  /** Others have announced these channels, as `from>to`. */
  readonly graph?: Record<string, Partial<InboundChannel>>;
  readonly withoutBlinding?: readonly string[];
}

function make({ own, graph = {}, withoutBlinding = [] }: World, request: InvoiceRequest = {}) {
  const { htlcMinimumMsat, htlcMaximumMsat, ...fees } = DEFAULT_POLICY;
  const directory: Partial<ChannelDirectory> = {
    currentHeight: () => 500,
    hasRouteBlinding: (nodeId) => !withoutBlinding.map(idOf).includes(nodeId),
    channels: () =>
      Object.entries(own).map(([peer, channel], channelIndex) => ({
        channelIndex,
        shortChannelId: BigInt(channelIndex),
        peer: idOf(peer),
        policy: DEFAULT_POLICY,
        olderFees: [],
        isDisabled: false,
        isUsable: true,
        isAnnounced: true,
        receivableMsat: 43_210_000n,
        inbound: { shortChannelId: BigInt(channelIndex), ...fees },
        inboundLimits: { htlcMinimumMsat, htlcMaximumMsat },
        ...channel,
      })),
    inboundCandidates: (fits) => [...directory.channels!()].filter((each) => !each.isDisabled && fits(each)),
    channelsInto: (nodeId) =>
      Object.entries(graph).flatMap(([ends, channel], index) => {
        const [from = '', to = ''] = ends.split('>').map(idOf);
        return to === nodeId ? [{ ...DEFAULT_POLICY, from, shortChannelId: BigInt(100 + index), ...channel }] : [];
      }),
  };
  const random = new Seeded('paths');
  const signer = { nodeId: secp256k1.publicKey(secretOf('self')), signInvoice: () => expect.unreachable() };
  const options = { currency: 'bcrt', signer, randomBytes: (size: number) => random.bytes(size) } as const;
  const terms = { amountMsat: 1_000_000n, blind: true, ...request };
  const { text, isHidden } = makeInvoice({ ...options, directory: directory as ChannelDirectory }, terms, 1e12);
  const invoice = decodeInvoice(text);
  const paths = invoice.blindedPaths ?? [];
  const names = ['self', ...Object.keys(own), ...Object.keys(graph).flatMap((ends) => ends.split('>'))];
  const begins = paths.map(({ path }) => names.find((name) => idOf(name) === hexOf(path.firstNode as Uint8Array)));
  return { invoice, paths, begins, isHidden };
}

describe('the paths of an invoice', () => {
  it("allow for a peer's highest inbound surcharge, but not for a discount or a prohibitive surcharge", () => {
    const feesWith = (...bases: number[]) => {
      const into = bases.map((baseMsat, index) => [
        `n${index}>a`,
        { feeOnArrival: { baseMsat, proportionalMillionths: 0 } },
      ]);
      return make({ own: { a: {} }, graph: Object.fromEntries(into) }).paths[0]!.payInfo.feeBaseMsat;
    };
    expect(feesWith(-500, 10_001)).toBe(feesWith(0));
    expect(feesWith(100, 2_000, -500)).toBe(feesWith(0) + 2_200n);
  });

  it('begin at the best peer and behind the others, and all look alike', () => {
    const own = { a: {}, b: { receivableMsat: 50_000_000n }, c: {} };
    const graph = { 'x>a': {}, 'y>x': {}, 'y>b': {}, 'y>c': {} };
    const { invoice, paths, begins, isHidden } = make({ own, graph });
    expect([begins, isHidden]).toEqual([['b', 'x', 'c'], true]);
    const shapes = paths.map(({ path }) => path.hops.map(({ encryptedData }) => encryptedData.length));
    expect(shapes).toEqual(paths.map(() => Array(3).fill(shapes[0]![0])));
    expect(hexOf(invoice.payeeNodeId)).not.toBe(idOf('self'));
    expect([invoice.paymentSecret, invoice.routeHints]).toEqual([undefined, []]);
  });

  it("ask a tenth more than their channels, and for twice the invoice's amount at most", () => {
    const graph = { 'x>a': { htlcMinimumMsat: 7n }, 'y>x': {} };
    expect(make({ own: { a: {} }, graph }).paths.map(({ payInfo }) => payInfo)).toMatchObject([
      { feeBaseMsat: 1_100n, feeProportionalMillionths: 110, htlcMinimumMsat: 1n, htlcMaximumMsat: 2_000_000n },
      { feeBaseMsat: 2_201n, feeProportionalMillionths: 221, htlcMinimumMsat: 7n, htlcMaximumMsat: 2_000_000n },
    ]);
  });

  const hubs = { 'x>a': {}, 'x>b': {}, 'x>c': {}, 'x>d': {} };
  it.each<[string, Partial<OwnChannel>]>([
    ['brings nothing', { receivableMsat: 0n }],
    ['is closing', { isDisabled: true }],
    ['has no known terms', { inbound: undefined }],
    ['takes no HTLC so small', { inboundLimits: { htlcMinimumMsat: 1_000_001n, htlcMaximumMsat: 9_000_000n } }],
    ['asks more than a path can say', { inbound: { ...DEFAULT_POLICY, shortChannelId: 1n, feeBaseMsat: 2 ** 32 - 1 } }],
  ])('leave out a channel that %s', (_, a) => {
    expect(make({ own: { a, b: {} }, graph: hubs }).begins).toEqual(['b']);
  });

  it('leave out nodes without route blinding, and costly channels of strangers', () => {
    const graph = { ...hubs, 'y>x': {}, 'z>b': { feeProportionalMillionths: 50_000 }, 'y>z': {} };
    expect(make({ own: { a: {}, b: {} }, graph, withoutBlinding: ['a', 'x'] }).begins).toEqual(['b']);
  });

  it('use as many channels as the amount needs, and show one digit of what each can bring', () => {
    const { paths } = make({ own: { a: {}, b: {}, c: {}, d: {} }, graph: hubs }, { amountMsat: 130_000_000n });
    expect(paths.map(({ payInfo }) => payInfo.htlcMaximumMsat)).toEqual(Array(4).fill(40_000_000n));
  });

  it('are not limited by liquidity that is too little now', () => {
    const { paths } = make({ own: { a: { receivableMsat: 0n } }, graph: hubs }, { amountMsat: 45_000_000n });
    expect(paths.map(({ payInfo }) => payInfo.htlcMaximumMsat)).toEqual([DEFAULT_POLICY.htlcMaximumMsat]);
  });

  it('begin at this node if the payer knows it, and at a peer only for an unannounced channel', () => {
    const own = { a: {}, b: { isAnnounced: false } };
    expect(make({ own, graph: hubs }, { hiding: 'useless' }).begins.slice(0, 2)).toEqual(['self', 'b']);
    expect(make({ own: { a: {} }, graph: hubs }, { hiding: 'useless' }).begins).toEqual(['self']);
  });

  it.each([{ isAnnounced: false }, { receivableMsat: 900_000n }, { isUsable: false }])(
    'begin at peers, although the payer knows this node, if no announced channel can bring the amount: %o',
    (a) => {
      const own = { a, b: { isAnnounced: false, receivableMsat: 50_000_000n } };
      const { begins } = make({ own, graph: hubs }, { hiding: 'useless' });
      expect([begins[0], begins.includes('self')]).toEqual(['b', false]);
    },
  );

  it('of a node without an announced channel begin only at its peers, since lnd would drop those beside an own path', () => {
    expect(make({ own: { b: { isAnnounced: false } } })).toMatchObject({ begins: ['b'], isHidden: true });
  });

  it('begin at this node if no peer leads anywhere else, unless that is forbidden', () => {
    const own = { a: {}, b: { isAnnounced: false } };
    expect(make({ own, graph: { 'self>a': {} } })).toMatchObject({ begins: ['self', 'b'], isHidden: false });
    expect(make({ own: {} })).toMatchObject({ begins: ['self'], isHidden: false });
    expect(make({ own }, { hiding: 'required' })).toMatchObject({ begins: ['a', 'b'], isHidden: true });
    expect(() => make({ own: {} }, { hiding: 'required' })).toThrow(
      expect.objectContaining({ code: 'no_blinded_path' }),
    );
  });
});

describe('the fees of a path', () => {
  it("add up as in BOLT 4's blinded-payment-onion-test.json, where 110,125 msat become 100,000", () => {
    const hops = [
      { cltvExpiryDelta: 50, feeProportionalMillionths: 0, feeBaseMsat: 10_000n },
      { cltvExpiryDelta: 75, feeProportionalMillionths: 150, feeBaseMsat: 100n },
      { cltvExpiryDelta: 25, feeProportionalMillionths: 100, feeBaseMsat: 0n },
    ];
    expect(totalRelay(hops)).toEqual({ cltvExpiryDelta: 150, feeProportionalMillionths: 251, feeBaseMsat: 10_100n });
    expect(hops.reduce(relayedMsat, 110_125n)).toBe(100_000n);
  });

  it('leave the payee its amount, though the payer rounds them down', async () => {
    const hop = fc.record({
      cltvExpiryDelta: fc.constant(0),
      feeProportionalMillionths: fc.nat(2_000_000),
      feeBaseMsat: fc.bigInt(0n, 100_000n),
    });
    const property = fc.property(fc.array(hop, { maxLength: 4 }), fc.bigInt(1n, 10n ** 12n), (hops, amountMsat) => {
      const { feeBaseMsat, feeProportionalMillionths } = totalRelay(hops);
      const sentMsat = amountMsat + feeBaseMsat + (amountMsat * BigInt(feeProportionalMillionths)) / 1_000_000n;
      return hops.reduce(relayedMsat, sentMsat) >= amountMsat;
    });
    await fc.assert(property, { seed: 22, numRuns: 1_000 });
  });
});
