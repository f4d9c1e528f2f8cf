// @module-tag long
/** Tries inbound fees beside multi-part payments, route hints, probes, given routes, circles and splices. */
import { describe, expect, it } from 'vitest';
import { totalFeeMsat, type InboundFee } from '../../protocols/gossip/inbound-fee.ts';
import type { TestNode } from '../../src/devnet/testing/testing.ts';
import { netsOf } from '../harness/books/books.ts';
import { hostedMesh } from '../harness/mesh/test-meshes.ts';

const MINUTE = 60_000;
const HALVED = { capacitySat: 1_000_000n, pushMsat: 500_000_000n };
const WIDE = { capacitySat: 4_000_000n, pushMsat: 1_000_000_000n };
const amountMsat = 10_000_000n;
const FEES = { feeBaseMsat: 5_000n, feeProportionalMillionths: 0 };

async function meshOf(channels: Parameters<typeof hostedMesh>[1]['channels']) {
  const { mesh, host } = await hostedMesh('inbound fees', { channels });
  const [alice, bob, carol] = ['alice', 'bob', 'carol'].map((name) => mesh.node(name)) as [
    TestNode,
    TestNode,
    TestNode,
  ];
  await bob.setpolicy(FEES);
  await mesh.wait(11 * MINUTE);
  const inside = () => host.simulated('bob').node;
  /** Bob's updates stop reaching the others, as they do for a while on the real network. */
  const muteBob = (): void => void (inside().gossip.publish = () => {});
  /** Announces any inbound fee on bob's channel with alice, as lnd may. */
  const announce = async (inboundFee: InboundFee): Promise<void> => {
    const channel = inside().channels.ofPeer(alice.nodeId)[0]!;
    inside().policies.set(channel.index, { inboundFee });
    inside().announcements.update(channel);
    await mesh.wait(2 * MINUTE);
  };
  const bill = async (payee: TestNode, msat = amountMsat) => (await payee.invoice({ amountMsat: msat })).invoice;
  return { mesh, alice, bob, carol, muteBob, announce, bill };
}

const storyOf = ({ status, attempts }: Awaited<ReturnType<TestNode['pay']>>): string =>
  `${status} after ${attempts.map((each) => each.failure?.code ?? each.status).join(', ')}`;

describe('a discount that has ended', () => {
  async function ended(channels: Parameters<typeof meshOf>[0], inboundFeeBaseMsat = -2_000n) {
    const world = await meshOf(channels);
    const { mesh, bob, muteBob } = world;
    await bob.setpolicy({ channel: 'alice', inboundFeeBaseMsat });
    await mesh.wait(2 * MINUTE);
    muteBob();
    await bob.setpolicy({ channel: 'alice', inboundFeeBaseMsat: 0n });
    await mesh.wait(11 * MINUTE);
    return world;
  }
  const FORK = [
    { from: 'alice', to: 'bob', ...WIDE },
    { from: 'bob', to: 'carol', ...HALVED },
    { from: 'bob', to: 'dave', ...HALVED },
    { from: 'dave', to: 'carol', ...HALVED },
  ];

  it('costs a payment in one part one more attempt', async () => {
    const { alice, carol, bill } = await ended(FORK);
    expect(storyOf(await alice.pay({ invoice: await bill(carol) }))).toBe(
      'succeeded after fee_insufficient, succeeded',
    );
  });

  it.each([0n, -2_000n])('of %s msat does not fail a payment in two parts', async (discountMsat) => {
    const { mesh, alice, carol, bob, bill } = await ended(
      [
        { from: 'alice', to: 'bob', ...WIDE },
        { from: 'bob', to: 'carol', capacitySat: 100_000n, pushMsat: 0n },
        { from: 'bob', to: 'dave', capacitySat: 100_000n, pushMsat: 0n },
        { from: 'dave', to: 'carol', capacitySat: 100_000n, pushMsat: 0n },
      ],
      discountMsat,
    );
    const { paymentHash } = await alice.pay({ invoice: await bill(carol, 120_000_000n) });
    await mesh.wait(2 * MINUTE);
    expect(storyOf(await alice.payment({ paymentHash }))).toMatch(/^succeeded/);
    expect((await bob.forwards({ status: 'settled' })).total).toBeGreaterThan(1);
  });

  it('is learnt before a route hint', async () => {
    const { alice, carol, bill } = await ended([FORK[0]!, { ...FORK[1]!, private: true }]);
    expect(await alice.pay({ invoice: await bill(carol) })).toMatchObject({ status: 'succeeded', feeMsat: 5_000n });
  });

  it('is learnt by a probe and by a rebalance', async () => {
    const { alice, carol } = await ended([...FORK.slice(0, 2), { from: 'carol', to: 'alice', ...HALVED }]);
    expect((await alice.rebalance({ amountMsat, from: 'bob' })).status).toBe('succeeded');
    const probe = await alice.probe({ target: carol.nodeId, amountMsat: 495_000_000n - 10_000_000n });
    expect(probe.status).toBe('arrived');
  });
});

