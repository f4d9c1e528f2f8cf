/** Relays on loopback. The hidden nodes listen nowhere, so only a relay leads to them. */
import type { Connection, Libp2p, Stream } from '@libp2p/interface';
import { multiaddr } from '@multiformats/multiaddr';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import {
  acceptsCircuit,
  encodeHopStatus,
  encodeReserve,
  encodeStopConnect,
  grantsUnlimited,
  HOP_PROTOCOL,
  relayStatus,
  STOP_PROTOCOL,
} from '../../protocols/circuit-relay.ts';
import { hexOf } from '../../protocols/hex.ts';
import { createNode, nodeKey } from '../../src/adapters/libp2p/create-node.ts';
import type { Libp2pNetworkOptions } from '../../src/adapters/libp2p/libp2p-network.ts';
import { peerIdOf } from '../../src/adapters/libp2p/node-ids.ts';
import { exchange, readMessage, sendMessage } from '../../src/adapters/libp2p/relay/exchange.ts';
import { systemClock, type Clock } from '../../src/common/runtime/clock.ts';
import { defaultMeshLimits } from '../../src/lightning/network/limits.ts';
import type { Reachability } from '../../src/lightning/network/network.ts';
import {
  bytes,
  code,
  newKey,
  nobody,
  nodes,
  numbered,
  numberOf,
  stopAll,
  until,
  type TestNode,
} from './network-node.ts';

type Options = Partial<Libp2pNetworkOptions>;
type Known = Pick<TestNode, 'id' | 'address'>;

afterEach(stopAll);

/** The rounds of a node's upkeep come after 5 and 10 seconds. Here they come sooner, and no timeout does. */
const hurried: Clock = {
  now: () => systemClock.now(),
  setTimer: (delayMs, run) => systemClock.setTimer(delayMs === 5_000 ? 200 : delayMs, run),
};
const signal = (): AbortSignal => AbortSignal.timeout(20_000);
const known = ({ id, address }: Known) => ({ nodeId: id, address });
const stateOf = (node: TestNode): Reachability => node.network.reachability!()!;
const circuitAt = ({ id, address }: Known): string => `${address}/p2p/${peerIdOf(id).toString()}/p2p-circuit`;
const idOf = (key: Uint8Array): string => hexOf(nodeKey(key).publicKey.raw);

const start = async (options: Options = {}): Promise<TestNode> => (await nodes(1, () => options))[0]!;

function hiddenBehind(relays: readonly Known[], privateKey = newKey()): Promise<TestNode> {
  const limits = { lookupTimeoutMs: 4_000 };
  return start({ privateKey, listen: [], clock: hurried, limits, relay: { via: relays.map(known) } });
}

/** A relay, and a hidden node that has a channel with it and a reservation there. */
async function relayed(options: Options = {}): Promise<{ relay: TestNode; hidden: TestNode }> {
  const [relay, key] = [await start(options), newKey()];
  relay.handlers.isKept = (peer) => peer === idOf(key);
  const hidden = await hiddenBehind([relay], key);
  await until(() => expect(stateOf(hidden).relays).toEqual([relay.id]));
  return { relay, hidden };
}

/** A node of libp2p that does only what a test makes it do. */
async function bare(): Promise<Known & { node: Libp2p; dial(to: Known): Promise<Connection> }> {
  const key = newKey();
  const node = await createNode({
    privateKey: nodeKey(key),
    listen: ['/ip4/127.0.0.1/tcp/0'],
    announce: [],
    topic: 'none',
    limits: defaultMeshLimits,
    liars: nobody,
    isKept: () => false,
  });
  await node.start();
  onTestFinished(() => node.stop());
  const address = node.getMultiaddrs()[0]!.decapsulate(`/p2p/${node.peerId.toString()}`).toString();
  return { id: idOf(key), address, node, dial: (to) => node.dial(multiaddr(to.address)) };
}

const GRANTED = encodeHopStatus(relayStatus.ok, { expiresAtSeconds: 1, addresses: [] });

