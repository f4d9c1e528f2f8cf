/** Work that never reads an idle channel costs the same with any number of them. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import { LiveChannel } from '../../src/lightning/channels/live-channel.ts';
import { channelOf, mine, openBetween, quiet } from '../harness/endings/endings.ts';
import { statuses } from '../harness/mesh/adversity.ts';

it('reads no idle channel for a payment, a forward or a block', async () => {
  const mesh = await Mesh.create({ seed: 'idle channels', nodes: ['hub', 'payer', 'payee', 'idle'] });
  onTestFinished(() => mesh.end());
  const [hub, payer, payee, idle] = [mesh.named('hub'), mesh.named('payer'), mesh.named('payee'), mesh.named('idle')];
  for (const peer of [payer, payee, idle]) {
    await mesh.outcome(mesh.connect(hub, peer));
    await openBetween(mesh, hub, peer, 1_000_000n, 500_000_000n);
  }
  await mesh.mine(6);
  await mesh.runFor(120_000);
  const work = async () => {
    await mesh.outcome(mesh.pay(hub, payee, 1_000_000n));
    await mesh.outcome(mesh.pay(payer, payee, 1_000_000n));
    await quiet(mesh);
    await mine(mesh);
  };
  await work();

  const channel = channelOf(hub, idle);
  const readers = new Set();
  for (const name of ['data', 'value', 'htlcs'])
    Object.defineProperty(channel, name, {
      get() {
        readers.add(new Error(name).stack?.split('\n').slice(2, 6).join());
        return Reflect.get(LiveChannel.prototype, name, channel);
      },
    });
  await work();
  expect([...readers]).toEqual([]);
  expect([hub, payer].flatMap((node) => statuses(node))).toEqual(Array(4).fill('1000000 succeeded'));
});
