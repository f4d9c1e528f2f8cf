import { describe, expect, it } from 'vitest';
import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { nodeApi } from '../../../src/features/all/node.ts';
import { QUIESCENCE_MS } from '../../../src/lightning/channels/quiescence-watch.ts';
import { channelsOf } from '../../harness/backup/lossy-mesh.ts';

/** Alice has channels to Bob. */
async function setUp(numChannels: number) {
  const mesh = await Mesh.create({ seed: 'quiescence', nodes: ['alice', 'bob'] });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  for (let made = 0; made < numChannels; made++) await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.settle();
  const api = nodeApi(alice.node);
  const channel = (await api.channels({})).channels[0]!.channelId;
  return { mesh, alice, bob, api, channel };
}

describe('runnel quiesce', () => {
  it('holds a settlement for a minute, after which it goes through; the journals replay', async () => {
    const { mesh, alice, bob, api, channel } = await setUp(1);
    const hash = await mesh.outcome(mesh.pay(alice, bob, 5_000_000n, {}));
    await mesh.runFor(1_000);
    expect(await mesh.outcome(api.quiesce({ channel }))).toEqual({
      channelId: channel,
      initiator: 'local',
      numHtlcs: 1,
    });
    expect(await mesh.outcome(nodeApi(bob.node).quiesce({ channel }))).toMatchObject({ initiator: 'remote' });
    await mesh.outcome(bob.node.payments.settleInvoice(hash, undefined));
    await mesh.runFor(QUIESCENCE_MS - 2_000);
    expect(alice.node.payments.getPayment(hash).status).toBe('inFlight');
    expect((await api.channels({})).channels).toMatchObject([{ paused: true, connection: 'online' }]);
    await mesh.runFor(10_000);
    expect(channelsOf(alice)[0]!.isUsable).toBe(true);
    expect(alice.node.payments.getPayment(hash).status).toBe('succeeded');
    expect([mesh.problems, journalFaults(mesh)]).toEqual([[], []]);
  });

  it('lets payments take another channel', async () => {
    const { mesh, alice, bob, api, channel } = await setUp(2);
    await mesh.outcome(api.quiesce({ channel }));
    const hash = await mesh.outcome(mesh.pay(alice, bob, 5_000_000n));
    await mesh.runFor(2_000);
    expect(alice.node.payments.getPayment(hash)).toMatchObject({ status: 'succeeded', attempts: [{}] });
    expect(channelsOf(bob).map(({ data }) => data.toLocalMsat)).toEqual([0n, 5_000_000n]);
  });

  it('fails after a minute where the peer does not answer, and at once where it is away', async () => {
    const { mesh, alice, bob, api, channel } = await setUp(1);
    bob.loses = (type) => type === 'stfu';
    await expect(mesh.outcome(api.quiesce({ channel }))).rejects.toMatchObject({ code: 'quiescence_ended' });
    mesh.cut(alice, bob);
    await mesh.runFor(1_000);
    await expect(mesh.outcome(api.quiesce({ channel }))).rejects.toMatchObject({ code: 'channel_not_usable' });
  });
});
