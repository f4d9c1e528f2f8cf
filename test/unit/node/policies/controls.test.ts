// @module-tag long
/** The owner's controls over forwarding, in whole nodes: alice - bob - carol. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { faultsOf } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { contract } from '../../../../src/features/all/contract.ts';
import { nodeApi } from '../../../../src/features/all/node.ts';
import { directionOf } from '../../../../src/lightning/routing/graph/channel.ts';
import { summaryOf } from '../../../harness/books/books.ts';

const MINUTE = 60_000;
type Choice = Parameters<ReturnType<typeof nodeApi>['setpolicy']>[0];

async function setUp({ hasParallel = false } = {}) {
  const mesh = await Mesh.create({ seed: 'controls', nodes: ['alice', 'bob', 'carol'] });
  onTestFinished(() => mesh.end());
  const [alice, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n));
  await mesh.outcome(mesh.openChannel(bob, carol, 1_000_000n, { pushMsat: 100_000_000n }));
  if (hasParallel) await mesh.outcome(mesh.openChannel(bob, carol, 300_000n, { announce: false }));
  await mesh.settle();
  await mesh.mine(6);
  await mesh.runFor(10 * MINUTE);
  const api = () => nodeApi(bob.node);
  const { channels } = await api().channels({});
  const [inbound, outbound, parallel] = [2_000_000n, 1_000_000n, 300_000n].map((sat) =>
    channels.find(({ capacitySat }) => capacitySat === sat)!,
  );
  const channel = outbound!.channelId;
  const set = async (choice: Choice) =>
    (await mesh.outcome(api().setpolicy({ channel, ...choice }))).channels[0]!.policy;
  /** What alice has heard of bob's side of the channel to carol. */
  const told = () =>
    alice.node.graph.policy(parseScid(outbound!.shortChannelId!), directionOf(bob.nodeId, carol.nodeId));
  const send = async (amountMsat: bigint, from = alice, to = carol) => {
    const hash = await mesh.outcome(mesh.keysend(from, to, amountMsat));
    await mesh.runFor(3_000);
    return from.node.payments.getPayment(hash);
  };
  /** Alice hears no more gossip, and keeps the policies that she knows. */
  const deafen = (): void => void (bob.node.gossip.publish = () => {});
  const lastForward = async () => (await api().forwards({ limit: 1 })).forwards[0];
  const restart = async (): Promise<void> => {
    bob.crash();
    bob.start();
    await mesh.until('bob is back', () => bob.isReady);
  };
  const end = async (): Promise<void> => {
    await mesh.settle();
    expect(faultsOf(mesh)).toEqual([]);
    expect((await summaryOf(mesh, bob)).isBalanced).toBe(true);
  };
  return {
    mesh,
    alice,
    bob,
    carol,
    api,
    channel,
    inbound: inbound!,
    parallel,
    set,
    told,
    send,
    deafen,
    lastForward,
    restart,
    end,
  };
}