describe('a node behind a relay', () => {
  it.each(['/ip4/127.0.0.1/tcp/0', '/ip4/127.0.0.1/tcp/0/ws'])(
    'is reached by its id alone, and gets more than any buffer holds, with the relay on %s',
    async (address) => {
      const { relay, hidden } = await relayed({ listen: [address], limits: { relayBytesPerSecond: 1e9 } });
      expect(stateOf(hidden).status).toBe('relayed');
      expect(hidden.network.listenAddresses()).toEqual([circuitAt(relay)]);
      const caller = await start({ listen: [], bootstrap: [known(relay)] });
      await expect.poll(() => caller.network.connect(hidden.id)).toBeUndefined();

      for (let sent = 0; sent < 360; sent += 60) {
        caller.network.send(hidden.id, numbered(60, 60_000, sent));
        await until(() => expect(hidden.messages.length).toBe(sent + 60));
      }
      hidden.network.send(caller.id, [bytes(0, 1)]);
      await hidden.network.disconnect(caller.id, 'done');
      await until(() => expect(caller.messages).toEqual([bytes(0, 1)]));
      expect(hidden.messages.map(numberOf)).toEqual(Array.from({ length: 360 }, (_, index) => index));
      await until(() => expect(stateOf(relay).relaying).toMatchObject({ reservations: 1, circuits: 0 }));
      expect(stateOf(relay).relaying.bytes).toBeGreaterThan(360 * 60_000);
    },
  );

  it('is dialled at the address that it shows, in which the last peer id is that of the relay', async () => {
    const { relay, hidden } = await relayed();
    const [caller, other] = [await start(), await start()];
    await caller.network.connect(hidden.id, circuitAt(relay));
    await other.network.connect(hidden.id, `${circuitAt(relay)}/p2p/${peerIdOf(hidden.id).toString()}`);
    await until(() => expect(hidden.events).toEqual([`+${caller.id} in`, `+${other.id} in`]));
    await expect(caller.network.connect(other.id, `${relay.address}/p2p-circuit`)).rejects.toMatchObject(
      code('invalid_address'),
    );
  });

  it('tells a peer that it dials where it can be dialled itself', async () => {
    const { relay, hidden } = await relayed();
    const peer = await start();
    await hidden.network.connect(peer.id, peer.address);
    await until(() => expect(peer.said.get(hidden.id)).toBe(circuitAt(relay)));
  });

  it('starts while its relay is down, and comes back each time the relay does', async () => {
    const [relayKey, key] = [newKey(), newKey()];
    let relay = await start({ privateKey: relayKey });
    const at = { id: relay.id, address: relay.address };
    await relay.network.stop();
    const hidden = await hiddenBehind([at], key);
    for (let round = 0; round < 2; round++) {
      await until(() => expect(stateOf(hidden)).toMatchObject({ status: 'local', relays: [] }));
      relay = await start({ privateKey: relayKey, listen: [at.address], relay: { for: [hidden.id] } });
      await until(() => expect(stateOf(hidden).relays).toEqual([relay.id]));
      await (await start()).network.connect(hidden.id, circuitAt(relay));
      await relay.network.stop();
    }
  });

  it('reserves at two relays of three, and at the third when one ends', async () => {
    const key = newKey();
    const relays = await nodes(3, () => ({ relay: { for: [idOf(key)] } }));
    const hidden = await hiddenBehind(relays, key);
    await until(() => expect(stateOf(hidden).relays).toHaveLength(2));
    expect(relays.map((relay) => stateOf(relay).relaying.reservations).toSorted()).toEqual([0, 1, 1]);
    const [lost] = stateOf(hidden).relays;
    await relays.find(({ id }) => id === lost)!.network.stop();
    const others = relays.map(({ id }) => id).filter((id) => id !== lost);
    await until(() => expect(stateOf(hidden).relays.toSorted()).toEqual(others.toSorted()));
  });

  it('is reached through its other relay if one grants a reservation and then stalls', async () => {
    const [staller, key] = [await bare(), newKey()];
    await staller.node.handle(HOP_PROTOCOL, async (stream) => {
      if ((await readMessage(stream, signal())).length === encodeReserve().length) sendMessage(stream, GRANTED);
    });
    const relay = await start({ relay: { for: [idOf(key)] } });
    const hidden = await hiddenBehind([staller, relay], key);
    await until(() => expect(stateOf(hidden).relays).toHaveLength(2));
    const caller = await start({ bootstrap: [known(relay)] });
    await caller.network.connect(hidden.id, circuitAt(staller));
    expect(stateOf(relay).relaying.circuits).toBe(1);
  });

  it.each([
    ['nonsense', bytes(0xff, 0xff)],
    ['a refusal', encodeHopStatus(relayStatus.reservationRefused)],
    ['a limit of bytes', bytes(...GRANTED, 0x22, 2, 0x10, 100)],
  ])('announces no relay that answers with %s', async (_name, answer) => {
    const liar = await bare();
    const asked: Stream[] = [];
    await liar.node.handle(HOP_PROTOCOL, (stream) => sendMessage(asked[asked.push(stream) - 1]!, answer));
    const hidden = await hiddenBehind([liar]);
    await until(() => expect(asked[0]?.status).toBe('reset'));
    expect(hidden.network.listenAddresses()).toEqual([]);
  });

  it('takes no circuit from a peer that it has not asked, and does not announce that peer', async () => {
    const [node, stranger] = [await start(), await bare()];
    const request = encodeStopConnect(peerIdOf(idOf(newKey())).toMultihash().bytes);
    const { answer } = await exchange(await stranger.dial(node), STOP_PROTOCOL, request, signal());
    expect(acceptsCircuit(answer)).toBe(false);
    expect(node.network.listenAddresses()).toEqual([node.address]);
  });
});

