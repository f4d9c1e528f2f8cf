/** Made by a model. The signer's work for a block or a turn does not grow with what is not due. */
// @module-tag long
import { expect, it, vi } from 'vitest';
import { LiveChannel } from '../../src/lightning/channels/live-channel.ts';
import { mine } from '../harness/endings/endings.ts';
import { Bench } from '../harness/signer/bench.ts';
import { signerLine } from '../harness/signer/line.ts';

it('reads no idle channel for a block or a payment, and no waiting preimage without a block', async () => {
  const { mesh, alice, bob, signer, pay } = await signerLine();
  const { channels, store, ledger } = signer.signer.context;
  const idle = [...channels.all()].at(-1)!;
  store.putPreimage({ channelIndex: idle.index, id: 7n, paymentPreimage: new Uint8Array(32) });
  await pay(bob, alice, 1_000n);
  const preimagesOf = vi.spyOn(store, 'preimagesOf');
  await pay(bob, alice, 1_000n);
  expect(preimagesOf).toHaveBeenCalled();
  expect(preimagesOf).not.toHaveBeenCalledWith(idle.index);

  store.deletePreimage({ channelIndex: idle.index, id: 7n });
  await mine(mesh);
  const readers = new Set();
  for (const name of ['data', 'value', 'htlcs'])
    Object.defineProperty(idle, name, {
      get() {
        readers.add(new Error(name).stack?.split('\n').slice(2, 6).join());
        return Reflect.get(LiveChannel.prototype, name, idle);
      },
    });
  await pay(bob, alice, 1_000n);
  await mine(mesh);
  expect(signer.signer.status().unreadyChannels).toEqual([]);
  expect([...readers]).toEqual([]);

  // A reorg lowers the height, and leaves the channel as it is.
  vi.spyOn(signer.signer.feed, 'height', 'get').mockReturnValue(idle.data.confirmation!.blockHeight - 1);
  expect(ledger.unreadyChannels()).toContain(idle);
});

it.each(['before', 'after'])(
  'uses a preimage that came %s a force close, without waiting for a block',
  async (when) => {
    const bench = await Bench.start();
    const channelIndex = await bench.open({ by: 'peer' }, 1);
    const htlc = bench.htlc(80_000n, 60);
    await bench.offer(channelIndex, 'peer', [htlc]);
    const requests = [
      { type: 'preimage', channelIndex, id: 0n, paymentPreimage: bench.preimageOf(htlc) },
      { type: 'forceClose', channelIndex },
    ] as const;
    for (const request of when === 'before' ? requests : requests.toReversed()) await bench.ask(request);
    expect(bench.context.channels.get(channelIndex)?.htlcs.get('received', 0n)?.removal?.kind).toBe('fulfilled');
  },
);