describe('many changes of a fee', () => {
  it.each([false, true])('end with the last one at the neighbours (restart: %s)', async (isRestarted) => {
    const { mesh, set, told, send, restart } = await setUp();
    const delays = [];
    for (let step = 1; step <= 24; step++) {
      delays.push((await set({ feeProportionalMillionths: 5_000 + step })).nextUpdateAt !== undefined);
      await mesh.runFor(1_100);
    }
    expect(delays.indexOf(true)).toBe(6);
    await set({ feeBaseMsat: 0n, feeProportionalMillionths: 10 });
    if (isRestarted) await restart();
    await mesh.runFor(3 * MINUTE);
    expect(told()).toMatchObject({ feeProportionalMillionths: 10, disabled: false });
    expect(await send(100_000_000n)).toMatchObject({ status: 'succeeded', feeMsat: 1_000n });
  });

  it('leave the announced fee and CLTV delta valid, and no fee that was never announced', async () => {
    const { mesh, bob, set, told, send, channel, api } = await setUp();
    for (let step = 1; step <= 40; step++) await set({ feeBaseMsat: BigInt(step), feeProportionalMillionths: 0 });
    await set({ feeBaseMsat: 9_000n, cltvExpiryDelta: 500 });
    await mesh.runFor(5_000);
    expect(told()).toMatchObject({ feeBaseMsat: 6 });
    expect(await send(1_000_000n)).toMatchObject({ status: 'succeeded', feeMsat: 6n, attempts: [{}] });
    const { index } = bob.node.channels.ofPeer(mesh.named('carol').nodeId)[0]!;
    expect(bob.node.policies.olderFees(index).map(({ feeBaseMsat }) => feeBaseMsat)).toEqual([1_001, 1, 2, 3, 4, 5, 6]);
    await mesh.runFor(MINUTE);
    expect(told()).toMatchObject({ feeBaseMsat: 9_000, cltvExpiryDelta: 500 });
    expect((await api().channel({ channel })).policies.local.nextUpdateAt).toBeUndefined();
  });
});

describe('the HTLC limits and the switch of a channel', () => {
  it('are announced, and survive a restart and a splice', async () => {
    const { mesh, bob, alice, carol, api, channel, set, told, restart } = await setUp();
    const limits = { htlcMinimumMsat: 5_000n, htlcMaximumMsat: 9_000_000n };
    await set({ ...limits, forwarding: 'off' });
    await mesh.runFor(3_000);
    expect(told()).toMatchObject({ ...limits, disabled: true });
    await restart();
    await mesh.runFor(10 * MINUTE);
    expect(told()).toMatchObject({ ...limits, disabled: true });
    await mesh.outcome(api().spliceIn({ channel, amountSat: 100_000n }));
    await mesh.mine(8);
    await mesh.runFor(MINUTE);
    const { shortChannelId } = bob.node.channels.ofPeer(carol.nodeId)[0]!.data;
    const spliced = () => alice.node.graph.policy(shortChannelId!, directionOf(bob.nodeId, carol.nodeId));
    expect(spliced()).not.toEqual(told());
    expect(spliced()).toMatchObject({ ...limits, disabled: true });
    const { htlcMaximumMsat } = await set({ resetHtlcLimits: true, forwarding: 'on' });
    await mesh.runFor(3_000);
    expect(htlcMaximumMsat).toBeGreaterThan(limits.htlcMaximumMsat);
    expect(spliced()).toMatchObject({ htlcMaximumMsat, disabled: false });
  });

  it.each([
    [{ htlcMinimumMsat: 2_000_001n }, 'amount_below_minimum'],
    [{ htlcMaximumMsat: 1_999_999n }, 'temporary_channel_failure'],
    [{ forwarding: 'off' }, 'channel_disabled'],
  ] as const)('%o fail a forward with %s, but no payment of our own', async (choice, failure) => {
    const { bob, carol, set, send, deafen, lastForward, end } = await setUp();
    await set({ htlcMinimumMsat: 2_000_000n, htlcMaximumMsat: 2_000_000n });
    expect(await send(2_000_000n)).toMatchObject({ status: 'succeeded' });
    await set({ resetHtlcLimits: true });
    expect(await send(2_000_000n, bob, carol)).toMatchObject({ status: 'succeeded' });
    deafen();
    await set(choice);
    expect(await send(2_000_000n)).toMatchObject({ status: 'failed' });
    expect(JSON.stringify(await lastForward(), (_, value) => (typeof value === 'bigint' ? 0 : value))).toContain(
      failure,
    );
    expect(await send(2_000_000n, bob, carol)).toMatchObject({ status: 'succeeded' });
    expect(await send(2_000_000n, carol, bob)).toMatchObject({ status: 'succeeded' });
    await end();
  });

  it('leave our own payments and our invoices alone once they are announced', async () => {
    const { mesh, bob, carol, api, set, send } = await setUp();
    await set({ forwarding: 'off', htlcMaximumMsat: 1_000n });
    await mesh.runFor(3_000);
    expect(await send(2_000_000n, bob, carol)).toMatchObject({ status: 'succeeded' });
    const { offer } = await mesh.outcome(api().offer({ amountMsat: 2_000_000n, description: 'bun' }));
    await mesh.outcome(nodeApi(carol.node).pay({ invoice: offer }));
    await mesh.runFor(5_000);
    expect((await api().invoices({})).invoices).toMatchObject([{ status: 'paid' }]);
  });

  it('hold for a parallel channel too', async () => {
    const { set, send, deafen, lastForward, parallel, end } = await setUp({ hasParallel: true });
    const other = { channel: parallel!.channelId };
    deafen();
    await set({ forwarding: 'off' });
    expect(await send(2_000_000n)).toMatchObject({ status: 'succeeded' });
    expect(await lastForward()).toMatchObject({ outgoing: { channelId: other.channel } });
    for (const choice of [
      { htlcMaximumMsat: 1_000n },
      { htlcMinimumMsat: 3_000_000n },
      { forwarding: 'off' },
    ] as const) {
      await set({ ...other, resetHtlcLimits: true, ...choice });
      expect(await send(2_000_000n)).toMatchObject({ status: 'failed' });
      expect(await lastForward()).toMatchObject({ status: 'failed' });
    }
    await end();
  });

  it('are refused outside what the channel allows, and then change no channel', async () => {
    const { api, set, inbound } = await setUp();
    await expect(set({ htlcMinimumMsat: 0n })).rejects.toThrow("at least 0.001 sat, the peer's htlc_minimum_msat");
    await expect(set({ htlcMaximumMsat: 0n })).rejects.toThrow('use --forwarding off');
    await set({ htlcMaximumMsat: 5_000n });
    await expect(set({ htlcMinimumMsat: 5_001n })).rejects.toThrow('would exceed the maximum');
    await expect(set({ channel: undefined, htlcMaximumMsat: 1_000_000_001n, feeBaseMsat: 7n })).rejects.toThrow(
      /^channel \d+x\d+x\d: expected a maximum HTLC of at most .*, the (channel's capacity|peer's max_htlc)/,
    );
    expect((await api().channel({ channel: inbound.channelId })).policies.local.feeBaseMsat).toBe(1_001n);
  });
});

