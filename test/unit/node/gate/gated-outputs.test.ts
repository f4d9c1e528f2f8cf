import { describe, expect, it, vi } from 'vitest';
import { ChainUnavailableError, WithheldError } from '../../../../src/bitcoin/chain/errors.ts';
import { Gate } from '../../../../src/common/runtime/gate.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { gatedApi, gatedOptions } from '../../../../src/node/gate/gated-options.ts';
import { drained } from '../../../harness/chain/fakes.ts';
import { fake, filled, type Fake } from '../../../harness/fakes.ts';

/** The peer is connected, and the gate is open. */
function gated() {
  const [gate, clock, left] = [new Gate(), new VirtualClock(), [] as string[]];
  const noting = (...names: string[]): Fake =>
    Object.fromEntries(names.map((name) => [name, async () => void left.push(name)]));
  const inner: Fake = {};
  const connection = noting('send', 'close');
  const options: Fake = gatedOptions(
    fake({
      clock,
      schedule: (run: () => void) => run(),
      events: noting('publish'),
      chain: noting('broadcast', 'submitPackage'),
      network: {
        ...noting('send', 'disconnect', 'startGossip', 'followGossip'),
        start: (handlers: Fake) => void (inner.handlers = handlers),
        queuedBytes: () => 3,
      },
      towerTransport: { dial: async (...given: Fake[]) => void (inner.tower = given[3](connection)) },
    }),
    gate,
    (transaction: Fake) => transaction === 'stale',
  );
  const heard = { onPeerConnected: vi.fn(), onPeerDisconnected: vi.fn(), onMessage: vi.fn() };
  options.network.start(heard);
  inner.handlers.onPeerConnected('peer');
  return { gate, clock, left, inner, heard, ...options };
}

describe('the gate', () => {
  it('lets an output pass once, with the acknowledgement of its own commit and not of an earlier one', () => {
    const [gate, left] = [new Gate(), [] as number[]];
    for (const position of [1, 2]) {
      gate.wrote(position);
      gate.after(() => left.push(position));
    }
    gate.acknowledge(1);
    expect([left, gate.isOpen]).toEqual([[1], false]);
    for (const position of [2, 1]) gate.acknowledge(position);
    expect([left, gate.isOpen]).toEqual([[1, 2], true]);
  });

  it('holds a turn for at most 10 ms', async () => {
    const { gate, clock, schedule } = gated();
    const run = vi.fn();
    schedule(run);
    gate.wrote(1);
    schedule(run);
    for (const [ms, runs] of [
      [9, 1],
      [1, 2],
    ] as const) {
      clock.advance(ms);
      await drained();
      expect(run).toHaveBeenCalledTimes(runs);
    }
  });

  it('pauses a peer from 1,048,576 held bytes, and counts them until they have left', () => {
    const { gate, network, inner } = gated();
    gate.wrote(1);
    network.send('peer', [new Uint8Array(1_048_574), filled(0, 1)]);
    network.startGossip('peer', 0);
    network.followGossip('peer', 0);
    expect(inner.handlers.onMessage('peer')).toBeUndefined();
    network.send('peer', [filled(0, 1)]);
    expect(inner.handlers.onMessage('peer')).toBeInstanceOf(Promise);
    expect(['peer', 'other'].map((nodeId) => network.queuedBytes(nodeId))).toEqual([1_048_579, 3]);
    gate.acknowledge(1);
    expect(network.queuedBytes('peer')).toBe(3);
  });

  it.each([
    [false, ['send', 'startGossip', 'disconnect']],
    [true, []],
  ])('drops what waits for a connection that has ended (%s)', (hasEnded, expected) => {
    const { gate, network, inner, left, heard } = gated();
    gate.wrote(1);
    network.send('other', []);
    network.send('peer', []);
    network.startGossip('peer', 0);
    network.disconnect('peer');
    if (hasEnded) inner.handlers.onPeerDisconnected('peer');
    gate.acknowledge(1);
    expect([left, heard.onPeerConnected.mock.calls.length, heard.onPeerDisconnected.mock.calls.length]).toEqual([
      expected,
      1,
      Number(hasEnded),
    ]);
  });

  it('withholds a package with one possibly stale commitment, and shows a closed gate as a missing backend', async () => {
    const { gate, chain, left } = gated();
    await expect(chain.submitPackage(['stale', 'child'])).rejects.toBeInstanceOf(WithheldError);
    gate.close();
    await expect(chain.broadcast('sweep')).rejects.toBeInstanceOf(ChainUnavailableError);
    expect(left).toEqual([]);
  });

  it("tells a watchtower's client nothing after its close, which happens also if the gate closes", async () => {
    const { gate, towerTransport, inner, left } = gated();
    const heard: string[] = [];
    let connection: Fake;
    await towerTransport.dial('', '', undefined, (given: Fake) => {
      connection = given;
      return { onMessage: () => heard.push('message'), onEnd: () => heard.push('end') };
    });
    const tell = () => [inner.tower.onMessage(), inner.tower.onEnd()];
    tell();
    gate.wrote(1);
    connection.send([]);
    const closed = connection.close();
    tell();
    gate.close();
    await closed;
    expect([heard, left]).toEqual([['message', 'end'], ['close']]);
  });

  it('holds a refusal of the API too, but never getinfo', async () => {
    const [gate, answers] = [new Gate(), [] as string[]];
    const api: Fake = gatedApi(fake({ getinfo: async () => 'info', pay: () => Promise.reject(new Error('no')) }), gate);
    gate.wrote(1);
    const paid = api.pay().catch(() => answers.push('refusal'));
    await drained();
    answers.push(await api.getinfo());
    gate.acknowledge(1);
    await paid;
    expect(answers).toEqual(['info', 'refusal']);
  });
});
