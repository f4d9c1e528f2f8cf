/** Made by a model. Tries the shares, the slots and the stop after a loss, beside downtime, MPP, AMP and own payments. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { derivePublicKey } from '../../machines/commitment/keys.ts';
import { randomSecretKey } from '../../protocols/crypto/secret-key.ts';
import { bytesOf, hexOf } from '../../protocols/hex.ts';
import { decodeInvoice } from '../../protocols/invoice/decode.ts';
import { encodePayload } from '../../protocols/onion/payload.ts';
import { createOnion } from '../../protocols/onion/sphinx.ts';
import { parsePurse } from '../../protocols/stream/purse.ts';
import type { Mesh, MeshOptions } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { expiryOf } from '../harness/crashes/flows.ts';
import { channelOf, openBetween, quiet, tell } from '../harness/endings/endings.ts';
import { addJunk, alarms, confirmedSat, meshOf, restart, withCoins } from '../harness/losses/attacks.ts';
import { askedPerKw, besiege } from '../harness/losses/padding.ts';
import { mineAbove, mineUntil } from '../harness/mesh/adversity.ts';
import { offerOf, signatureOf } from '../harness/streams/stream-pair.ts';

async function outcomeOf(mesh: Mesh, payer: MeshNode, hash: Uint8Array): Promise<string> {
  await mesh.runFor(100_000);
  const { status, failure } = payer.node.payments.getPayment(hash);
  return failure === undefined || status === 'succeeded' ? status : `${status}: ${failure.message}`;
}
const pays = async (mesh: Mesh, payer: MeshNode, payee: MeshNode, sat: bigint): Promise<string> =>
  outcomeOf(mesh, payer, await mesh.outcome(mesh.pay(payer, payee, sat * 1_000n)));

/** Returns whether the payee holds the payment. */
async function holds(mesh: Mesh, payer: MeshNode, payee: MeshNode, sat: bigint): Promise<boolean> {
  const hash = await mesh.outcome(mesh.pay(payer, payee, sat * 1_000n, {}));
  await mesh.runFor(35_000);
  return payee.node.payments.getInvoice(hash).status === 'accepted';
}

/** The first node has these UTXOs, and each other node then opens a channel to it with half on each side. */
async function starOf(names: string[], coinsSat: bigint[], options: Partial<MeshOptions> = {}) {
  const mesh = await meshOf('star', names, { coinSat: 9_000_000n, ...options });
  const [hub, ...peers] = mesh.nodes as [MeshNode, MeshNode, MeshNode, MeshNode, MeshNode];
  await withCoins(mesh, hub, coinsSat);
  for (const peer of peers) await openBetween(mesh, peer, hub, 8_000_000n, 4_000_000_000n);
  return [mesh, hub, ...peers] as const;
}

describe('backed HTLCs of one peer', () => {
  const allSlots = { policyOf: () => ({ maxAcceptedHtlcs: 483 }) };

  // jamming.md: 62,500 sat of the unbacked limit remain for the others.
  it.each([0, 10])("leave a quarter of a hub's unbacked limit (small forwards held: %i)", async (count) => {
    const names = ['hub', 'mallory', 'sink', 'alice', 'carol'];
    const [mesh, hub, mallory, sink, alice, carol] = await starOf(names, [500_000n], allSlots);
    expect(await holds(mesh, mallory, sink, 300_000n)).toBe(true);
    for (let each = 0; each < count; each++) await holds(mesh, mallory, sink, 25_000n);
    expect(hub.node.risk.report().partsSat.unbacked).toBe(0n);
    expect(await pays(mesh, alice, carol, 26_000n)).toBe('succeeded');
  });

  it.each([0, 10])("leave a quarter of a shop's unbacked limit (small payments held: %i)", async (count) => {
    const [mesh, shop, mallory, alice] = await starOf(['shop', 'mallory', 'alice'], [250_000n], allSlots);
    expect(await holds(mesh, mallory, shop, 300_000n)).toBe(true);
    for (let each = 0; each < count; each++) await holds(mesh, mallory, shop, 25_000n);
    expect(shop.node.risk.report().partsSat.unbacked).toBe(0n);
    expect(await pays(mesh, alice, shop, 26_000n)).toBe('succeeded');
  });
});