describe('a relay', () => {
  const reserves = async (connection: Connection): Promise<boolean> =>
    grantsUnlimited((await exchange(connection, HOP_PROTOCOL, encodeReserve(), signal())).answer);

  it('serves channel peers and listed ones up to its limit, and nobody else', async () => {
    const [kept, listed, late, stranger] = [await bare(), await bare(), await bare(), await bare()];
    const relay = await start({ relay: { for: [listed.id, late.id] }, limits: { maxReservations: 2 } });
    relay.handlers.isKept = (peer) => peer === kept.id;
    const granted = [];
    for (const peer of [stranger, kept, listed, late, kept]) granted.push(await reserves(await peer.dial(relay)));
    expect(granted).toEqual([false, true, true, false, true]);
    relay.handlers.isKept = () => false;
    expect(await reserves(await late.dial(relay))).toBe(true);
    expect(stateOf(relay).relaying).toMatchObject({ reservations: 2, refusals: 2 });
  });

  it('serves nobody when it is disabled', async () => {
    const peer = await bare();
    const relay = await start({ relay: { disabled: true, for: [peer.id] } });
    await expect(reserves(await peer.dial(relay))).rejects.toMatchObject({ name: 'UnsupportedProtocolError' });
  });

  it('limits the circuits to one peer, and lets a channel peer take the place of a stranger', async () => {
    const { relay, hidden } = await relayed({ limits: { maxCircuitsPerPeer: 1 } });
    const [first, second] = await nodes(2, () => ({ limits: { lookupTimeoutMs: 100 } }));
    await first!.network.connect(hidden.id, circuitAt(relay));
    await expect(second!.network.connect(hidden.id, circuitAt(relay))).rejects.toThrow('RESOURCE_LIMIT_EXCEEDED');
    relay.handlers.isKept = (peer) => peer !== first!.id;
    await second!.network.connect(hidden.id, circuitAt(relay));
    await until(() => expect(first!.events).toHaveLength(2));
    expect(stateOf(relay).relaying.circuits).toBe(1);
  });

  it('stops reading at its limit of bytes, and goes on when time has passed', async () => {
    let nowMs = Date.now();
    const waits: (() => void)[] = [];
    // The relay's time stands still. Only the waits of its circuits are so short.
    const clock: Clock = {
      now: () => nowMs,
      setTimer: (delayMs, run) => (delayMs < 4_000 ? (waits.push(run), () => {}) : systemClock.setTimer(delayMs, run)),
    };
    const { relay, hidden } = await relayed({ clock, limits: { relayBytesPerSecond: 2_000_000 } });
    const caller = await start();
    await caller.network.connect(hidden.id, circuitAt(relay));
    caller.network.send(hidden.id, numbered(80, 50_000));
    await until(() => expect(waits).not.toEqual([]));
    // A round trip to the relay gives it the time to read on, if it would.
    await caller.network.connect(relay.id);
    expect(stateOf(relay).relaying.bytes).toBeGreaterThan(1_000_000);
    expect(stateOf(relay).relaying.bytes).toBeLessThan(2_100_000);
    await until(() => {
      nowMs += 1_000;
      for (const run of waits.splice(0)) run();
      expect(hidden.messages.length).toBe(80);
    });
  });
});
