// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { linkProfiles } from '../../../../src/devnet/link-shaping/shape.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';

it('the links of a mesh are checked, outlast restarts, and go back with a snapshot', async () => {
  const mesh = await startMesh({ seed: 'links', channels: [['alice', 'bob']] });
  onTestFinished(() => mesh.stop());
  const pay = () => mesh.alice.keysend({ nodeId: mesh.bob.nodeId, amountMsat: 5_000n });
  await expect(mesh.link('alice', 'bob', { stall: 5 })).rejects.toThrow(/stall: expected a share from 0 to 1/);
  await expect(mesh.linkAll('moon' as 'tor')).rejects.toThrow(/expected one of the profiles none, lan/);
  await expect(mesh.cut('alice', mesh.alice)).rejects.toMatchObject({ code: 'invalid_link' });
  await expect(mesh.partition(['zed'])).rejects.toMatchObject({ code: 'node_unknown' });

  await mesh.link(mesh.alice, 'bob', 'tor');
  await mesh.partition(['bob']);
  const apart = await mesh.snapshot();
  await mesh.heal();
  expect(await pay()).toMatchObject({ status: 'succeeded' });
  await mesh.linkAll('none');
  expect(await mesh.links()).toEqual([]);

  await mesh.revert(apart);
  await mesh.restart('bob');
  await mesh.wait(60_000);
  expect(await mesh.links()).toEqual([{ a: 'alice', b: 'bob', isCut: true, shape: linkProfiles.tor }]);
  expect((await mesh.alice.peers()).peers).toMatchObject([{ connected: false }]);
  await mesh.mend('bob', 'alice');
  expect(await pay()).toMatchObject({ status: 'succeeded' });
});

it('a settled mesh routes through a channel that was announced as disabled during a cut', async () => {
  const mesh = await startMesh({
    seed: 'a',
    channels: [
      ['alice', 'bob'],
      ['bob', 'carol'],
    ],
  });
  onTestFinished(() => mesh.stop());
  const pay = () => mesh.alice.keysend({ nodeId: mesh.carol.nodeId, amountMsat: 5_000n });
  await mesh.link('alice', 'bob', 'tor');
  await mesh.cut('bob', 'carol');
  await mesh.wait(120_000);
  expect(await pay()).toMatchObject({ status: 'failed' });
  await mesh.settle();
  expect(await pay()).toMatchObject({ status: 'succeeded' });
});
