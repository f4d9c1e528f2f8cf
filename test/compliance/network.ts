/** What every implementation of `Network` must do with its links. Each spreads gossip in a way of its own. */
import { afterEach, describe, expect, it } from 'vitest';
import type { Network } from '../../src/lightning/network/network.ts';
import { bytes, code, nodes, numberOf, numbered, stopAll, until, type TestNode } from '../e2e/network-node.ts';

/**
 * Declares the tests. Each call of `create` makes the network of another node, which can reach the others.
 * `hangUpReason` is what a node is told when its peer has hung up.
 */
export function networkCompliance(create: () => Network, hangUpReason = 'closed_by_peer'): void {
  describe('complies with Network', () => {
    const pair = async () => (await nodes(2, create)) as [TestNode, TestNode];
    afterEach(stopAll);

    it('connects by address, carries messages both ways, and hangs up after what was sent', async () => {
      const [alice, bob] = await pair();
      await alice.network.connect(bob.id, bob.address);
      expect(alice.events).toEqual([`+${bob.id} out`]);
      alice.network.send(bob.id, [bytes(0, 1), bytes(0, 2)]);
      await until(() => expect(bob.events).toHaveLength(1));
      bob.network.send(alice.id, [bytes(1, 1)]);
      await until(() => expect([alice.messages.length, bob.messages.length]).toEqual([1, 2]));
      expect(bob.messages).toEqual([bytes(0, 1), bytes(0, 2)]);
      expect(bob.events).toEqual([`+${alice.id} in`]);
      await alice.network.connect(bob.id);
      expect(alice.events).toHaveLength(1);

      bob.network.send(alice.id, numbered(1_000, 100));
      const left = bob.network.disconnect(alice.id, 'enough');
      expect(bob.events).toHaveLength(1);
      bob.network.send(alice.id, [bytes(1, 9)]);
      await left;
      await until(() => expect(alice.events).toHaveLength(2));
      expect(alice.messages.slice(1).map(numberOf)).toEqual(numbered(1_000, 6).map(numberOf));
      expect(alice.events[1]).toMatch(`-${bob.id} ${hangUpReason}`);
      expect(bob.events[1]).toBe(`-${alice.id} enough`);
      await alice.network.connect(bob.id, bob.address);
      expect(alice.events[2]).toBe(`+${bob.id} out`);
      await until(() => expect(bob.events).toHaveLength(3));
      await bob.network.stop();
      expect(bob.events.slice(2)).toEqual([`+${alice.id} in`, `-${alice.id} stopped`]);
      await until(() => expect(alice.events).toHaveLength(4));
    });

    it('carries a burst in order both ways', async () => {
      const [alice, bob] = await pair();
      await alice.network.connect(bob.id, bob.address);
      await until(() => expect(bob.events).toHaveLength(1));
      for (let from = 0; from < 5_000; from += 50) {
        alice.network.send(bob.id, numbered(50, 1_400, from));
        bob.network.send(alice.id, numbered(50, 300, from));
      }
      await until(() => expect([alice.messages.length, bob.messages.length]).toEqual([5_000, 5_000]));
      const expected = numbered(5_000, 6).map(numberOf);
      expect(bob.messages.map(numberOf)).toEqual(expected);
      expect(alice.messages.map(numberOf)).toEqual(expected);
      const largest = new Uint8Array(65_535).fill(3);
      alice.network.send(bob.id, Array<Uint8Array>(20).fill(largest));
      await until(() => expect(bob.messages).toHaveLength(5_020));
      expect(bob.messages.at(-1)).toEqual(largest);
      // A message that no BOLT allows cannot be sent, nor left out: the link ends.
      alice.network.send(bob.id, [new Uint8Array(65_536)]);
      expect(alice.events).toHaveLength(1);
      await until(() => expect(alice.events[1]).toMatch('bad_outgoing_message'));
    });

    it('waits for a busy receiver, and gives up a peer that stays busy', async () => {
      const [alice, bob] = await pair();
      let release = (): void => {};
      bob.handlers.onMessage = () => new Promise((resolve) => (release = resolve));
      await alice.network.connect(bob.id, bob.address);
      alice.network.send(bob.id, numbered(4_000, 1_000));
      await until(() => expect(bob.messages).toHaveLength(1));
      // These find the stream full and wait in the link.
      alice.network.send(bob.id, numbered(1_000, 100, 4_000));
      release();
      await until(() => expect(bob.messages).toHaveLength(2));
      expect(alice.events).toHaveLength(1);
      bob.handlers = {};
      release();
      await until(() => expect(bob.messages).toHaveLength(5_000));
      expect(bob.messages.map(numberOf)).toEqual(numbered(5_000, 6).map(numberOf));

      bob.handlers.onMessage = () => new Promise(() => {});
      for (let sent = 0; sent < 20 && alice.events.length === 1; sent++) {
        alice.network.send(bob.id, numbered(1_000, 1_000));
        // Time enough for a receiver that takes all it is sent.
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
      expect(alice.events[1]).toMatch('outgoing_queue_full');
      expect(bob.messages).toHaveLength(5_001);
    });

    it('says why it cannot connect', async () => {
      const [alice, bob, gone] = (await nodes(3, create)) as [TestNode, TestNode, TestNode];
      const refusal = (id: string, address: string) => expect(alice.network.connect(id, address)).rejects;
      const { address } = gone;
      await gone.network.stop();
      await refusal(gone.id, address).toMatchObject(code('peer_unreachable'));
      await refusal(gone.id, bob.address).toMatchObject(code('peer_identity_mismatch'));
      await refusal(alice.id, bob.address).toMatchObject(code('peer_is_self'));
      expect([...alice.events, ...bob.events]).toEqual([]);
      await alice.network.stop();
      await refusal(bob.id, bob.address).toMatchObject(code('network_stopped'));
    });

    it('starts only once, and neither sends to nor asks a peer without a link', async () => {
      const [alice, bob] = await pair();
      await expect(alice.start()).rejects.toMatchObject(code('network_stopped'));
      alice.network.send(bob.id, [bytes(0, 1)]);
      expect(alice.network.queuedBytes(bob.id)).toBe(0);
      const answers = alice.network.requestSync(bob.id, bytes(0, 1))[Symbol.asyncIterator]();
      await expect(answers.next()).rejects.toMatchObject(code('not_connected'));
    });
  });
}
