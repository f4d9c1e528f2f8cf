/** Tests a channel whose opener asks no reserve of this node, which then spends all that it has there. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { decodeMessage, encodeMessage } from '../../../protocols/wire/messages.ts';
import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { IN, out, SplicedChannel } from '../../harness/audit/spliced-channel.ts';
import { channelOf, isClosed, mineUntil, quiet, usable } from '../../harness/endings/endings.ts';
import { apiOf } from '../../harness/offers/offer-mesh.ts';

/** Alice opens the channel, pays Bob, and gets all of it back. Runnel always asks a reserve, so the test changes hers. */
async function emptied() {
  const policyOf = () => ({ toSelfDelay: 6, minimumDepth: 2 });
  const channel = new SplicedChannel(await Mesh.create({ seed: 'no reserve', nodes: ['alice', 'bob'], policyOf }));
  const { mesh, alice, bob } = channel;
  onTestFinished(() => mesh.end());
  const { peers } = alice.node;
  const send = peers.send.bind(peers);
  const withoutReserve = (bytes: Uint8Array): Uint8Array => {
    const message = decodeMessage(bytes);
    return message.type === 'open_channel' ? encodeMessage({ ...message, channelReserveSatoshis: 0n }) : bytes;
  };
  peers.send = (nodeId, messages) => send(nodeId, messages.map(withoutReserve));
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n, { announce: false }));
  await quiet(mesh);
  await mesh.mine(2);
  await usable(mesh);
  Object.assign(channelOf(alice, bob).data.local, { channelReserveSatoshis: 0n });
  const view = async () => (await apiOf(mesh, bob).channels({})).channels[0]!;
  await channel.pay(alice, 50_000_000n);
  await channel.pay(bob, 50_000_000n);
  expect(await view()).toMatchObject({ localMsat: 0n, spendableMsat: 0n, state: 'normal' });
  return { channel, mesh, alice, bob, view };
}

it('still demands the reserve of the opener, also after a splice, which brings one for this node', async () => {
  const { channel, mesh, alice, bob, view } = await emptied();
  await channel.pay(alice, 5_000_000n);
  await channel.splice(alice, IN);
  expect(await view()).toMatchObject({ localMsat: 5_000_000n, spendableMsat: 0n });
  await channel.lock();
  await channel.pay(alice, 20_000_000n);
  expect(await view()).toMatchObject({ localMsat: 25_000_000n, spendableMsat: 10_000_000n });
  await expect(channel.splice(bob, out(20_000n))).rejects.toThrow(/reserve|at most/);
  expect(channelOf(bob, alice).data.local.channelReserveSatoshis).toBe(10_000n);
  bob.crash();
  bob.start();
  await mesh.runFor(20_000);
  await channel.pay(bob, 10_000_000n);
  expect(await view()).toMatchObject({ localMsat: 15_000_000n, state: 'normal' });
  expect([...mesh.problems, ...journalFaults({ nodes: [bob] })]).toEqual([]);
});

it.each(['close', 'force close', 'restore'])('ends by a %s without an output of this node', async (way) => {
  const { mesh, alice, bob, view } = await emptied();
  if (way === 'restore') {
    const { backup = '' } = bob;
    bob.crash();
    bob.loseData();
    bob.recovery = { backup };
    bob.start();
  } else await apiOf(mesh, bob).close({ channel: (await view()).channelId, force: way === 'force close' });
  await mesh.runFor(60_000);
  await mineUntil(mesh, 'both have closed', () => isClosed(bob, alice) && isClosed(alice, bob));
  expect(bob.node.alarms.list()).toEqual([]);
  expect(journalFaults({ nodes: [bob] })).toEqual([]);
});
