import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fromString } from 'uint8arrays/from-string';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { peerIdFromNodeId } from '../../protocols/ids.ts';
import { createLibp2pNetwork } from '../../src/adapters/libp2p/libp2p-network.ts';
import type { Libp2pNetworkOptions } from '../../src/adapters/libp2p/libp2p-network.ts';
import { LOOKUPS_OF_ALL } from '../../src/adapters/libp2p/lookup-rate.ts';
import { joinNetworks } from '../../src/adapters/tcp/joined-network.ts';
import { RateLimiter } from '../../src/common/runtime/rate-limiter.ts';
import type { Network } from '../../src/lightning/network/network.ts';
import { networkCompliance } from '../compliance/network.ts';
import {
  TestNode,
  bytes,
  chainHash,
  code,
  lightning,
  newKey,
  nodes,
  libp2p,
  stopAll,
  transports,
  until,
} from './network-node.ts';

afterEach(stopAll);

describe('both networks as one', () =>
  networkCompliance(() => {
    const privateKey = newKey();
    return joinNetworks(libp2p({ privateKey }), lightning({}, privateKey));
  }));

describe.each(Object.entries(transports))('links over %s', (_, network) => {
  networkCompliance(network);

  it('ends a link whose receiver fails', async () => {
    const [alice, bob] = (await nodes(2, network)) as [TestNode, TestNode];
    bob.handlers.onMessage = () => {
      throw new Error('a mistake');
    };
    await alice.network.connect(bob.id, bob.address);
    alice.network.send(bob.id, [bytes(0, 1), bytes(0, 2)]);
    await until(() => expect(bob.events[1]).toMatch('handler_failed: a mistake'));
    await until(() => expect(alice.events[1]).toMatch(/connection_lost|closed_by_peer/));
    expect(bob.messages).toHaveLength(1);
  });
});

describe('a network over libp2p', () => {
  it('is told by those who dial it where they can be dialled', async () => {
    const [alice, bob, carol] = (await nodes(3, (index) =>
      index === 2 ? { announce: ['/dns4/carol.example/tcp/9736', '/ip4/127.0.0.1/tcp/9736'] } : {},
    )) as [TestNode, TestNode, TestNode];
    await alice.network.connect(bob.id, bob.address);
    await carol.network.connect(bob.id, bob.address);
    await until(() =>
      expect([bob.said.get(alice.id), bob.said.get(carol.id)]).toEqual([alice.address, '/ip4/127.0.0.1/tcp/9736']),
    );
    expect(alice.said.size + carol.said.size).toBe(0);
  });

  it('makes one link of dials that cross, and reports only that one', async () => {
    const pairs = await nodes(8);
    for (let i = 0; i < pairs.length; i += 2) {
      const [left, right] = [pairs[i]!, pairs[i + 1]!];
      for (let round = 0; round < 3; round++) {
        await Promise.all([
          left.network.connect(right.id, right.address),
          right.network.connect(left.id, left.address),
          left.network.connect(right.id, right.address),
        ]);
        left.network.send(right.id, [bytes(7, round)]);
        right.network.send(left.id, [bytes(8, round)]);
        await until(() => expect([left.messages.length, right.messages.length]).toEqual([round + 1, round + 1]));
        expect(left.events).toHaveLength(2 * round + 1);
        expect(right.events).toHaveLength(2 * round + 1);
        await left.network.disconnect(right.id, 'next round');
        await until(() => expect(right.events).toHaveLength(2 * round + 2));
      }
    }
  });

  it('says why it cannot connect', async () => {
    const [alice, bob, carol] = (await nodes(3)) as [TestNode, TestNode, TestNode];
    const connect = (id: string, address?: string): Promise<void> => alice.network.connect(id, address);
    const named = `${bob.address}/p2p/${peerIdFromNodeId(fromString(bob.id, 'hex')).toString()}`;
    await expect(connect(carol.id, named)).rejects.toMatchObject(code('peer_identity_mismatch'));
    await expect(connect(bob.id, 'localhost:9735')).rejects.toMatchObject(code('invalid_address'));
    // Sockets of this machine are not for peers to name.
    const path = join(mkdtempSync(join(tmpdir(), 'runnel-unix-')), 'socket');
    let opened = 0;
    const local = createServer(() => opened++).listen(path);
    await once(local, 'listening');
    await expect(connect(bob.id, `/unix/${encodeURIComponent(path)}`)).rejects.toMatchObject(code('peer_unreachable'));
    expect(opened).toBe(0);
    local.close();
    rmSync(dirname(path), { recursive: true });
    await expect(connect(bob.id.toUpperCase(), bob.address)).rejects.toMatchObject(code('invalid_address'));
    await expect(connect('02abcd', bob.address)).rejects.toMatchObject(code('invalid_address'));
    expect([...alice.events, ...bob.events]).toEqual([]);
    await connect(bob.id, named);
    expect(alice.events).toEqual([`+${bob.id} out`]);
  });

  it('says why it cannot start', async () => {
    const [alice] = (await nodes(1)) as [TestNode];
    const start = (options: Partial<Libp2pNetworkOptions>): Promise<TestNode> => new TestNode(options).start();
    await expect(start({ listen: [alice.address] })).rejects.toMatchObject(code('listen_failed'));
    await expect(start({ listen: ['nonsense'] })).rejects.toMatchObject(code('invalid_config'));
    for (const bootstrap of [{ nodeId: alice.id.toUpperCase() }, { address: 'nonsense' }]) {
      const peer = { nodeId: alice.id, address: alice.address, ...bootstrap };
      await expect(start({ bootstrap: [peer] })).rejects.toMatchObject(code('invalid_config'));
    }
    for (const privateKey of [new Uint8Array(32), new Uint8Array(31).fill(1), new Uint8Array(64).fill(1)]) {
      expect(() => createLibp2pNetwork({ privateKey, listen: [], chainHash })).toThrow(
        expect.objectContaining(code('invalid_config')),
      );
    }
  });
});

