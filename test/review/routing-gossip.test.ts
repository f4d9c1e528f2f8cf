// @module-tag long
/** Tries whether the latest policy reaches the neighbours across crashes, reconnections and splices. */
import { describe, expect, it } from 'vitest';
import { channelWith } from '../harness/mesh/diamond.ts';
import { hostedMesh } from '../harness/mesh/test-meshes.ts';

const MINUTE = 60_000;
const HALVED = { capacitySat: 1_000_000n, pushMsat: 500_000_000n };

async function line(isPrivate: boolean) {
  const { mesh, host } = await hostedMesh('pace', {
    channels: [
      { from: 'alice', to: 'bob', ...HALVED },
      { from: 'bob', to: 'carol', ...HALVED, private: isPrivate },
    ],
  });
  const [alice, bob, carol] = [mesh.node('alice'), mesh.node('bob'), mesh.node('carol')];
  const set = (feeBaseMsat: bigint) => bob.setpolicy({ channel: carol.nodeId, feeBaseMsat });
  await set(100n);
  await mesh.wait(20 * MINUTE);
  /** What carol has heard of bob's side of their channel. */
  const heard = async () => (await carol.channel({ channel: bob.nodeId })).policies.remote;
  const burst = async (count: bigint): Promise<void> => {
    for (let fee = 1n; fee <= count; fee++) await set(fee);
  };
  return { mesh, host, alice, bob, carol, set, heard, burst };
}

describe.each([false, true])('the latest policy (private: %s)', (isPrivate) => {
  it('arrives after the node was cut off', async () => {
    const { mesh, set, heard, burst } = await line(isPrivate);
    await burst(9n);
    await mesh.partition(['bob'], ['alice', 'carol']);
    await mesh.wait(3 * MINUTE);
    await set(77n);
    await mesh.wait(20 * MINUTE);
    await mesh.heal();
    await mesh.wait(15 * MINUTE);
    expect(await heard()).toMatchObject({ feeBaseMsat: 77n, disabled: false });
  });

  it('arrives if it returns to the old fee just before a crash', async () => {
    const { mesh, set, heard, burst } = await line(isPrivate);
    await burst(6n);
    await set(100n);
    await mesh.kill('bob');
    await mesh.restart('bob');
    await mesh.wait(60 * MINUTE);
    expect(await heard()).toMatchObject({ feeBaseMsat: 100n, disabled: false });
  });

  it('arrives if it is set right after a restart', async () => {
    const { mesh, set, heard, burst } = await line(isPrivate);
    await burst(6n);
    await mesh.restart('bob');
    await mesh.wait(500);
    await set(77n);
    await mesh.wait(60 * MINUTE);
    expect(await heard()).toMatchObject({ feeBaseMsat: 77n, disabled: false });
  });

  it('arrives if a splice locks while it waits', async () => {
    const { mesh, bob, carol, set, heard, burst } = await line(isPrivate);
    await bob.spliceOut({ channel: carol.nodeId, amountSat: 50_000n });
    await burst(9n);
    await set(77n);
    await mesh.mine(8);
    await mesh.wait(5 * MINUTE);
    expect(await heard()).toMatchObject({ feeBaseMsat: 77n, disabled: false });
  });
});

it.each(['on', 'off'] as const)(
  'lets payers use a channel that was %s, and is switched on during a splice, once they can know',
  async (forwarding) => {
    const { mesh, alice, bob, carol } = await line(false);
    await bob.setpolicy({ channel: carol.nodeId, forwarding });
    const before = (await channelWith(bob, carol)).shortChannelId;
    await bob.spliceOut({ channel: carol.nodeId, amountSat: 50_000n });
    while ((await channelWith(bob, carol)).shortChannelId === before) await mesh.mine(1);
    await bob.setpolicy({ channel: carol.nodeId, forwarding: 'on' });
    if (forwarding === 'off') await mesh.mine(6);
    await mesh.wait(10 * MINUTE);
    const payment = await alice.keysend({ nodeId: carol.nodeId, amountMsat: 1_000_000n });
    expect(payment.failure?.message ?? payment.status).toBe('succeeded');
  },
);
