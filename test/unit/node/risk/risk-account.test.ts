// @module-tag long
import { describe, expect, it, onTestFinished } from 'vitest';
import { renderBalance } from '../../../../src/cli/render/wallet.ts';
import { Mesh, type MeshOptions } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import type { RiskPart } from '../../../../src/lightning/risk/threats.ts';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { tell } from '../../../harness/endings/endings.ts';
import { spliceOutTo } from '../../../harness/endings/splices.ts';
import { Street } from '../../../harness/liquidity/shop.ts';
import { apiOf, channelWith, gatherTrio, openToBob, pays } from '../../../harness/opening/trio.ts';

const OUT = spliceOutTo(ELSEWHERE, 10_000n);

async function configure(mesh: Mesh, node: MeshNode, options: MeshNode['options']): Promise<void> {
  node.options = { ...node.options, ...options };
  node.crash();
  node.start();
  await mesh.runFor(120_000);
}

/** Alice, Bob and Carol stand in a line, and Bob has these options. */
async function line(options: MeshNode['options'] = {}, more: Partial<MeshOptions> = {}) {
  const policyOf = () => ({ minimumDepth: 3 });
  const mesh = await Mesh.create({ seed: 'risk', nodes: ['alice', 'bob', 'carol'], policyOf, ...more });
  onTestFinished(() => mesh.end());
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n, { pushMsat: 500_000_000n }));
  await mesh.outcome(mesh.openChannel(bob, carol, 2_000_000n, { pushMsat: 500_000_000n }));
  await mesh.runFor(1_000);
  await mesh.mine(6);
  await configure(mesh, bob, options);
  return { mesh, alice, bob, carol };
}

/** Begins payments that their payee holds, all at once. Resolves with the number of those that arrive. */
async function hold(mesh: Mesh, payer: MeshNode, payee: MeshNode, ...amountsSat: bigint[]): Promise<number> {
  const hashes = await mesh.outcome(Promise.all(amountsSat.map((each) => mesh.pay(payer, payee, each * 1_000n, {}))));
  await mesh.runFor(130_000);
  return hashes.filter((hash) => payee.node.payments.getInvoice(hash).status === 'accepted').length;
}

const times = (count: number, amountSat: bigint): bigint[] => Array.from({ length: count }, () => amountSat);

const partsOf = ({ node }: MeshNode): Partial<Record<RiskPart, bigint>> =>
  Object.fromEntries(Object.entries(node.risk.report().partsSat).filter(([, amountSat]) => amountSat > 0n));

