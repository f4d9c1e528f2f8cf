// @module-tag long
import { createRequire } from 'node:module';
import { describe, expect, it } from 'vitest';
import { readGraph } from '../../../../src/devnet/stand-ins/files/read-graph.ts';
import { KeyedGraph } from '../../../../src/devnet/stand-ins/keyed-graph.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { CALM, described, fileWith, TOWN, type Link } from '../../../harness/graph/described.ts';
import { nodeNamed } from '../../../harness/graph/graph.ts';
import { AMOUNT, codesOf, HUB, town } from '../../../harness/graph/town.ts';
import { hostedMesh, meshFor, PAIR } from '../../../harness/mesh/test-meshes.ts';

const lnService = createRequire(import.meta.url)('ln-service');
const { authenticatedLndGrpc, getNetworkGraph, getRouteToDestination, pay: lndPay, payViaRoutes } = lnService;
const CHEAP_SHOP = '800001x1x1';

describe('a stand-in', () => {
  it('forwards for its fee, and moves its hidden balance', async () => {
    const { network, pay, isSound } = await town();
    const payment = await pay();
    // The hub's 100 ppm also cover the 11,000 msat of the next node.
    expect(payment).toMatchObject({ status: 'succeeded', feeMsat: 22_001n, destinationAlias: 'shop' });
    expect(network.node('shop').receivedMsat(payment.paymentHash)).toBe(AMOUNT);
    expect(network.channel(CHEAP_SHOP).balanceMsat('shop')).toBe(500_000_000n + AMOUNT);
    expect(network.channel('800000x1x1').balanceMsat('cheap')).toBe(500_011_000n + AMOUNT);
    await isSound();
  });

  it('fails an HTLC for its balance or an offline peer, and the payer reads who said so', async () => {
    const { network, pay, isSound } = await town();
    network.channel(CHEAP_SHOP).setBalance('cheap', 0n);
    const first = await pay();
    expect(first.status).toBe('succeeded');
    expect(first.attempts[0]?.failure).toMatchObject({
      code: 'temporary_channel_failure',
      nodeId: network.node('cheap').nodeId,
      shortChannelId: CHEAP_SHOP,
    });
    network.node('far').set({ offline: true });
    expect(codesOf(await pay('far', 1_000_000n)).at(-1)).toBe('channel_disabled');
    await isSound();
  });

  it('refuses a wrong fee, expiry, channel or payment by the rules of a whole node', async () => {
    const { alice, network, isSound } = await town({}, [
      ['hub', 'cheap', {}, { inbound_fee_base_msat: 500 }],
      ...TOWN.slice(1),
    ]);
    const { lnd } = authenticatedLndGrpc(alice.lnd);
    const destination = network.node('shop').nodeId;
    const found = await getRouteToDestination({ lnd, destination, tokens: 1_000 });
    const failureWith = async (
      change: (hops: { forward_mtokens: string; timeout: number; channel: string }[]) => void,
    ) => {
      const { route } = structuredClone(found);
      change(route.hops);
      return payViaRoutes({ lnd, routes: [route] }).catch((error: unknown[]) => error[1]);
    };
    expect(network.node(destination.slice(0, 12)).alias).toBe('shop');
    expect(await failureWith(() => {})).toBe('UnknownPaymentHash');
    expect(await failureWith((hops) => (hops[0]!.forward_mtokens = '1001599'))).toBe('FeeInsufficient');
    expect(await failureWith((hops) => (hops[0]!.timeout -= 1))).toBe('IncorrectCltvExpiry');
    expect(await failureWith((hops) => (hops[2]!.channel = '800004x1x1'))).toBe('UnknownNextPeer');
    await isSound();
  });

  it('charges its inbound fee, and takes another channel to the same peer', async () => {
    const inbound = { inbound_fee_base_msat: 500 };
    const { network, pay, isSound } = await town({}, [
      ['hub', 'cheap', {}, inbound],
      ['cheap', 'shop'],
      ['cheap', 'shop'],
    ]);
    for (const id of [CHEAP_SHOP, '800002x1x1']) {
      network.channel(id).setBalance('cheap', 0n);
      expect(await pay()).toMatchObject({ feeMsat: 22_501n, attempts: [{ status: 'succeeded' }] });
      network.channel(id).setBalance('cheap', 500_000_000n);
    }
    await isSound();
  });

  it('refuses an invoice that is paid or has expired, and pays none while it is offline', async () => {
    const { mesh, alice, network } = await town();
    const [shop, far] = [network.node('shop'), network.node('far')];
    const [paid, old] = [
      await shop.invoice({ amountMsat: 1_000n }),
      await shop.invoice({ amountMsat: 1_000n, expirySeconds: 20 }),
    ];
    expect((await far.pay({ invoice: paid.invoice })).status).toBe('succeeded');
    expect(codesOf(await alice.pay({ invoice: paid.invoice }))).toEqual(['incorrect_or_unknown_payment_details']);
    shop.set({ heldSeconds: 30 });
    const late = alice.pay({ invoice: old.invoice });
    await mesh.wait(40_000);
    expect(codesOf(await late)).toEqual(['incorrect_or_unknown_payment_details']);
    far.set({ offline: true });
    await expect(far.pay({ invoice: paid.invoice })).rejects.toThrow('stand-in far is offline');
    expect(() => network.node('hub').set({ offline: true })).toThrow('as long as its gateway runs');
    expect(() => network.channel(CHEAP_SHOP).setBalance('shop', 1_000_000_001n)).toThrow('balanceMsat');
  });

  it('collects the parts of a payment, and takes keysend', async () => {
    const { alice, network, pay, isSound } = await town();
    const large = await pay('shop', 800_000_000n);
    expect(large.status).toBe('succeeded');
    expect(codesOf(large).filter((code) => code === 'succeeded').length).toBeGreaterThan(1);
    const { paymentHash } = await alice.keysend({ nodeId: network.node('far').nodeId, amountMsat: 1_000_000n });
    expect(network.node('far').receivedMsat(paymentHash)).toBe(1_000_000n);
    await isSound();
  });

  it.each([false, true])('pays a node behind a private channel, blinded: %s', async (blind) => {
    const { alice, network, isSound } = await town({ channels: [{ from: 'alice', to: HUB, private: true }] });
    network.channel('800000x1x1').setBalance('cheap', 0n);
    const { invoice, paymentHash } = await alice.invoice({ amountMsat: AMOUNT, blind });
    expect(await network.node('far').pay({ invoice })).toMatchObject({ status: 'succeeded', paymentHash });
    expect((await alice.invoices({ paymentHash })).invoices[0]?.status).toBe('paid');
    await isSound();
  });

  it('hides why an HTLC failed in a blinded path', async () => {
    const { mesh, alice, network } = await town({
      nodes: ['alice', 'bob'],
      channels: [
        ['alice', HUB],
        ['bob', nodeNamed('far')],
      ],
    });
    const { invoice } = await alice.invoice({ amountMsat: AMOUNT, blind: true });
    await mesh.kill('alice');
    await mesh.wait(60_000);
    const { attempts } = await mesh.node('bob').pay({ invoice });
    expect(attempts[0]?.failure).toMatchObject({ code: 'invalid_onion_blinding', nodeId: network.node('hub').nodeId });
  });

  it('holds an HTLC for its time, until it is released, or until it would expire', async () => {
    const { mesh, alice, network, begin, isSound } = await town();
    network.node('cheap').set({ heldSeconds: 600 });
    const first = await begin();
    expect(network.held()).toMatchObject([{ paymentHash: first.paymentHash, node: { alias: 'cheap' } }]);
    await mesh.wait(590_000);
    expect((await alice.payment({ paymentHash: first.paymentHash })).status).toBe('inFlight');
    await mesh.wait(10_000);
    expect((await alice.payment({ paymentHash: first.paymentHash })).status).toBe('succeeded');
    network.node('shop').set({ heldSeconds: 86_400 });
    network.node('cheap').set({ heldSeconds: undefined });
    const second = await begin();
    expect(await network.release()).toBe(1);
    expect((await second.paying)?.status).toBe('succeeded');
    const third = await begin();
    await mesh.wait(60_000);
    for (let blocks = 0; blocks < 150; blocks += 10) await mesh.mine(10);
    expect((await alice.payment({ paymentHash: third.paymentHash })).status).toBe('failed');
    expect((await alice.channels()).channels).toMatchObject([{ state: 'normal' }]);
    await isSound();
  });

  it('sends traffic through a node while its fees are low', async () => {
    const channels = [HUB, nodeNamed('far')].map((end) => ['alice', end, 5_000_000n] as const);
    const { mesh, alice, network, isSound } = await town({ channels });
    const demand = { payments: 20, payers: ['hub'], payees: ['far'], maxAmountMsat: 10_000_000n };
    const numForwards = async () => (await alice.forwards()).forwards.length;
    expect(await network.traffic(demand)).toEqual({ succeeded: 20, failed: 0, inFlight: 0 });
    expect(await numForwards()).toBe(20);
    await alice.setpolicy({ feeBaseMsat: 9_000n });
    await mesh.wait(120_000);
    expect((await network.traffic(demand)).succeeded).toBe(20);
    expect(await numForwards()).toBe(20);
    await isSound();
  });
});