describe('a network over BOLT 8', () => {
  it('says why it cannot connect', async () => {
    const [alice, bob] = (await nodes(2, () => lightning())) as [TestNode, TestNode];
    const connect = (id: string, address?: string): Promise<void> => alice.network.connect(id, address);
    for (const address of ['nowhere', '127.0.0.1:0', `${'a'.repeat(56)}.onion:9735`, '/ip4/127.0.0.1/tcp/9735']) {
      await expect(connect(bob.id, address)).rejects.toMatchObject(code('invalid_address'));
    }
    await expect(connect('02abcd', bob.address)).rejects.toMatchObject(code('invalid_address'));
    await expect(connect(`02${'0'.repeat(64)}`, bob.address)).rejects.toMatchObject(code('invalid_address'));
    await expect(connect(bob.id)).rejects.toMatchObject(code('peer_unknown_address'));
    expect([...alice.events, ...bob.events]).toEqual([]);
  });

  it('says why it cannot start', async () => {
    const [alice] = (await nodes(1, () => lightning())) as [TestNode];
    await expect(new TestNode(lightning({ listen: [alice.address] })).start()).rejects.toMatchObject(
      code('listen_failed'),
    );
    expect(() => lightning({ listen: ['nonsense'] })).toThrow(expect.objectContaining(code('invalid_config')));
  });

  it('makes one link of dials that cross', async () => {
    for (let round = 0; round < 10; round++) {
      const [left, right] = (await nodes(2, () => lightning())) as [TestNode, TestNode];
      await Promise.all([left.network.connect(right.id, right.address), right.network.connect(left.id, left.address)]);
      // What is sent meanwhile may be lost with the link that loses.
      await until(() => {
        left.network.send(right.id, [bytes(7, round)]);
        right.network.send(left.id, [bytes(8, round)]);
        expect([left.messages.length > 0, right.messages.length > 0]).toEqual([true, true]);
      });
      for (const { events } of [left, right]) {
        expect(events.length % 2).toBe(1);
        expect(events.length).toBeLessThanOrEqual(3);
      }
      const before = [...left.events, ...right.events];
      await new Promise((resolve) => setTimeout(resolve, 50));
      expect([...left.events, ...right.events]).toEqual(before);
    }
  });

  it('finds peers where they announce to be, and takes a peer in that has lost its link', async () => {
    const [bob] = (await nodes(1, () => lightning())) as [TestNode];
    const key = newKey();
    const here = (): Network => lightning({ findAddresses: () => ['127.0.0.1:1', bob.address] }, key);
    const [alice, again] = (await nodes(2, here)) as [TestNode, TestNode];
    await alice.network.connect(bob.id);
    await until(() => expect(bob.events).toHaveLength(1));
    await again.network.connect(bob.id);
    await until(() =>
      expect(bob.events).toEqual([
        `+${alice.id} in`,
        `-${alice.id} connection_lost: the peer made another connection`,
        `+${alice.id} in`,
      ]),
    );
    await until(() => expect(alice.events).toHaveLength(2));
    expect(again.events).toHaveLength(1);
  });
});

describe('finding peers', () => {
  it('says whether it can dial a node id, and limits the lookups that find nothing', async () => {
    const take = vi.spyOn(RateLimiter.prototype, 'take');
    onTestFinished(() => take.mockRestore());
    const lookups = (): unknown[] =>
      take.mock.results.filter((_, call) => take.mock.calls[call]?.[0] === '').map(({ value }) => value);
    const [hub] = (await nodes(1)) as [TestNode];
    expect([await hub.network.canDial(new TestNode().id), lookups()]).toEqual([false, []]);
    const bootstrap = [{ nodeId: hub.id, address: hub.address }];
    const [alice, bob] = (await nodes(2, () => ({ bootstrap }))) as [TestNode, TestNode];
    await expect.poll(() => alice.network.canDial(bob.id)).toBe(true);
    expect(alice.events).not.toContainEqual(expect.stringContaining(`+${bob.id}`));
    await bob.network.stop();
    await expect.poll(() => alice.network.canDial(bob.id)).toBe(false);
    for (let count = 0; count < 2 * LOOKUPS_OF_ALL.burst; count++)
      expect(await alice.network.canDial(new TestNode().id)).toBe(false);
    expect(lookups()).toContain(false);
  });

  it('connects by node id alone where the DHT knows the address, and says when it does not', async () => {
    const [hub] = (await nodes(1)) as [TestNode];
    const bootstrap = [{ nodeId: hub.id, address: hub.address }];
    const [alice, bob] = (await nodes(2, () => ({ bootstrap }))) as [TestNode, TestNode];
    const connect = (): Promise<string> =>
      alice.network.connect(bob.id).then(
        () => 'up',
        () => 'down',
      );
    await expect.poll(connect).toBe('up');
    expect(alice.events).toContainEqual(expect.stringContaining(`+${bob.id}`));
    const nobody = new TestNode().id;
    await expect(alice.network.connect(nobody)).rejects.toMatchObject(code('peer_unknown_address'));
  });
});
