// @module-tag long
import { describe, expect, it } from 'vitest';
import { meshTest } from '../../src/devnet/testing/fixtures/vitest.ts';
import { CALM, described, fileWith, TOWN, type Link } from '../harness/graph/described.ts';
import { nodeNamed } from '../harness/graph/graph.ts';
import { AMOUNT, codesOf, HUB, town } from '../harness/graph/town.ts';
import { meshFor } from '../harness/mesh/test-meshes.ts';

const FAR = nodeNamed('far');
const TWO = [
  ['alice', HUB, 5_000_000n],
  ['bob', FAR, 5_000_000n],
] as const;

describe('stand-ins', () => {
  it('pays over a live LSP of which four channels are disabled', async () => {
    const links = [0, 1, 2, 3, 4].flatMap((index): Link[] => [
      ['hub', `peer${index}`],
      [`peer${index}`, 'lsp', { fee_rate_milli_msat: index === 4 ? '3000' : '1' }],
    ]);
    const { network, pay } = await town({}, [...links, ['lsp', 'shop']]);
    for (const place of [1, 3, 5, 7]) network.channel(`80000${place}x1x1`).set({ offline: true });
    const payment = await pay();
    expect(payment.status, `${codesOf(payment)}: ${payment.failure?.message}`).toBe('succeeded');
  });

  it('waits for the second part of a payment as a whole node does', async () => {
    const { alice, network } = await town();
    const { invoice } = await network.node('shop').invoice({ amountMsat: AMOUNT });
    const via = ['hub', 'cheap', 'shop'].map((name) => network.node(name).nodeId);
    const half = () => alice.sendroute({ target: invoice, via, amountMsat: AMOUNT / 2n } as never);
    const first = half();
    await new Promise((resolve) => setTimeout(resolve, 500));
    const second = await half();
    expect([codesOf(await first), codesOf(second)].flat()).not.toContain('mpp_timeout');
    expect(network.node('shop').receivedMsat(second.paymentHash)).toBe(AMOUNT);
  });

  it('keeps a hold while traffic runs', async () => {
    const { network, begin } = await town();
    network.node('shop').set({ heldSeconds: 86_400 });
    await begin();
    await network.traffic({ payments: 1, payers: ['hub'], payees: ['cheap'], maxAmountMsat: 1_000_000n });
    expect(network.held()).toHaveLength(1);
  });

  it('issues new payment hashes after snapshots and warps', async () => {
    const { mesh, network } = await town();
    const hashes = [];
    for (const step of [() => mesh.snapshot(), () => mesh.snapshot(), () => mesh.warp('1h'), () => mesh.snapshot()]) {
      hashes.push((await network.node('shop').invoice()).paymentHash);
      await step();
    }
    expect(new Set(hashes).size).toBe(4);
  });

  it.each(['snapshot', 'restart'])('spreads a new fee between gateways after a %s', async (step) => {
    const { mesh, alice, channelOf } = await town({ channels: TWO });
    await (step === 'snapshot' ? mesh.snapshot() : mesh.restart(FAR));
    await mesh.node('bob').setpolicy({ feeBaseMsat: 4_321n });
    await mesh.wait(600_000);
    const { shortChannelId } = await channelOf('bob');
    const known = (await alice.graph()).channels.find((each) => each.shortChannelId === shortChannelId)!;
    expect([known.policy1?.feeBaseMsat, known.policy2?.feeBaseMsat].map(Number)).toContain(4_321);
  });

  it('adds a channel after a snapshot', async () => {
    const { mesh, isSound } = await town({ channels: TWO });
    await mesh.snapshot();
    await mesh.addChannel(['bob', FAR]);
    await isSound();
  });

  it.each([
    ['alice', AMOUNT],
    ['hub', AMOUNT],
    ['alice', 100_000n],
    ['hub', 100_000n],
  ])('is sound after %s force closes over a held HTLC of %s msat', async (name, amountMsat) => {
    const { mesh, alice, network, begin, isSound, channelOf } = await town();
    network.node('shop').set({ heldSeconds: 86_400 });
    const { paymentHash } = await begin(amountMsat);
    await mesh.node(name).close({ channel: (await channelOf()).channelId, force: true });
    await mesh.mine(10);
    await isSound();
    expect((await alice.payment({ paymentHash })).status).not.toBe('inFlight');
  });

  it('ends a hold before it expires while the gateway is down', async () => {
    const { mesh, alice, network, begin, isSound } = await town();
    network.node('shop').set({ heldSeconds: 3_600 });
    const { paymentHash } = await begin();
    await mesh.kill(HUB);
    for (let blocks = 0; blocks < 300; blocks += 20) await mesh.mine(20);
    await mesh.settle();
    expect
      .soft([(await alice.payment({ paymentHash })).status, network.node('shop').receivedMsat(paymentHash)])
      .toEqual(['failed', undefined]);
    await isSound();
  });

  it.each([
    ['settle', 'alice'],
    ['settle', 'hub'],
    ['cancel', 'alice'],
    ['cancel', 'hub'],
    ['dust', 'hub'],
    ['down', 'alice'],
  ])('pays a hold invoice across a force close: %s, %s', async (how, name) => {
    const { mesh, alice, network, isSound, channelOf } = await town();
    const { invoice, paymentHash } = await alice.holdinvoice({ amountMsat: how === 'dust' ? 100_000n : AMOUNT });
    let status = 'pending';
    void network
      .node('far')
      .pay({ invoice })
      .then(
        (paid) => (status = paid.status),
        () => {},
      );
    await mesh.wait(5_000);
    if (how === 'down') await mesh.kill(HUB);
    await mesh.node(name).close({ channel: (await channelOf()).channelId, force: true });
    await mesh.mine(1);
    await (how === 'cancel' ? alice.cancelinvoice({ paymentHash }) : alice.settleinvoice({ paymentHash })).catch(
      () => {},
    );
    if (how === 'down') for (let i = 0; i < 12; i++) await mesh.mine(20);
    await isSound();
    expect(status).not.toBe('pending');
  });

  it('rebalances, probes, splices and reorgs', async () => {
    const { mesh, alice, network, isSound, begin } = await town({
      channels: [['alice', HUB, 5_000_000n], { from: 'alice', to: FAR, contributionSat: 500_000n }],
    });
    const [a, b] = (await alice.channels()).channels;
    expect((await alice.rebalance({ amountMsat: AMOUNT, from: a!.channelId, to: b!.channelId })).status).toBe(
      'succeeded',
    );
    await alice.probe({ target: network.node('shop').nodeId, amountMsat: AMOUNT } as never);
    network.node('shop').set({ heldSeconds: 86_400 });
    await begin();
    for (const { channelId } of [a!, b!]) await alice.spliceIn({ channel: channelId, amountSat: 100_000n });
    await mesh.mine(2);
    await mesh.reorg(2);
    await mesh.mine(20);
    await mesh.wait(120_000);
    expect(
      (await network.node('cheap').pay({ invoice: (await alice.invoice({ amountMsat: AMOUNT })).invoice })).status,
    ).toBe('succeeded');
    await isSound();
  });

  it.each([false, true])('pays an offer across the graph, private: %s', async (isPrivate) => {
    const { mesh, alice, isSound } = await town({
      channels: [['alice', HUB], { from: 'bob', to: FAR, private: isPrivate }],
    });
    const { offer } = await mesh.node('bob').offer({ amountMsat: AMOUNT, description: 'x' });
    const paying = alice.pay({ invoice: offer });
    paying.catch(() => {});
    await mesh.wait(100_000);
    expect((await paying).status).toBe('succeeded');
    await isSound();
  });

  it('pays between stand-ins and gateways', async () => {
    const { alice, network, pay, isSound } = await town({ channels: TWO });
    expect((await pay('hub')).status).toBe('succeeded');
    expect((await pay('far')).status).toBe('succeeded');
    expect(
      (await network.node('hub').pay({ invoice: (await alice.invoice({ amountMsat: AMOUNT })).invoice })).status,
    ).toBe('succeeded');
    const { invoice } = await network.node('shop').invoice({ amountMsat: AMOUNT });
    const both = await Promise.all([
      network.node('cheap').pay({ invoice }),
      network.node('costly').pay({ invoice }),
      alice.pay({ invoice }),
    ]);
    expect(both.filter(({ status }) => status === 'succeeded')).toHaveLength(1);
    await isSound();
  });

  it('counts keysend to a gateway as received', async () => {
    const { alice, network } = await town();
    const { paymentHash, status } = await alice.keysend({ nodeId: network.node('hub').nodeId, amountMsat: AMOUNT });
    expect([status, network.node('hub').receivedMsat(paymentHash)]).toEqual(['succeeded', AMOUNT]);
  });

  it.each([
    [-500, -50],
    [500, 900],
    [-2147483648, -2147483648],
  ])('pays with inbound fees %s %s', async (base, ppm) => {
    const fee = { inbound_fee_base_msat: base, inbound_fee_rate_milli_msat: ppm };
    const { alice, network, pay, isSound } = await town(
      {},
      [...TOWN, TOWN[1]!].map(([a, b]): Link => [a, b, fee, fee]),
    );
    expect(codesOf(await pay('far'))).toEqual(['succeeded']);
    expect(
      await network.node('far').pay({ invoice: (await alice.invoice({ amountMsat: AMOUNT })).invoice }),
    ).toMatchObject({ status: 'succeeded', numAttempts: 1 });
    await isSound();
  });

  it('works with unreliable', async () => {
    const { mesh, network, isSound } = await town({
      unreliable: { seed: 'a', nodes: ['alice'], faults: ['lateEvent'] },
    });
    await mesh.addChannel(['alice', FAR]);
    await mesh.kill(HUB);
    await network.traffic({ payments: 3 });
    await isSound();
  });
});