describe('a mesh with a graph', () => {
  it('runs the same with the same seed', async () => {
    const run = async (seed: number) => {
      const { mesh, network, pay } = await town({ seed, model: { offlineShare: 0.1, heldShare: 0 } });
      const payments = [await pay(), await pay('far', 3n * AMOUNT)];
      return { payments, balanceMsat: network.channel(CHEAP_SHOP).balanceMsat('shop'), story: mesh.story() };
    };
    const first = await run(1);
    expect(await run(1)).toEqual(first);
    expect((await run(2)).balanceMsat).not.toBe(first.balanceMsat);
  });

  it('reverts and saves its balances, conditions and held HTLCs', async () => {
    const { mesh, graph, alice, network, begin, isSound } = await town();
    network.node('shop').set({ heldSeconds: 600 });
    const { paymentHash } = await begin();
    const here = await mesh.snapshot();
    await mesh.save(`${graph}.mesh`);
    await isSound();
    await mesh.revert(here);
    expect(network.channel(CHEAP_SHOP).balanceMsat('shop')).toBe(500_000_000n);
    expect(network.held()).toMatchObject([{ paymentHash }]);
    await mesh.warp('11m');
    await mesh.wait(5_000);
    expect((await alice.payment({ paymentHash })).status).toBe('succeeded');
    await isSound();

    const from = `${graph}.mesh`;
    await expect(startMesh({ from })).rejects.toThrow('give it again (--graph)');
    await expect(startMesh({ from, graph: fileWith(described(TOWN.slice(1))) })).rejects.toThrow('another graph');
    await expect(startMesh({ from, graph, model: { balances: 'uniform' } })).rejects.toThrow('its balances already');
    const again = await meshFor({ from, graph, seed: 1 });
    await again.settle();
    expect(again.network.node('shop').receivedMsat(paymentHash)).toBe(AMOUNT);
    expect(await again.faults()).toEqual([]);
  });

  it('opens a mesh that was saved in the first format, with a held HTLC', async () => {
    const from = new URL('../../../released/stand-ins-1.mesh', import.meta.url).pathname;
    const mesh = await meshFor({ from, graph: fileWith(described(TOWN)), seed: 1 });
    const [{ paymentHash = '' } = {}] = mesh.network.held();
    await mesh.settle();
    expect(mesh.network.node('shop').receivedMsat(paymentHash)).toBe(AMOUNT);
    expect(mesh.network.channel(CHEAP_SHOP).balanceMsat('shop')).toBe(500_000_000n + AMOUNT);
    expect(await mesh.faults()).toEqual([]);
  });

  it.each(['alice', HUB])('ends a payment that was held while %s was down', async (name) => {
    const { mesh, alice, network, begin, isSound } = await town();
    network.node('shop').set({ heldSeconds: 30 });
    const { paymentHash } = await begin();
    await mesh.kill(name);
    await mesh.wait(60_000);
    await isSound();
    expect((await alice.payment({ paymentHash })).status).toBe('succeeded');
  });

  it('joins two nodes across the graph, also by a channel that is added later', async () => {
    const { mesh, alice, isSound } = await town({ nodes: ['alice', 'bob'] });
    await mesh.addChannel(['bob', nodeNamed('far')]);
    const { invoice } = await mesh.node('bob').invoice({ amountMsat: AMOUNT });
    expect((await alice.pay({ invoice })).attempts.at(-1)?.route.hops).toHaveLength(5);
    await isSound();
  });

  it("serves the graph and pays through lnd's API", async () => {
    const { alice, network, isSound } = await town();
    const { lnd } = authenticatedLndGrpc(alice.lnd);
    const { channels, nodes } = await getNetworkGraph({ lnd });
    expect(channels.map(({ id }: { id: string }) => id)).toContain(CHEAP_SHOP);
    expect(nodes.map(({ alias }: { alias: string }) => alias)).toContain('far');
    const { invoice } = await network.node('shop').invoice({ amountMsat: AMOUNT });
    expect(await lndPay({ lnd, request: invoice })).toMatchObject({ is_confirmed: true, fee_mtokens: '22001' });
    await isSound();
  });

  it('gives a stand-in without an alias one that a node and the mesh both accept', async () => {
    const graph = fileWith({ edges: described(TOWN).edges });
    const mesh = await meshFor({ graph, channels: [['alice', HUB]] });
    const alias = `node-${nodeNamed('far').slice(0, 10)}`;
    const { nodes } = await mesh.alice.graph({ nodeId: alias });
    expect(nodes[0]).toMatchObject({ alias, nodeId: mesh.network.node(alias).nodeId });
  });

  it('reads what its own node exports', async () => {
    const { alice } = await town();
    const exported = await fetch(`${alice.url}/v1/graph`, { headers: { authorization: `Bearer ${alice.token}` } });
    const { network } = await meshFor({ graph: fileWith(await exported.text()), nodes: ['bob'] });
    expect(network.node('shop').capacitySat).toBe(3_000_000n);
  });

  it('keeps its given graph out of gossip and off the disk', async () => {
    const { mesh, host } = await hostedMesh('given', { channels: PAIR });
    const keyed = new KeyedGraph('1');
    await readGraph(fileWith(described(TOWN)), keyed);
    const numKnown = async () => Promise.all(mesh.nodes.map(async (node) => (await node.graph()).channels.length));
    const { options } = host.simulated('alice');
    host.simulated('alice').options = { ...options, givenGraph: keyed.image() };
    await mesh.restart('alice');
    await mesh.restart('bob');
    await mesh.wait(120_000);
    expect(await numKnown()).toEqual([1 + TOWN.length, 1]);
    await mesh.shutDown('alice');
    host.simulated('alice').options = options;
    await mesh.settle();
    expect([await numKnown(), await mesh.faults()]).toEqual([[1, 1], []]);
  });

  it('says what is wrong with its options', async () => {
    const graph = fileWith(described(TOWN));
    await expect(startMesh({ graph, channels: [['alice', nodeNamed('x')]] })).rejects.toThrow('the graph has no node');
    await expect(startMesh({ graph, channels: [['alice', 'HUB']] })).rejects.toThrow('if hub means one of its nodes');
    const twins = ['a', 'b'].map((name) => ({ name, standsFor: HUB }));
    await expect(startMesh({ graph, nodes: twins })).rejects.toThrow('stand for the same node');
    const between = { graph, nodes: ['alice'], channels: [[HUB, nodeNamed('far')]] } as const;
    await expect(startMesh(between)).rejects.toThrow('expected one of your own nodes at one end');
    await expect(startMesh({ channels: [['alice', HUB]] })).rejects.toThrow('give it a graph');
    await expect(startMesh({ nodes: ['alice'], model: CALM })).rejects.toThrow('give a graph as well');
    await expect(startMesh({ graph, nodes: ['alice'], model: { offlineShare: 2 } })).rejects.toThrow('from 0 to 1');
  });
});