describe('a peer that has used up its share', () => {
  it.each(['mallory', 'hub'])('gets no more with an MPP set (its last part of 400 sat comes from %s)', async (name) => {
    const [mesh, shop, mallory, , alice] = await starOf(['shop', 'mallory', 'hub', 'alice'], []);
    expect(await holds(mesh, mallory, shop, 187_500n)).toBe(true);
    await mesh.runFor(90_000);
    const totalMsat = 62_500_000n;
    const made = await mesh.outcome(
      shop.node.payments.createInvoice({ amountMsat: totalMsat, description: 'a set', hold: {} }),
    );
    const { paymentHash, paymentSecret } = decodeInvoice(made.invoice!);
    for (const [from, amountMsat] of [
      [mallory, totalMsat - 400_000n],
      [mesh.named(name), 400_000n],
    ] as const) {
      const cltvExpiry = mesh.chain.height + 200;
      const paymentData = { paymentSecret: paymentSecret!, totalMsat };
      const payload = encodePayload({ amtToForwardMsat: amountMsat, outgoingCltvValue: cltvExpiry, paymentData });
      const sessionKey = randomSecretKey((size) => mesh.random.bytes(size));
      const { packet } = createOnion({
        sessionKey,
        hops: [{ nodeId: bytesOf(shop.nodeId), payload }],
        associatedData: paymentHash,
      });
      const terms = { paymentHash, amountMsat, cltvExpiry, onionRoutingPacket: packet };
      await tell(mesh, from, shop, { type: 'addHtlc', reference: `part ${amountMsat}`, ...terms });
      await mesh.runFor(1_000);
    }
    await mesh.runFor(90_000);
    expect(await pays(mesh, alice, shop, 1_000n)).toBe('succeeded');
  });
});

describe("a peer's largest HTLC", () => {
  it.each([
    [3_000_000n, 1_000n],
    [1_000n, 3_000_000n],
  ])('may use the whole reserve (%i sat, then %i sat)', async (first, second) => {
    const [mesh, node, payer] = await starOf(['node', 'payer', 'other'], [35_000n], { zeroFee: true });
    expect([await holds(mesh, payer, node, first), await holds(mesh, payer, node, second)]).toEqual([true, true]);
  });
});

describe('downtime past the expiry of an HTLC whose preimage nobody knows', () => {
  it.each(['hold invoice', 'forward'])('is no loss (%s)', async (kind) => {
    const [mesh, node, payer, payee] = await starOf(['node', 'payer', 'payee'], [60_000n]);
    expect(await holds(mesh, payer, kind === 'forward' ? payee : node, 20_000n)).toBe(true);
    const expiry = expiryOf(node, payer);
    await mesh.outcome(node.stop());
    while (mesh.chain.height < expiry + 10) await mineAbove(mesh);
    node.start();
    await mesh.until('it is up', () => node.isReady);
    await mesh.runFor(40_000);
    for (let each = 0; each < 30; each++) await mineAbove(mesh);
    expect([alarms(node).includes('money_lost'), node.node.payments.liveActors.circuits]).toEqual([false, 0]);
    expect(channelOf(node, payee).data.toLocalMsat).toBe(4_000_000_000n);
    expect(node.node.alarms.list().find(({ code }) => code === 'unbacked_stopped')?.message).toBeUndefined();
  });
});