describe('a fee that has risen', () => {
  it('does not cost a payment in two parts its discount', async () => {
    const { mesh, alice, bob, carol, muteBob, bill } = await meshOf([
      { from: 'alice', to: 'bob', ...HALVED },
      { from: 'alice', to: 'dave', ...HALVED },
      { from: 'dave', to: 'bob', ...WIDE },
      { from: 'bob', to: 'carol', ...WIDE },
    ]);
    await bob.setpolicy({ inboundFeeBaseMsat: -2_000n });
    await mesh.wait(2 * MINUTE);
    muteBob();
    await bob.setpolicy({ channel: 'carol', feeBaseMsat: 6_000n });
    await mesh.wait(11 * MINUTE);
    const payment = await alice.pay({ invoice: await bill(carol, 600_000_000n) });
    await mesh.wait(1_000);
    expect(storyOf(payment)).toMatch(/^succeeded/);
    const { forwards } = await bob.forwards({ status: 'settled' });
    expect(new Set(forwards.map(({ feeMsat }) => feeMsat))).toEqual(new Set([4_000n]));
  });
});

describe('an inbound fee', () => {
  const [LEAST, MOST] = [-(2 ** 31), 2 ** 31 - 1];
  it('of any size is priced alike by payments, estimates, probes, given routes and circles', async () => {
    const { mesh, alice, carol, announce, bill } = await meshOf([
      { from: 'alice', to: 'bob', capacitySat: 16_000_000n },
      { from: 'bob', to: 'carol', ...WIDE },
      { from: 'carol', to: 'alice', capacitySat: 1_000_000n },
    ]);
    await carol.setpolicy({ feeBaseMsat: 0n, feeProportionalMillionths: 0 });
    const limit = { maxFeeMsat: 3_000_000_000n };
    const way = { ...limit, firstChannels: ['bob'] };
    const small = 1_000_001n;
    const pairs = [
      [LEAST, LEAST],
      [LEAST, MOST],
      [MOST, LEAST],
      [0, MOST],
      [-1, -1],
      [9_000, -1_000_000],
      [-7_000, 3_333],
    ] as const;
    for (const [baseMsat, proportionalMillionths] of pairs) {
      await announce({ baseMsat, proportionalMillionths });
      const feeMsat = totalFeeMsat(small, FEES.feeBaseMsat, { baseMsat, proportionalMillionths });
      const invoice = await bill(carol, small);
      const fees = [
        await alice.estimatepayment({ invoice, ...way }),
        await alice.probe({ target: invoice, ...way }),
        await alice.sendroute({ target: invoice, via: ['bob'], ...limit }),
      ].map((each) => each.feeMsat);
      expect(fees, `${baseMsat} ${proportionalMillionths}`).toEqual([feeMsat, feeMsat, feeMsat]);
      expect(await alice.rebalance({ amountMsat: small, from: 'bob', ...limit })).toMatchObject({ feeMsat });
    }
    await mesh.settle();
    expect(await mesh.faults()).toEqual([]);
  });

  it('that is a whole discount keeps the books of a spliced channel that follows its balance', async () => {
    const { mesh, alice, bob, carol, bill } = await meshOf([
      { from: 'alice', to: 'bob', ...WIDE },
      { from: 'bob', to: 'carol', ...WIDE },
    ]);
    await bob.setpolicy({ followBalance: true, minPpm: 100, maxPpm: 900, htlcMaximumMsat: 40_000_000n });
    await bob.setpolicy({ channel: 'alice', inboundFeeProportionalMillionths: -1_000_000 });
    await mesh.wait(2 * MINUTE);
    await bob.spliceOut({ channel: 'alice', amountSat: 50_000n });
    const seen = [];
    for (let blocks = 0; blocks < 8; blocks++) {
      const { status, feeMsat } = await alice.pay({ invoice: await bill(carol, blocks === 2 ? 90_000_000n : 1n) });
      seen.push(`${status} ${feeMsat}`);
      await mesh.mine(1);
    }
    expect(new Set(seen)).toEqual(new Set(['succeeded 0']));
    const blind = await carol.invoice({ amountMsat, blind: true });
    const { status, feeMsat } = await alice.pay({ invoice: blind.invoice, maxFeeMsat: 100_000n });
    await mesh.settle();
    expect(status).toBe('succeeded');
    const books = await bob.books({});
    expect([books.isBalanced, netsOf(books).forwardFee]).toEqual([true, feeMsat]);
  });

  it('that is a discount is given up if the node before uses a private parallel channel', async () => {
    const { mesh, alice, bob, carol, bill } = await meshOf([
      { from: 'alice', to: 'dave', ...WIDE },
      { from: 'dave', to: 'bob', capacitySat: 1_000_000n, pushMsat: 900_000_000n },
      { from: 'dave', to: 'bob', ...WIDE, private: true },
      { from: 'bob', to: 'carol', ...WIDE },
    ]);
    const { channelId } = (await bob.channels()).channels.find(({ capacitySat }) => capacitySat === 1_000_000n)!;
    await bob.setpolicy({ channel: channelId, inboundFeeBaseMsat: -2_000n });
    await mesh.wait(2 * MINUTE);
    expect(storyOf(await alice.pay({ invoice: await bill(carol, 200_000_000n) }))).toMatch(/^succeeded/);
  });
});

