/** Relays on loopback. The hidden nodes listen nowhere, so only a relay leads to them. */
import type { Connection, Libp2p } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { expect, onTestFinished } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { createNode, nodeKey } from '../../src/adapters/libp2p/create-node.ts';
import type { Libp2pNetworkOptions } from '../../src/adapters/libp2p/libp2p-network.ts';
import { peerIdOf } from '../../src/adapters/libp2p/node-ids.ts';
import { ROUND_MS } from '../../src/adapters/libp2p/relay/relays.ts';
import { systemClock, type Clock } from '../../src/common/runtime/clock.ts';
import { defaultMeshLimits } from '../../src/lightning/network/limits.ts';
import type { Reachability } from '../../src/lightning/network/network.ts';
import { newKey, nobody, nodes, until, type TestNode } from './network-node.ts';

type Options = Partial<Libp2pNetworkOptions>;
export type Known = Pick<TestNode, 'id' | 'address'>;

/** A clock on which the timers of the given delays take another time. */
export const clockWith = (delays: Readonly<Record<number, number>>): Clock => ({
  now: () => systemClock.now(),
  setTimer: (delayMs, run) => systemClock.setTimer(delays[delayMs] ?? delayMs, run),
});
/** A relay with this clock waits for ever at its limit of bytes. */
export const stopped: Clock = { now: () => 0, setTimer: () => () => {} };
const hurried = clockWith({ [ROUND_MS]: 200 });
export const signal = (): AbortSignal => AbortSignal.timeout(20_000);
export const known = ({ id, address }: Known) => ({ nodeId: id, address });
export const stateOf = (node: TestNode): Reachability => node.network.reachability!()!;
export const circuitAt = ({ id, address }: Known): string => `${address}/p2p/${peerIdOf(id).toString()}/p2p-circuit`;
export const portOf = ({ address }: Known): number => Number(address.split('/')[4]);
export const idOf = (key: Uint8Array): string => hexOf(nodeKey(key).publicKey.raw);

export const start = async (options: Options = {}): Promise<TestNode> => (await nodes(1, () => options))[0]!;

export function hiddenBehind(relays: readonly Known[], privateKey = newKey()): Promise<TestNode> {
  const limits = { lookupTimeoutMs: 4_000 };
  return start({ privateKey, listen: [], clock: hurried, limits, relay: { via: relays.map(known) } });
}

/** A relay, and a hidden node that has a channel with it and a reservation there. */
export async function relayed(options: Options = {}): Promise<{ relay: TestNode; hidden: TestNode }> {
  const [relay, key] = [await start(options), newKey()];
  relay.handlers.isKept = (peer) => peer === idOf(key);
  const hidden = await hiddenBehind([relay], key);
  await until(() => expect(stateOf(hidden).relays).toEqual([relay.id]));
  return { relay, hidden };
}

/** A node of libp2p that does only what a test makes it do. */
interface Bare extends Known {
  readonly node: Libp2p;
  dial(to: Known): Promise<Connection>;
  dialThrough(relay: Known, to: Known): Promise<Connection>;
}

export async function bare(): Promise<Bare> {
  const key = newKey();
  const node = await createNode({
    privateKey: nodeKey(key),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    announce: [],
    topic: 'none',
    limits: defaultMeshLimits,
    misbehavingPeers: nobody,
    isKept: () => false,
  });
  await node.start();
  onTestFinished(() => node.stop());
  const address = node.getMultiaddrs()[0]!.decapsulate(`/p2p/${node.peerId.toString()}`).toString();
  return {
    id: idOf(key),
    address,
    node,
    dial: (to) => node.dial(multiaddr(to.address)),
    dialThrough: (relay, to) =>
      node.services.transports.dial(multiaddr(`${circuitAt(relay)}/p2p/${peerIdOf(to.id).toString()}`), {
        signal: signal(),
      }),
  };
}