describe('an invoice without a warning', () => {
  async function tried(mesh: Mesh, node: MeshNode, payer: MeshNode, sat: bigint): Promise<string> {
    const made = await mesh.outcome(
      apiOfNode(node.node).invoice({ amountMsat: sat * 1_000n, description: 'x' } as never),
    );
    if (Object.keys(made).some((key) => /warning|unpayable/i.test(key) && made[key as keyof typeof made]))
      return 'warned';
    const { paymentHash } = await mesh.outcome(payer.node.payments.pay({ invoice: made.invoice! }));
    return outcomeOf(mesh, payer, paymentHash);
  }
  it('can be paid if it needs two channels', async () => {
    const mesh = await meshOf('two', ['node', 'payer']);
    const [node, payer] = mesh.nodes as [MeshNode, MeshNode];
    await withCoins(mesh, node, [30_000n]);
    for (let count = 0; count < 2; count++) await openBetween(mesh, payer, node, 500_000n, 0n);
    expect(await tried(mesh, node, payer, 800_000n)).toMatch(/^(warned|succeeded)$/);
  });
  it('can be paid if only a channel with many slots has inbound liquidity', async () => {
    const mesh = await meshOf('mixed', ['node', 'payer', 'other']);
    const [node, payer, other] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
    await withCoins(mesh, node, [20_000_000n]);
    await openBetween(mesh, payer, node, 2_000_000n, 0n);
    await withCoins(mesh, node, [1_061_000n]);
    await openBetween(mesh, node, other, 1_000_000n, 0n);
    expect(await tried(mesh, node, payer, 1_000_000n)).toMatch(/^(warned|succeeded)$/);
  });
});

describe('a payment in two parts over one first channel', () => {
  it.each([28, 29])('waits for its slots (taken: %i of 30)', async (count) => {
    const mesh = await meshOf('parts', ['payer', 'hub', 'payee']);
    const [payer, hub, payee] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
    await withCoins(mesh, hub, [2_000_000n]);
    await openBetween(mesh, payer, hub, 2_000_000n, 0n);
    for (let each = 0; each < 2; each++) await openBetween(mesh, hub, payee, 500_000n, 0n);
    expect(channelOf(hub, payer).data.local.maxHtlcOutputs).toBe(30);
    const held = await mesh.outcome(
      Promise.all(Array.from({ length: count }, () => mesh.pay(payer, hub, 1_000_000n, {}))),
    );
    await mesh.runFor(2_000);
    const hash = await mesh.outcome(mesh.pay(payer, payee, 800_000_000n));
    await mesh.runFor(5_000);
    for (const each of held) {
      await mesh.outcome(hub.node.payments.settleInvoice(each));
      await quiet(mesh);
    }
    expect(await outcomeOf(mesh, payer, hash)).toBe('succeeded');
  });
});

describe('incomplete AMP sets without an invoice', () => {
  it('leave slots for customers', async () => {
    const [mesh, shop, lsp] = await starOf(['shop', 'lsp'], [30_000n]);
    const bytes = (size: number) => mesh.random.bytes(size);
    for (let each = 0; each < 30; each++) {
      const [paymentHash, amountMsat, cltvExpiry] = [bytes(32), 400_000n, mesh.chain.height + 40];
      const payload = encodePayload({
        amtToForwardMsat: amountMsat,
        outgoingCltvValue: cltvExpiry,
        paymentData: { paymentSecret: bytes(32), totalMsat: amountMsat + 1n },
        amp: { rootShare: bytes(32), setId: bytes(32), childIndex: 0 },
      });
      const hops = [{ nodeId: bytesOf(shop.nodeId), payload }];
      const { packet } = createOnion({ sessionKey: randomSecretKey(bytes), hops, associatedData: paymentHash });
      const terms = { paymentHash, amountMsat, cltvExpiry, onionRoutingPacket: packet };
      await tell(mesh, lsp, shop, { type: 'addHtlc', reference: `set ${each}`, ...terms });
    }
    await mesh.runFor(30_000);
    expect(channelOf(shop, lsp).htlcs.size).toBeLessThan(30);
  });
});

describe("the node's own payments, which the peer holds", () => {
  it.each([0, 90])('do not cost it a backed HTLC of 3,000,000 sat (payments of 400 sat: %i)', async (count) => {
    const policyOf = (name: string) => (name === 'peer' ? { maxAcceptedHtlcs: 483 } : {});
    const [mesh, node, peer] = await starOf(['node', 'peer'], [30_000n], { policyOf });
    const hash = await mesh.outcome(mesh.pay(peer, node, 3_000_000_000n, {}));
    await mesh.runFor(2_000);
    expect([node.node.payments.getInvoice(hash).status, node.node.risk.report().partsSat.unbacked]).toEqual([
      'accepted',
      0n,
    ]);
    const expiry = expiryOf(node, peer);
    await mesh.outcome(Promise.all(Array.from({ length: count }, () => mesh.pay(node, peer, 400_000n, {}))));
    await mesh.runFor(5_000);
    peer.loses = (each) => each === 'revoke_and_ack';
    await addJunk(mesh, peer, node, 29);
    peer.crash();
    await mesh.outcome(node.node.payments.settleInvoice(hash));
    const story = `${node.node.risk.report().partsSat.unbacked} sat are unbacked`;
    await mesh.chain.setFees({ estimate: 2_500 });
    const isClaimed = () =>
      channelOf(node, peer).data.outputs.some(
        ({ htlc, spend }) => htlc?.amountMsat === 3_000_000_000n && spend?.by === 'us',
      );
    while (mesh.chain.height < expiry && !isClaimed()) await mineAbove(mesh, askedPerKw(10));
    expect(isClaimed(), story).toBe(true);
  });
});