describe('an inbound discount', () => {
  it('is refused if it is a surcharge', () => {
    for (const input of [{ inboundFeeBaseMsat: '1' }, { inboundFeeProportionalMillionths: 1 }])
      expect(z.safeDecode(contract.setpolicy.input, input).error?.message).toContain('could not pay a surcharge');
  });

  it.each([
    [-300n, 10_699n - 300n],
    [-50_000n, 0n],
  ])('of %s msat and 30 ppm leaves a fee of %s msat, also shortly after its end', async (baseMsat, feeMsat) => {
    const { mesh, set, send, inbound, deafen, lastForward, restart, end } = await setUp();
    const channel = inbound.channelId;
    await set({ feeBaseMsat: 999n, feeProportionalMillionths: 1_000 });
    await set({ channel, inboundFeeBaseMsat: baseMsat, inboundFeeProportionalMillionths: -30 });
    await restart();
    await mesh.runFor(11 * MINUTE);
    expect(await send(10_000_000n)).toMatchObject({ status: 'succeeded', feeMsat });
    expect(await lastForward()).toMatchObject({ status: 'settled', feeMsat });
    deafen();
    await set({ channel, inboundFeeBaseMsat: 0n, inboundFeeProportionalMillionths: 0 });
    expect(await send(10_000_000n)).toMatchObject({ status: 'succeeded', feeMsat });
    await mesh.runFor(10 * MINUTE);
    expect(await send(10_000_000n)).not.toMatchObject({ status: 'succeeded', feeMsat });
    await end();
  });
});