it('sets a maximum HTLC for all channels while a smaller one waits for its force close', async () => {
  const { mesh, bob } = await meshOf([
    { from: 'bob', to: 'alice', capacitySat: 100_000n },
    { from: 'bob', to: 'carol', ...WIDE },
  ]);
  await bob.close({ channel: 'alice', force: true });
  await mesh.mine(6);
  await expect(bob.setpolicy({ htlcMaximumMsat: 500_000_000n })).resolves.toBeDefined();
});

describe('our own payment to a peer whose blinded path begins at our node', () => {
  it('ignores that forwarding is off', async () => {
    const { mesh, bob, carol } = await meshOf([
      { from: 'alice', to: 'bob', ...HALVED },
      { from: 'bob', to: 'carol', ...HALVED, private: true },
    ]);
    await bob.setpolicy({ channel: carol.nodeId, forwarding: 'off' });
    await mesh.wait(2 * MINUTE);
    const { offer } = await carol.offer({ amountMsat, description: 'bun' });
    const seen = [];
    for (const invoice of [(await carol.invoice({ amountMsat, blind: true })).invoice, offer]) {
      const { status, failure } = await bob.pay({ invoice });
      seen.push(failure?.message ?? status);
    }
    expect(seen).toEqual(['succeeded', 'succeeded']);
  });
});