describe('the sum of the money at risk', () => {
  it('has a forward once, although each of its peers could take it, and also after a restart', async () => {
    const { mesh, alice, bob, carol } = await line();
    expect([bob.node.risk.totalSat(), bob.node.risk.report().peers.size]).toEqual([0n, 0]);
    expect(await hold(mesh, alice, carol, 600_000n, 300n)).toBe(2);
    await configure(mesh, bob, {});
    expect(partsOf(bob)).toEqual({ htlcs: 600_000n, dust: 300n });
    const { peers } = bob.node.risk.report();
    expect([peers.size, ...[alice, carol].map(({ nodeId }) => peers.get(nodeId)?.totalSat)]).toEqual([
      2,
      600_300n,
      600_300n,
    ]);
    expect(bob.node.risk.report()).toMatchObject({ totalSat: 600_300n, countedSat: 300n, limitSat: 3_500_000n });
    // The payer can lose only what a force close gives to the miners.
    expect(Object.keys(partsOf(alice))).toEqual(['dust']);
  });

  it('has the HTLCs of a channel under its splice until that is deep', async () => {
    const { mesh, alice, bob, carol } = await line();
    await hold(mesh, alice, carol, 200_000n);
    await mesh.outcome(bob.node.splicer.splice(channelWith(bob, carol), OUT));
    await mesh.mine(2);
    expect(partsOf(bob)).toEqual({ splices: 200_000n });
    await mesh.mine(1);
    await mesh.runFor(1_000);
    expect(partsOf(bob)).toEqual({ htlcs: 200_000n });
  });

  it('keeps a forward while its channel ends on chain, until it is safe', async () => {
    const { mesh, alice, bob, carol } = await line();
    await hold(mesh, alice, carol, 100_000n);
    carol.crash();
    await tell(mesh, bob, carol, { type: 'forceClose' });
    const seen = new Set<bigint>();
    for (let block = 0; block < 200 && channelWith(bob, alice).htlcs.size > 0; block++) {
      seen.add(bob.node.risk.totalSat());
      await mesh.mine(1);
      await mesh.runFor(1_000);
    }
    expect([...seen, bob.node.risk.totalSat()]).toEqual([100_000n, 0n]);
  });

  it("has the balance in a peer's zero-conf channel, and the forwards over our own, until the usual depth", async () => {
    const trio = await gatherTrio('risk', { policyOf: () => ({ minimumDepth: 3 }) });
    const { mesh, alice, bob, carol } = trio;
    await openToBob(trio, { isZeroConf: true, announce: false });
    expect([partsOf(alice), partsOf(bob)]).toEqual([{}, { fundings: 500_000n }]);
    // The default limits refuse nothing in one channel of a trusted peer.
    expect(await hold(mesh, alice, bob, 400_000n)).toBe(1);
    // This forward is a part of Bob's balance, and does not count again.
    expect(await hold(mesh, carol, alice, 100_000n)).toBe(1);
    expect([partsOf(alice), partsOf(bob)]).toEqual([{ fundings: 100_000n }, { fundings: 900_000n }]);
    await mesh.mine(2);
    expect(partsOf(bob)).toEqual({ fundings: 900_000n });
    await mesh.mine(1);
    expect(partsOf(bob)).toEqual({ htlcs: 500_000n });
  });

  it('has what a shop receives over a just-in-time channel, with the price, and then what no coins back', async () => {
    const street = await Street.create();
    const { mesh, shop, customer } = street;
    expect(await street.pay(await street.invoice(240_000n))).toEqual(['succeeded']);
    expect(shop.node.risk.totalSat()).toBe(240_000n);
    expect(Object.keys(partsOf(shop))).toEqual(['fundings', 'purchases']);
    await street.mine(3);
    expect(await hold(mesh, customer, shop, 50_000n)).toBe(1);
    expect(partsOf(shop)).toEqual({ unbacked: 50_000n });
  });

  it('has the price of an order until its channel has confirmed', async () => {
    const street = await Street.create();
    await street.giveBalance();
    await street.buy();
    await street.reaches('confirming');
    await street.mesh.runFor(5_000);
    // The price is 4,788 sat, and its routing may cost more.
    expect(partsOf(street.shop).purchases).toBeGreaterThanOrEqual(4_788n);
    await street.mine(3);
    expect([street.states, partsOf(street.shop)]).toEqual([['leased'], {}]);
  });

  it('is shown by `balance`, with parts and peers on request', async () => {
    const { mesh, alice, bob } = await line();
    await hold(mesh, alice, bob, 70_000n, 200n);
    const [brief, full] = [await apiOf(bob).balance({}), await apiOf(bob).balance({ risk: true })];
    expect(brief.risk).toEqual({ totalSat: 70_200n });
    expect(renderBalance(brief)).toContain('If all peers cheat now, you can lose at most 70\u202f200 sat');
    expect(renderBalance(full)).toMatch(
      /dust in flight +200 sat\n[^]*\nalice +70\u202f200 sat +200 sat +350\u202f000 sat\n/,
    );
    expect(renderBalance(full)).toMatch(/excludes stream channels[^]*revoked commitment[^]*468\u202f190 sat/);
    expect((await apiOf(bob).overview({})).risk).toEqual(full.risk);
  });
});

