import { describe, expect, it } from 'vitest';
import type { PromptAnswer } from '../../../../machines/channel/events.ts';
import { decodeMessage } from '../../../../protocols/wire/messages.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { ResponseTimeouts } from '../../../../src/lightning/channels/response-timeouts.ts';
import { addHtlc, ChannelPair, crossSign, reachNormal, type Party } from '../../../harness/channel/pair.ts';

const MINUTE_MS = 60_000;

describe('a peer that owes a message', () => {
  /** The watch over one channel, and the messages that it has found overdue with the minute of each. */
  class Watched {
    readonly clock = new VirtualClock(0);
    readonly overdue: [PromptAnswer, number][] = [];
    readonly #watch = new ResponseTimeouts({
      clock: this.clock,
      overdue: (_index, message) => {
        this.overdue.push([message, this.clock.now() / MINUTE_MS]);
        this.#party.send({ type: 'answerOverdue', message });
        this.see();
      },
    });
    readonly #party: Party;

    constructor(party: Party) {
      this.#party = party;
    }

    see(): void {
      const { value, context } = this.#party.actor.getSnapshot();
      this.#watch.changed({
        index: 0,
        isEnded: false,
        value: value as Parameters<ResponseTimeouts['changed']>[0]['value'],
        data: context.data,
        htlcs: context.htlcs,
      });
    }

    async minutes(count: number): Promise<void> {
      await this.clock.run({ untilMs: this.clock.now() + count * MINUTE_MS, maxTimers: 100 });
    }
  }

  function scene(): { pair: ChannelPair; watched: Watched } {
    const pair = new ChannelPair();
    reachNormal(pair, { pushMsat: 300_000_000n });
    return { pair, watched: new Watched(pair.alice) };
  }

  it.each<[PromptAnswer, (pair: ChannelPair) => void]>([
    [
      'revoke_and_ack',
      ({ alice }) => {
        addHtlc(alice, 10_000_000n);
        alice.send({ type: 'turnEnded' });
      },
    ],
    [
      'commitment_signed',
      (pair) => {
        addHtlc(pair.bob, 10_000_000n);
        pair.deliverOne(pair.bob);
      },
    ],
    ['shutdown', ({ alice }) => alice.send({ type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 })],
    [
      'channel_reestablish',
      (pair) => {
        pair.disconnect();
        pair.alice.send({ type: 'connected' });
      },
    ],
  ])('as %s is connected with anew after a minute', async (message, owe) => {
    const { pair, watched } = scene();
    owe(pair);
    watched.see();
    await watched.minutes(0.9);
    expect(watched.overdue).toEqual([]);
    await watched.minutes(0.2);
    expect(watched.overdue).toEqual([[message, 1]]);
    expect(pair.alice.state('connection')).toBe('offline');
    expect(pair.alice.told('disconnect')).toMatchObject([{ reason: `the peer has not sent ${message} in time` }]);
    expect(pair.alice.told('broadcastCommitment')).toEqual([]);
    pair.disconnect();
    pair.reconnect();
    expect(pair.alice.state('connection')).toBe('online');
    expect(pair.alice.state('lifecycle')).toBe(message === 'shutdown' ? 'closing.mutual' : 'normal');
  });

  it('that never comes costs other channels ever fewer connections, until one does come', async () => {
    const { pair, watched } = scene();
    const connectAnew = async (): Promise<void> => {
      pair.disconnect();
      watched.see();
      pair.alice.send({ type: 'connected' });
      watched.see();
      await watched.minutes(120);
    };
    for (let connection = 0; connection < 8; connection++) await connectAnew();
    expect(watched.overdue.map(([, minute], index) => minute - 120 * index)).toEqual([1, 2, 4, 8, 16, 32, 60, 60]);
    pair.disconnect();
    pair.reconnect();
    watched.see();
    await connectAnew();
    expect(watched.overdue.at(-1)![1]).toBe(120 * 8 + 1);
  });

  it('and sends it is left alone, however busy the channel is', async () => {
    const { pair, watched } = scene();
    for (let payment = 1; payment < 10; payment++) {
      addHtlc(pair.alice, 1_000_000n, payment);
      pair.alice.send({ type: 'turnEnded' });
      watched.see();
      await watched.minutes(0.5);
      crossSign(pair);
      watched.see();
    }
    expect(watched.overdue).toEqual([]);
  });
});

it('a payment whose revoke_and_ack the peer forgets arrives over the next connection', async () => {
  const mesh = await Mesh.create({ seed: 'forgotten revocation', nodes: ['alice', 'bob'] });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  await mesh.outcome(mesh.openChannel(alice, bob, 1_000_000n));
  await mesh.mine(6);
  const { peers } = bob.node;
  const send = peers.send.bind(peers);
  let forgotten = 0;
  peers.send = (nodeId, messages) => {
    const kept = messages.filter((bytes) => forgotten > 0 || decodeMessage(bytes).type !== 'revoke_and_ack');
    forgotten += messages.length - kept.length;
    send(nodeId, kept);
  };
  const [channel] = alice.node.channels.all();
  const heightBefore = mesh.chain.height;
  await mesh.outcome(mesh.keysend(alice, bob, 10_000_000n));
  await mesh.until(
    'the payment is settled',
    () => channel!.data.toRemoteMsat === 10_000_000n && channel!.htlcs.size === 0,
  );
  expect(forgotten).toBe(1);
  expect(channel!.lifecycle).toBe('normal');
  expect(mesh.chain.height).toBe(heightBefore);
});
