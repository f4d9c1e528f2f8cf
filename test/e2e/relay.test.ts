import { once } from 'node:events';
import { connect } from 'node:net';
import type { Connection, Stream } from '@libp2p/interface';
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
import { peerIdOf } from '../../src/adapters/libp2p/node-ids.ts';
import { exchange, readMessage, sendMessage } from '../../src/adapters/libp2p/relay/exchange.ts';
import { ROUND_MS } from '../../src/adapters/libp2p/relay/relays.ts';
import { MAX_STRANGERS } from '../../src/adapters/tcp/strangers.ts';
import { systemClock, type Clock } from '../../src/common/runtime/clock.ts';
import { bytes, code, newKey, nodes, numbered, numberOf, stopAll, until } from './network-node.ts';
import {
  bare,
  circuitAt,
  clockWith,
  hiddenBehind,
  idOf,
  known,
  portOf,
  relayed,
  signal,
  start,
  stateOf,
  stopped,
} from './relay-nodes.ts';

afterEach(stopAll);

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

  it('asks a peer that has refused again at once when their channel is confirmed', async () => {
    const [relay, key] = [await start(), newKey()];
    // No wait after a refusal ends on this clock.
    const clock = { ...clockWith({ [ROUND_MS]: 50 }), now: () => 0 };
    const hidden = await start({ privateKey: key, listen: [], clock, relay: { via: [known(relay)] } });
    await until(() => expect(stateOf(relay).relaying.refusals).toBeGreaterThan(0));
    relay.handlers.isKept = hidden.handlers.isKept = () => true;
    await until(() => expect(stateOf(hidden).relays).toEqual([relay.id]));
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

  it('counts the peers that come through it as one host, which is not that of the relay', async () => {
    const [key, inboundPerHost] = [newKey(), { burst: 1, perSecond: 0 }];
    const relay = await start({ relay: { for: [idOf(key)] } });
    const hidden = await start({ privateKey: key, limits: { inboundPerHost }, relay: { via: [known(relay)] } });
    await until(() => expect(stateOf(hidden).relays).toHaveLength(1));
    // These callers cannot ask the DHT for the direct address.
    const [first, second] = [await bare(), await bare()];
    await first.dialThrough(relay, hidden);
    await expect(second.dialThrough(relay, hidden)).rejects.toThrow();
    expect((await second.dial(hidden)).direct).toBe(true);
  });

  it('is reached through it while silent peers of its onion service take all places for handshakes', async () => {
    const key = newKey();
    const relay = await start({ relay: { for: [idOf(key)] } });
    const hidden = await start({ privateKey: key, relay: { via: [known(relay)] } });
    await until(() => expect(stateOf(hidden).relays).toHaveLength(1));
    const silent = Array.from({ length: MAX_STRANGERS }, () =>
      connect(portOf(hidden), '127.0.0.1').on('error', () => {}),
    );
    onTestFinished(() => silent.forEach((socket) => socket.destroy()));
    await Promise.all(silent.map((socket) => once(socket.resume(), 'connect')));
    expect((await (await bare()).dialThrough(relay, hidden)).status).toBe('open');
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

  it.each(['circuitsPerHost', 'circuitsOfStrangers'])('limits the rate of new circuits by %s', async (limit) => {
    const { relay, hidden } = await relayed({ limits: { [limit]: { burst: 1, perSecond: 0 } } });
    const [first, second] = await nodes(2, () => ({ limits: { lookupTimeoutMs: 100 } }));
    await first!.network.connect(hidden.id, circuitAt(relay));
    await expect(second!.network.connect(hidden.id, circuitAt(relay))).rejects.toThrow('RESOURCE_LIMIT_EXCEEDED');
    relay.handlers.isKept = (peer) => peer !== first!.id;
    await second!.network.connect(hidden.id, circuitAt(relay));
  });

  it('ends the circuit in which too many bytes wait, and no other', async () => {
    const limits = { relayBytesPerSecond: 200_000, maxHeldInCircuits: 50_000 };
    const { relay, hidden } = await relayed({ clock: stopped, limits });
    const [quiet, loud] = [await start({ listen: [] }), await start({ listen: [] })];
    for (const caller of [quiet, loud]) await caller.network.connect(hidden.id, circuitAt(relay));
    await until(() => {
      loud.network.send(hidden.id, numbered(1, 20_000));
      expect(hidden.events).toEqual([`+${quiet.id} in`, `+${loud.id} in`, expect.stringContaining(`-${loud.id}`)]);
    });
    expect(stateOf(relay).relaying).toMatchObject({ reservations: 1, circuits: 1 });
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