describe('the limits on the money at risk', () => {
  it('do not grow with the channels that a peer splices', async () => {
    const { mesh, alice, bob, carol } = await line();
    await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n, { pushMsat: 500_000_000n }));
    await mesh.runFor(1_000);
    await mesh.mine(6);
    for (const [place, channel] of [...alice.node.channels.all()].entries())
      await mesh.outcome(alice.node.splicer.splice(channel, spliceOutTo(ELSEWHERE, 10_000n + BigInt(place))));
    await hold(mesh, carol, alice, ...times(9, 50_000n));
    expect(partsOf(bob)).toEqual({ splices: 350_000n });
  });

  it('let the first of many dust HTLCs pass, in each direction, and count no ordinary HTLC', async () => {
    const { mesh, alice, bob, carol } = await line({ maxPeerRiskSat: 1_000n });
    expect(await hold(mesh, alice, bob, ...times(5, 300n))).toBe(3);
    expect(await hold(mesh, carol, alice, 300n)).toBe(0);
    expect(await hold(mesh, alice, carol, 300n)).toBe(0);
    expect(await hold(mesh, carol, bob, 300n)).toBe(1);
    expect(await pays(mesh, alice, carol, 900_000_000n)).toBe('succeeded');
  });

  it('hold for all peers together, with each forward counted once', async () => {
    const { mesh, alice, bob, carol } = await line({ maxRiskSat: 1_000n });
    expect(await hold(mesh, alice, carol, ...times(5, 300n))).toBe(3);
    expect(await hold(mesh, carol, bob, 300n)).toBe(0);
    expect(await hold(mesh, carol, bob, 100n)).toBe(1);
    expect(bob.node.risk.totalSat()).toBe(1_000n);
  });

  it('refuse no micropayments by default, while hundreds are in flight', async () => {
    const { mesh, alice, bob, carol } = await line();
    expect(await hold(mesh, alice, carol, ...times(200, 240n))).toBe(200);
    expect(partsOf(bob)).toEqual({ dust: 48_000n });
  });

  it('let dust pass when the fee reserve falls short under a large forward', async () => {
    const { mesh, alice, bob, carol } = await line();
    await hold(mesh, alice, carol, 900_000n);
    bob.node.wallet.reserve.utxos = () => [];
    expect(partsOf(bob)).toEqual({ unbacked: 900_000n });
    expect(await pays(mesh, alice, carol, 100_000n)).toBe('succeeded');
  });

  it('stop a splice of either side that would exceed them', async () => {
    const { mesh, alice, bob } = await line({ maxPeerRiskSat: 100_000n });
    await hold(mesh, alice, bob, 100_001n);
    await expect(mesh.outcome(bob.node.splicer.splice(channelWith(bob, alice), OUT))).rejects.toThrow(
      /100\u202f001 sat would be at risk with this peer, and channel.max_peer_risk_sat is 100\u202f000 sat/,
    );
    await expect(mesh.outcome(alice.node.splicer.splice(channelWith(alice, bob), OUT))).rejects.toThrow(/failed/);
    expect(channelWith(bob, alice).data.splices).toBeUndefined();
  });

  it('leave out only one zero-conf channel of a trusted peer by default', async () => {
    const trio = await gatherTrio('risk');
    await openToBob(trio, { isZeroConf: true });
    await expect(openToBob(trio, { isZeroConf: true })).rejects.toThrow(/too much money at risk/);
    await openToBob(trio, { isZeroConf: true, pushMsat: 300_000_000n });
    expect(trio.bob.node.risk.report()).toMatchObject({ totalSat: 800_000n, countedSat: 300_000n });
  });

  it('count every zero-conf channel once the owner has set them', async () => {
    const trio = await gatherTrio('risk');
    const { mesh, alice, bob } = trio;
    await configure(mesh, bob, { maxPeerRiskSat: 600_000n });
    await mesh.outcome(mesh.connect(alice, bob));
    await openToBob(trio, { isZeroConf: true });
    expect(await pays(mesh, alice, bob, 100_001_000n)).toBe('failed');
    expect(await pays(mesh, alice, bob, 100_000_000n)).toBe('succeeded');
  });

  it('stop a provider from forwarding more over its unconfirmed funding', async () => {
    const street = await Street.create();
    await configure(street.mesh, street.provider, { maxPeerRiskSat: 100_000n });
    expect(await street.pay(await street.invoice(150_000n))).toEqual(['failed']);
    // The provider has paid for no channel that it could not use.
    expect(street.provider.node.features.selling.provider.sales.store.list()).toEqual([]);
    expect(await street.pay(await street.invoice(90_000n))).toEqual(['succeeded']);
  });

  it('stop purchases: an order, and an invoice that would buy a channel', async () => {
    const street = await Street.create();
    await street.mesh.outcome(street.shop.stop());
    await configure(street.mesh, street.shop, { maxPeerRiskSat: 1_000n });
    await street.mesh.outcome(street.mesh.connect(street.shop, street.customer));
    expect((await street.invoice(20_000n)).inboundWarning).toContain('channel.max_peer_risk_sat is 1\u202f000 sat');
    await expect(street.buy()).rejects.toThrow(/channel.max_peer_risk_sat is 1\u202f000 sat/);
    expect(street.states).toEqual([]);
  });
});