describe('a payer', () => {
  it('avoids an offline hub after four of its peers have reported it', async () => {
    const peers = Array.from({ length: 12 }, (_, index) => `peer${index}`);
    const links = peers.flatMap((peer): Link[] => [
      ['hub', peer],
      [peer, 'lsp'],
    ]);
    const { network, pay } = await town({}, [...links, ['lsp', 'shop'], ['hub', 'shop', { fee_base_msat: '9000' }]]);
    network.node('lsp').set({ offline: true });
    const payment = await pay('shop', 1_000_000n);
    expect(codesOf(payment)).toEqual([...Array(4).fill('channel_disabled'), 'succeeded']);
    // A payee has only its own channels, so each of them is worth an attempt.
    expect((await pay('lsp', 1_000_000n)).attempts).toHaveLength(12);
  });

  it('uses the same channels again after one part was late', async () => {
    const { mesh, alice, network, isSound } = await town();
    network.node('costly').set({ heldSeconds: 70 });
    const { invoice } = await network.node('shop').invoice({ amountMsat: 800_000_000n });
    const paying = alice.pay({ invoice, timeoutSeconds: 240 });
    await mesh.wait(50_000);
    network.node('costly').set({ heldSeconds: undefined });
    await mesh.wait(100_000);
    expect(codesOf(await paying)).toContain('mpp_timeout');
    expect((await paying).status).toBe('succeeded');
    await isSound();
  });
});