describe('after a loss, the unbacked limit stays at 0', () => {
  async function robbed({ mesh, node, attack }: Awaited<ReturnType<typeof besiege>>) {
    expect(await (await attack('thief', 100_000n, 113))(10)).toBe(false);
    await mesh.chain.setFees({ estimate: 1_250 });
    await restart(mesh, node, true);
    expect(node.node.reserve.maxUnbackedSat).toBe(0n);
    const deposit = async (amountSat: bigint): Promise<void> => {
      mesh.chain.fund([{ script: node.node.wallet.newAddress().script, amountSat }]);
      await mesh.everybodySees();
      await quiet(mesh);
    };
    return { mesh, node, deposit };
  }

  it('if a reorg removes the deposit', async () => {
    const { mesh, node, deposit } = await robbed(await besiege(['thief'], [30_000n]));
    const beforeSat = confirmedSat(node);
    await deposit(100_000n);
    await mesh.reorg(1);
    await quiet(mesh);
    expect(confirmedSat(node)).toBe(beforeSat);
    expect(node.node.reserve.maxUnbackedSat).toBe(0n);
  });

  it.each(['mutual', 'remote', 'local'])("if a close returns the node's own funds (%s)", async (kind) => {
    const { mesh, node, deposit } = await robbed(await besiege(['thief', 'peer'], [30_000n]));
    const peer = mesh.named('peer');
    await deposit(99_999n);
    expect(await pays(mesh, peer, node, 900_000n)).toBe('succeeded');
    if (kind === 'mutual') await mesh.outcome(mesh.close(peer, channelOf(peer, node).index));
    else if (kind === 'remote') await tell(mesh, peer, node, { type: 'forceClose' });
    else await tell(mesh, node, peer, { type: 'forceClose' });
    await mesh.runFor(5_000);
    await mineUntil(mesh, 'the funds are back', () => confirmedSat(node) > 500_000n);
    await mineAbove(mesh);
    expect(node.node.reserve.maxUnbackedSat).toBe(0n);
  });

  it("if the payee of a stream channel returns the node's own funds", async () => {
    const siege = await besiege(['thief', 'radio'], [531_000n]);
    const { mesh, node } = siege;
    const radio = nodeApi(mesh.named('radio').node);
    const { payeePoint } = await mesh.outcome(radio.streamterms({}));
    const salt = new Uint8Array(16).fill(1);
    const keys = { payeeKey: hexOf(derivePublicKey(bytesOf(payeePoint), salt)), payeeSalt: hexOf(salt) };
    const terms = { payee: 'https://radio.example', blocks: 300, capacitySat: 500_000n, feeratePerKw: 1_000, ...keys };
    const purse = parsePurse((await mesh.outcome(nodeApi(node.node).fundstream(terms))).purse);
    await mineAbove(mesh);
    await mesh.outcome(radio.acceptstream({ ...offerOf(purse, 5_000_000n), served: false }));
    await robbed(siege);
    const last = { channel: purse.channel, totalMsat: 6_000_000n, signature: signatureOf(purse, 6_000_000n) };
    await mesh.outcome(radio.reportstreams({ streams: [{ ...last, close: true }] }));
    await mineUntil(mesh, 'the funds are back', () => confirmedSat(node) > 400_000n);
    expect(node.node.reserve.maxUnbackedSat).toBe(0n);
  });
});
