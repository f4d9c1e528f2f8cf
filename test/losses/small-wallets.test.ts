/** Tries the slots of new channels, the peers' shares and the stop after a loss, on whole nodes at their defaults. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { channelOf, openBetween, quiet } from '../harness/endings/endings.ts';
import { alarms, meshOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { besiege } from '../harness/losses/padding.ts';
import { mineAbove } from '../harness/mesh/adversity.ts';

const allSlots = { policyOf: () => ({ maxAcceptedHtlcs: 483 }) };

async function statusesOf(mesh: Mesh, payer: MeshNode, payee: MeshNode, amountsSat: readonly bigint[]) {
  const hashes = await mesh.outcome(Promise.all(amountsSat.map((sat) => mesh.pay(payer, payee, sat * 1_000n))));
  await mesh.runFor(35_000);
  return [...new Set(hashes.map((hash) => payer.node.payments.getPayment(hash).status))];
}
const pays = async (mesh: Mesh, payer: MeshNode, payee: MeshNode, sat: bigint): Promise<boolean> =>
  (await statusesOf(mesh, payer, payee, [sat]))[0] === 'succeeded';

/** Returns whether the payee holds the payment. */
async function holds(mesh: Mesh, payer: MeshNode, payee: MeshNode, sat: bigint): Promise<boolean> {
  const hash = await mesh.outcome(mesh.pay(payer, payee, sat * 1_000n, {}));
  await mesh.runFor(35_000);
  return payee.node.payments.getInvoice(hash).status === 'accepted';
}

/** The first node has these UTXOs, and each other node then opens a channel to it with half on each side. */
async function starOf(names: string[], coinsSat: bigint[], options = {}) {
  const mesh = await meshOf('star', names, { coinSat: 9_000_000n, ...options });
  const [hub, ...peers] = mesh.nodes as [MeshNode, MeshNode, MeshNode, MeshNode, MeshNode, MeshNode];
  await withCoins(mesh, hub, coinsSat);
  for (const peer of peers) await openBetween(mesh, peer, hub, 8_000_000n, 4_000_000_000n);
  return [mesh, hub, ...peers] as const;
}

describe.each([false, true])('a small wallet (zero-fee: %s)', (zeroFee) => {
  it('backs a payment of any size with 30,000 sat', async () => {
    const [mesh, node, payer] = await starOf(['node', 'payer'], [30_000n], { zeroFee });
    expect(channelOf(node, payer).data.local.maxHtlcOutputs).toBe(30);
    expect(await holds(mesh, payer, node, 3_000_000n)).toBe(true);
    expect(node.node.risk.report().partsSat.unbacked).toBe(0n);
  });

  it('backs a forward of any size with 60,000 sat', async () => {
    const [mesh, node, payer, payee] = await starOf(['node', 'payer', 'payee'], [60_000n], { zeroFee });
    expect(await holds(mesh, payer, payee, 3_000_000n)).toBe(true);
    expect(node.node.risk.report().partsSat.unbacked).toBe(0n);
  });
});

describe('a channel with 30 slots for outputs', () => {
  it('carries a burst of 150 payments, and of 150 forwards that the reserve backs only a few at a time', async () => {
    const [mesh, node, payer, payee] = await starOf(['node', 'payer', 'payee'], [60_000n]);
    expect(await statusesOf(mesh, payer, node, Array<bigint>(150).fill(1_000n))).toEqual(['succeeded']);
    expect(await statusesOf(mesh, payer, payee, Array<bigint>(150).fill(20_000n))).toEqual(['succeeded']);
  });

  it("lets forwards wait for the slots that the node's own payments take", async () => {
    const [mesh, node, payer, payee] = await starOf(['node', 'payer', 'payee'], [3_000_000n]);
    const { maxHtlcOutputs = 0 } = channelOf(payee, node).data.local;
    const own = Array.from({ length: maxHtlcOutputs }, () => mesh.pay(node, payee, 1_000_000n, {}));
    const [first] = await mesh.outcome(Promise.all(own));
    await mesh.runFor(2_000);
    const hash = await mesh.outcome(mesh.pay(payer, payee, 5_000_000n));
    await mesh.runFor(10_000);
    expect(node.node.payments.laneCounts.waiting).toBe(1);
    await mesh.outcome(payee.node.payments.settleInvoice(first!));
    await mesh.runFor(1_000);
    expect(payer.node.payments.getPayment(hash)).toMatchObject({ status: 'succeeded' });
  });

  it('warns of a new invoice while hold invoices take all slots, unless its HTLC would be dust', async () => {
    const [mesh, node, payer] = await starOf(['node', 'payer'], [3_000_000n]);
    const hold = (count: number) =>
      mesh.outcome(Promise.all(Array.from({ length: count }, () => mesh.pay(payer, node, 1_000_000n, {}))));
    const invoice = (amountMsat: bigint) => mesh.outcome(apiOfNode(node.node).invoice({ amountMsat }));
    await hold(29);
    await mesh.runFor(2_000);
    expect((await invoice(1_000_000n)).inboundWarning).toBeUndefined();
    await hold(1);
    await mesh.runFor(2_000);
    const { inboundWarning, unpayable } = await invoice(1_000_000n);
    expect([inboundWarning, unpayable]).toEqual([expect.stringContaining('all HTLC slots are in use'), undefined]);
    expect((await invoice(100_000n)).inboundWarning).toBeUndefined();
  });

  it('passes dust while a larger payment waits for a slot', async () => {
    const [mesh, node, payer] = await starOf(['node', 'payer'], []);
    const held = await mesh.outcome(
      Promise.all(Array.from({ length: 31 }, () => mesh.pay(payer, node, 1_000_000n, {}))),
    );
    await mesh.runFor(2_000);
    expect(channelOf(node, payer).htlcs.size).toBe(30);
    expect(await statusesOf(mesh, payer, node, Array<bigint>(100).fill(100n))).toEqual(['succeeded']);
    await mesh.outcome(node.node.payments.settleInvoice(held[0]!));
    await mesh.runFor(1_000);
    expect(node.node.payments.getInvoice(held[30]!).status).toBe('accepted');
  });
});

