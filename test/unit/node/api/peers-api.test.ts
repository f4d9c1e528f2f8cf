import { describe, expect, it, vi } from 'vitest';
import { peersApi } from '../../../../src/api/answers/peers-api.ts';
import { findPayee } from '../../../../src/api/answers/refs/find-node.ts';
import type { ApiNode } from '../../../../src/api/core-parts.ts';
import { Mesh } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { networkHandlers } from '../../../../src/node/handlers.ts';
import { knownNodes } from '../../../harness/api/known-nodes.ts';
import { someParts } from '../../../harness/api/some-parts.ts';
import { idOf } from '../../../harness/node/bench.ts';

describe('connect', () => {
  it('blames the node id, and not the other node, where no key has that id', async () => {
    const connect = vi.fn<ApiNode['peers']['connect']>();
    const peers = {
      admit: vi.fn(),
      connect,
      disconnect: vi.fn(),
      keepApart: vi.fn(),
      name: vi.fn(),
      unname: vi.fn(),
      list: () => [],
    };
    const node = someParts({
      ...knownNodes(),
      peers,
      chosenPeers: new Set(),
      channels: { all: () => [].values(), ofPeer: () => [] },
    });
    await expect(peersApi(node).connect({ nodeId: `02${'ff'.repeat(32)}` })).rejects.toMatchObject({
      code: 'invalid_node_id',
      message: expect.stringContaining('it is not a public key') as string,
      hint: 'copy the node id again: at least one digit is wrong',
    });
    expect(connect).not.toHaveBeenCalled();
  });

  it('says that an address was not tried where the peer is connected at another one', async () => {
    const [bob, address] = [idOf('bob'), '127.0.0.1:9735'];
    const peer = {
      nodeId: bob,
      isConnected: true,
      isApart: false,
      inbound: false,
      address,
      features: new Uint8Array(),
    };
    const peers = {
      admit: vi.fn(),
      connect: vi.fn(),
      disconnect: vi.fn(),
      keepApart: vi.fn(),
      name: vi.fn(),
      unname: vi.fn(),
      info: () => peer,
      list: () => [peer],
    };
    const node = someParts({
      ...knownNodes(),
      peers,
      chosenPeers: new Set(),
      channels: { all: () => [].values(), ofPeer: () => [] },
    });
    const { connect } = peersApi(node);
    expect(await connect({ nodeId: bob, address: '10.9.9.9:1' })).toMatchObject({
      address,
      untriedAddress: '10.9.9.9:1',
    });
    expect(await connect({ nodeId: bob, address })).not.toHaveProperty('untriedAddress');
  });

  it('makes a peer one that the user chose, but not by a name that anyone can take', async () => {
    const mesh = await Mesh.create({ seed: 'chosen', nodes: ['alice', 'bob'] });
    const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
    const digits = bob.nodeId.slice(0, 12);
    // The network may dial a peer for its own purposes.
    await mesh.outcome(mesh.connect(alice, bob));
    const { connect, disconnect } = peersApi(alice.node);
    await mesh.outcome(connect({ nodeId: digits }));
    expect(() => findPayee(alice.node, digits)).toThrow(expect.objectContaining({ code: 'node_id_needed' }));
    await mesh.outcome(connect({ nodeId: bob.nodeId }));
    expect(findPayee(alice.node, digits)).toBe(bob.nodeId);
    // Without a channel the node forgets a peer that the user disconnects, and the user's choice with it.
    await mesh.outcome(disconnect({ nodeId: bob.nodeId }));
    await mesh.outcome(mesh.connect(alice, bob));
    expect(() => findPayee(alice.node, digits)).toThrow(expect.objectContaining({ code: 'node_id_needed' }));
  });

  it('is remembered through a crash of either node, until disconnect', async () => {
    const mesh = await Mesh.create({ seed: 'named', nodes: ['alice', 'bob'] });
    const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
    const isUpAfter = async (crashed?: typeof alice): Promise<boolean> => {
      crashed?.crash();
      await mesh.runFor(5_000);
      crashed?.start();
      await mesh.runFor(90_000);
      return alice.node.peers.isUp(bob.nodeId);
    };
    await mesh.outcome(peersApi(alice.node).connect({ nodeId: bob.nodeId }));
    expect([await isUpAfter(alice), await isUpAfter(bob)]).toEqual([true, true]);
    // The peer stays chosen, and gets none of the shares that a channel earns.
    expect([alice.node.chosenPeers.has(bob.nodeId), alice.node.isKept(bob.nodeId)]).toEqual([true, false]);
    expect(networkHandlers(alice.node).isRedialled?.(bob.nodeId)).toBe(true);
    // A channel that ends does not end the connection.
    alice.node.peers.want(bob.nodeId);
    alice.node.peers.unwant(bob.nodeId);
    await mesh.runFor(500);
    expect(alice.node.peers.isUp(bob.nodeId)).toBe(true);
    bob.crash();
    await mesh.runFor(5_000);
    await mesh.outcome(peersApi(alice.node).disconnect({ nodeId: bob.nodeId }));
    expect([await isUpAfter(bob), await isUpAfter(alice)]).toEqual([false, false]);
    expect([alice.node.peers.list(), mesh.problems]).toEqual([[], []]);
  });
});