describe('a mesh with a graph', () => {
  it.each([20, 60])('is sound after a force close over a held dust HTLC and %s blocks', async (blocks) => {
    const { mesh, alice, network, begin, isSound, channelOf } = await town();
    network.node('hub').set({ heldSeconds: 86_400 });
    await begin(100_000n);
    await alice.close({ channel: (await channelOf()).channelId, force: true });
    for (let i = 0; i < blocks; i += 10) await mesh.mine(10);
    await isSound();
  });

  it('pays after a warp of two months', async () => {
    const { mesh, alice, network, pay, isSound } = await town({ channels: TWO });
    await mesh.warp('60 days');
    await mesh.wait(3_600_000);
    expect((await pay()).status).toBe('succeeded');
    expect(
      (await network.node('shop').pay({ invoice: (await alice.invoice({ amountMsat: AMOUNT })).invoice })).status,
    ).toBe('succeeded');
    await isSound();
  });

  it('is sound when the gateway pays its peer and the peer holds', async () => {
    const { mesh, network, isSound } = await town({
      channels: [
        ['alice', HUB],
        ['alice', FAR],
      ],
    });
    await mesh.hold('alice', {});
    await network.traffic({
      payments: 12,
      payers: ['hub'],
      payees: ['far'],
      minAmountMsat: 1_000_000n,
      maxAmountMsat: 2_000_000n,
    });
    await mesh.snapshot();
    await isSound();
  });

  it('ends the payment of a stand-in whose gateway is removed', async () => {
    const { mesh, alice, network, channelOf } = await town();
    const { invoice, paymentHash } = await alice.holdinvoice({ amountMsat: AMOUNT });
    let status = 'pending';
    void network
      .node('far')
      .pay({ invoice })
      .then(
        (paid) => (status = paid.status),
        () => {},
      );
    await mesh.wait(5_000);
    await alice.close({ channel: (await channelOf()).channelId, force: true });
    await mesh.mine(1);
    await mesh.removeNode('hub');
    await alice.cancelinvoice({ paymentHash }).catch(() => {});
    await mesh.settle();
    expect([status, await mesh.faults()]).toEqual(['failed', []]);
  });

  it('follows the chain without a gateway', async () => {
    const { mesh, alice, network, isSound } = await town({ channels: TWO });
    await mesh.kill(FAR);
    await mesh.mine(100);
    await mesh.restart(FAR);
    await mesh.wait(20_000);
    expect(
      (await network.node('shop').pay({ invoice: (await alice.invoice({ amountMsat: AMOUNT })).invoice })).numAttempts,
    ).toBe(1);
    await isSound();
  });

  it.each(['network', 'stop', 'Alice', '1ML.com', '⚡'])('has a gateway with the alias %s', async (alias) => {
    const graph = described(TOWN);
    graph.nodes[0]!.alias = alias;
    const mesh = await meshFor({ graph: fileWith(graph), seed: 1, channels: [['alice', HUB]] });
    expect(mesh.node(HUB).nodeId).toBe(mesh.network.node(alias).nodeId);
    expect(mesh.alice.nodeId).not.toBe(mesh.node(HUB).nodeId);
  });
});