describe('a peer that holds all the forwards that a hub accepts', () => {
  const names = ['hub', 'mallory', 'sink', 'alice', 'carol'];
  const grab = async (mesh: Mesh, mallory: MeshNode, sink: MeshNode): Promise<void> => {
    for (const sat of [300_000n, 187_500n, 60_000n, 10_000n, 1_000n])
      for (let count = 0; count < 12 && (await holds(mesh, mallory, sink, sat));) count++;
  };

  it('leaves a quarter of the unbacked limit if its first forward has taken the whole reserve', async () => {
    const [mesh, hub, mallory, sink, alice, carol] = await starOf(names, [450_000n], allSlots);
    await grab(mesh, mallory, sink);
    expect(channelOf(hub, mallory).htlcs.size).toBeGreaterThan(1);
    expect([await pays(mesh, alice, carol, 1_000n), await pays(mesh, alice, carol, 45_000n)]).toEqual([true, true]);
  });

  it('leaves enough of a larger reserve for a large forward', async () => {
    const [mesh, , mallory, sink, alice, carol] = await starOf(names, [220_000n]);
    await grab(mesh, mallory, sink);
    expect(await pays(mesh, alice, carol, 2_000_000n)).toBe(true);
  });
});

describe('a payment without an invoice', () => {
  const keysend = async (mesh: Mesh, payer: MeshNode, { nodeId }: MeshNode, sat: bigint, amp = false) => {
    const { paymentHash } = await mesh.outcome(payer.node.payments.keysend({ nodeId, amountMsat: sat * 1_000n, amp }));
    await mesh.runFor(70_000);
    return payer.node.payments.getPayment(paymentHash).status;
  };

  it('may use only a share of the unbacked limit, which a payment to an invoice may fill', async () => {
    const [mesh, node, payer, other] = await starOf(['node', 'payer', 'other'], []);
    expect(await keysend(mesh, payer, node, 187_500n)).toBe('succeeded');
    expect(await keysend(mesh, payer, node, 187_501n)).toBe('failed');
    expect(await pays(mesh, other, node, 250_000n)).toBe(true);
  });

  it.each([false, true])('fails if the owner has turned those off (AMP: %s)', async (amp) => {
    const [mesh, node, payer] = await starOf(['node', 'payer'], []);
    node.options = { refusesSpontaneous: true };
    await restart(mesh, node, true);
    expect([await keysend(mesh, payer, node, 1_000n, amp), await pays(mesh, payer, node, 1_000n)]).toEqual([
      'failed',
      true,
    ]);
  });
});

it('refuses a payment whose parts fit the unbacked limit one by one, but not together', async () => {
  const mesh = await meshOf('parts', ['node', 'payer']);
  const [node, payer] = mesh.nodes as [MeshNode, MeshNode];
  for (let count = 0; count < 2; count++) await openBetween(mesh, payer, node, 200_000n, 0n);
  await withCoins(mesh, node, []);
  expect([await pays(mesh, payer, node, 300_000n), await mesh.runFor(90_000)]).toEqual([false, undefined]);
  expect(node.node.channels.ofPeer(payer.nodeId).map(({ data }) => data.toLocalMsat)).toEqual([0n, 0n]);
  expect(await pays(mesh, payer, node, 250_000n)).toBe(true);
});

describe('after a loss', () => {
  async function robbed() {
    const { mesh, node, attack } = await besiege(['thief', 'customer'], [30_000n]);
    expect(await (await attack('thief', 100_000n, 113))(10)).toBe(false);
    await mesh.chain.setFees({ estimate: 1_250 });
    await restart(mesh, node, true);
    const sells = (sat: bigint) => pays(mesh, mesh.named('customer'), node, sat);
    const deposit = async (amountSat: bigint): Promise<void> => {
      mesh.chain.fund([{ script: node.node.wallet.newAddress().script, amountSat }]);
      await mesh.everybodySees();
      await mineAbove(mesh);
      await quiet(mesh);
    };
    return { mesh, node, sells, deposit };
  }

  it('the node accepts only dust, also after a restart, until its owner confirms', async () => {
    const { mesh, node, sells } = await robbed();
    expect(node.node.alarms.list().find(({ code }) => code === 'unbacked_stopped')?.message).toMatch(
      /100\u202f000 sat were not claimed.*deposit 100\u202f000 sat or run `runnel confirmloss`/,
    );
    expect([await sells(100n), await sells(1_000n)]).toEqual([true, false]);
    const answer = await mesh.outcome(apiOfNode(node.node).confirmloss({}));
    expect(answer).toEqual({ lostSat: 100_000n, maxUnbackedSat: 250_000n });
    await mesh.mine(3);
    await restart(mesh, node, true);
    expect([alarms(node).includes('unbacked_stopped'), await sells(200_000n)]).toEqual([false, true]);
  });

  it('only a deposit as large as the loss restores the limit, but a smaller one backs payments', async () => {
    const { node, sells, deposit } = await robbed();
    await deposit(99_999n);
    expect([node.node.reserve.maxUnbackedSat, await sells(900_000n)]).toEqual([0n, true]);
    await deposit(100_000n);
    expect([node.node.reserve.maxUnbackedSat, alarms(node).includes('unbacked_stopped')]).toEqual([250_000n, false]);
  });
});
