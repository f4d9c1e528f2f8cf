import { describe, expect, it, vi } from 'vitest';
import { encodeAlias } from '../../../../../protocols/gossip/node-announcement.ts';
import { bytesOf } from '../../../../../protocols/hex.ts';
import { findNode, findPayee, findPeer, type KnownNodes } from '../../../../../src/api/answers/refs/find-node.ts';
import { knownNodes } from '../../../../harness/api/known-nodes.ts';
import { idOf } from '../../../../harness/node/bench.ts';

const [alice, bob, carol, dave] = ['alice', 'bob', 'carol', 'dave'].map(idOf) as [string, string, string, string];
const network = knownNodes({ [alice]: 'Alice', [bob]: 'bob', [carol]: 'carol & co', [dave]: '' });
const copied = knownNodes({ [alice]: 'alice', [bob]: 'bob', [carol]: 'BOB ', [dave]: 'dave' });

describe('a node', () => {
  it.each([
    ['its alias', 'bob', bob],
    ['its alias in other letters', ' ALICE ', alice],
    ['an alias of several words', 'carol & co', carol],
    ['the digits that tables show', dave.slice(0, 12), dave],
    ['its id in capitals', bob.toUpperCase(), bob],
  ])('is found by %s', (_, ref, expected) => {
    expect(findNode(network, ref)).toBe(expected);
  });

  it('is found again without decoding the aliases of the others', () => {
    const [aliceAlias, bobAlias] = [encodeAlias('alice'), encodeAlias('bob')];
    const known = { ...network, gossip: { store: { alias: (id: string) => (id === bob ? bobAlias : aliceAlias) } } };
    const decodings = vi.spyOn(aliceAlias, 'subarray');
    expect([findNode(known, 'bob'), findNode(known, 'bob')]).toEqual([bob, bob]);
    expect(decodings).toHaveBeenCalledOnce();
  });

  it('need not be known by its full id', () => {
    expect(findNode(network, idOf('erin'))).toBe(idOf('erin'));
  });

  it('is never found by a part of its alias, nor by none', () => {
    for (const ref of ['bo', 'carol', '']) {
      expect(() => findNode(network, ref)).toThrow(expect.objectContaining({ code: 'node_unknown' }));
    }
  });

  it('is asked for where several have the alias, which are listed with their ids', () => {
    expect(() => findNode(copied, 'bob')).toThrow(
      expect.objectContaining({
        code: 'node_ambiguous',
        message: `2 nodes match bob:\n  ${bob.slice(0, 16)}  bob\n  ${carol.slice(0, 16)}  BOB `,
      }),
    );
  });

  it('is not found by an alias that looks like the id of another', () => {
    const liar = knownNodes({ [alice]: bob.slice(0, 12) });
    expect(() => findNode(liar, bob.slice(0, 12))).toThrow(expect.objectContaining({ code: 'node_unknown' }));
  });

  it.each([
    ['02'.padEnd(66, 'f'), 'it is not a public key'],
    [`${bob}0`, 'it has 67 digits instead of 66'],
  ])('cannot have the id %s', (id, why) => {
    expect(() => findNode(network, id)).toThrow(
      expect.objectContaining({ code: 'invalid_node_id', message: `no node can have the id ${id}: ${why}` }),
    );
  });
});

describe('a node that is to get money', () => {
  const peer = (nodeId: string) => ({
    nodeId,
    inbound: false,
    isConnected: true,
    isApart: false,
    address: undefined,
    features: new Uint8Array(),
  });
  const withChannel = (isOpener: boolean): KnownNodes => {
    const channel = { data: { remoteNodeId: bytesOf(bob), isOpener } };
    const channels = { all: () => [channel].values() } as unknown as KnownNodes['channels'];
    return { ...network, channels, peers: { list: () => [peer(bob)] } };
  };

  it('is known by its full id alone where the user has not chosen it before', () => {
    for (const node of [network, { ...network, peers: { list: () => [peer(bob)] } }, withChannel(false)]) {
      for (const ref of ['bob', bob.slice(0, 12)]) {
        expect(() => findPayee(node, ref)).toThrow(
          expect.objectContaining({ code: 'node_id_needed', details: { nodeId: bob } }),
        );
      }
      expect(findPayee(node, bob)).toBe(bob);
    }
  });

  it('is known by its alias once the user connected or opened a channel to it', () => {
    expect(findPayee({ ...network, chosenPeers: new Set([bob]) }, 'bob')).toBe(bob);
    expect(findPayee(withChannel(true), 'bob')).toBe(bob);
  });

  it('is known by its alias in a shared cluster', () => {
    expect(findPayee({ ...network, options: { trustsAliases: true } }, 'bob')).toBe(bob);
  });

  it('cannot become known by a connection to its alias', () => {
    expect(() => findPeer(network, 'bob')).toThrow(expect.objectContaining({ code: 'node_id_needed' }));
    expect(findPeer({ ...network, peers: { list: () => [peer(bob)] } }, 'bob')).toBe(bob);
  });

  it('is asked for where a stranger has taken the alias too', () => {
    expect(() => findPayee({ ...copied, chosenPeers: new Set([bob]) }, 'bob')).toThrow(
      expect.objectContaining({ code: 'node_ambiguous' }),
    );
  });
});