describe('a payer', () => {
  it('pays over a live LSP that has lost four peers, without a graph', async () => {
    const peers = ['p0', 'p1', 'p2', 'p3', 'p4'];
    const toLsp = peers.map((from) => ({
      from,
      to: 'lsp',
      policies: { [from]: { feePpm: from === 'p4' ? 3_000 : 1 } },
    }));
    const mesh = await meshFor({
      seed: '1',
      channels: [...peers.map((peer) => ['alice', peer] as const), ...toLsp, ['lsp', 'shop']],
    });
    for (const peer of peers.slice(0, 4)) await mesh.cut(peer, 'lsp');
    const { invoice } = await mesh.node('shop').invoice({ amountMsat: AMOUNT });
    const payment = await mesh.node('alice').pay({ invoice });
    expect(payment.status, `${codesOf(payment)}: ${payment.failure?.message}`).toBe('succeeded');
  });

  it('pays a blinded invoice behind a private channel to another gateway', async () => {
    const { mesh, alice } = await town({ channels: [['alice', HUB], { from: 'bob', to: FAR, private: true }] });
    const { invoice } = await mesh.node('bob').invoice({ amountMsat: AMOUNT, blind: true });
    expect((await alice.pay({ invoice })).status).toBe('succeeded');
  });

  it('pays an offer behind a private channel to its own gateway', async () => {
    const { mesh, alice } = await town({
      channels: [
        { from: 'alice', to: HUB, private: true },
        { from: 'bob', to: HUB, private: true },
      ],
    });
    const { offer } = await mesh.node('bob').offer({ amountMsat: AMOUNT, description: 'x' });
    expect((await alice.pay({ invoice: offer })).status).toBe('succeeded');
  });
});

const withMainnet = meshTest({
  seed: '1',
  graph: 'mainnet',
  model: CALM,
  channels: [['alice', '03864ef025fde8fb587d989186ce6a4a186895ee44a926bfc370e2c366597a3f8f']],
});
for (const turn of [1, 2])
  withMainnet(`a graph in a fixture, test ${turn}`, async ({ mesh }) => {
    const payee = mesh.network!.nodes()[5]!;
    expect((await mesh.alice.pay({ invoice: (await payee.invoice({ amountMsat: AMOUNT })).invoice })).status).toBe(
      'succeeded',
    );
    payee.set({ offline: true });
  });
