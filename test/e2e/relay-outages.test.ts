/** Relays that fall silent. The nodes of these tests have no peer chart, so only the network itself dials again. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { RELAY_DIAL_MS, ROUND_MS } from '../../src/adapters/libp2p/relay/relays.ts';
import { defaultMeshLimits } from '../../src/lightning/network/limits.ts';
import { bytes, newKey, numbered, stopAll, until, type TestNode } from './network-node.ts';
import {
  circuitAt,
  clockWith,
  hiddenBehind,
  idOf,
  known,
  portOf,
  start,
  stateOf,
  stopped,
  type Known,
} from './relay-nodes.ts';

afterEach(stopAll);

const NEVER_MS = 3_600_000;
const hurried = clockWith({ [ROUND_MS]: 100 });
const impatient = clockWith({ [ROUND_MS]: 100, [RELAY_DIAL_MS]: 200, [defaultMeshLimits.pingTimeoutMs]: 200 });

/** Stands for a relay's machine. What was connected to it when it is switched off never hears from it again. */
async function machineOf(id: string, whileOff: 'is silent' | 'refuses' = 'is silent') {
  const sockets = new Set<Socket>();
  const kept = (socket: Socket): Socket => (sockets.add(socket), socket.on('error', () => {}));
  let port: number | undefined;
  let unanswered = 0;
  const server = createServer((socket) => {
    kept(socket);
    if (port !== undefined) socket.pipe(kept(connect(port, '127.0.0.1'))).pipe(socket);
    else if (whileOff === 'refuses') socket.destroy();
    else unanswered += 1;
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return {
    id,
    address: `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`,
    unanswered: () => unanswered,
    /** On this clock a node gives up soon, but only while the machine is off. */
    clock: {
      now: () => Date.now(),
      setTimer: (delayMs: number, run: () => void) => (port === undefined ? impatient : hurried).setTimer(delayMs, run),
    },
    switchOn: (relay: Known): void => void (port = portOf(relay)),
    switchOff(): void {
      port = undefined;
      for (const socket of sockets) socket.unpipe();
    },
  };
}

const isLinked = (node: TestNode, { id }: Known): boolean =>
  node.events.findLast((event) => event.includes(id))?.startsWith('+') === true;

it('has its reservation and its links again after the machine of the relay was off, while older dials hang', async () => {
  const [relayKey, key] = [newKey(), newKey()];
  const startRelay = (): Promise<TestNode> => start({ privateKey: relayKey, relay: { for: [idOf(key)] } });
  const [before, machine] = [await startRelay(), await machineOf(idOf(relayKey))];
  machine.switchOn(before);
  // Neither libp2p's pings nor the end of an ordinary dial come to help.
  const limits = { pingIntervalMs: NEVER_MS, connectTimeoutMs: NEVER_MS };
  const { clock } = machine;
  const hidden = await start({ privateKey: key, listen: [], clock, limits, relay: { via: [known(machine)] } });
  const caller = await start({ listen: [], clock, limits });
  for (const node of [hidden, caller])
    node.handlers.isSought = (peer) => peer === (node === hidden ? machine : hidden).id;
  await until(() => expect(stateOf(hidden).relays).toEqual([machine.id]));
  await expect.poll(() => caller.network.connect(hidden.id, circuitAt(machine))).toBeUndefined();

  machine.switchOff();
  await before.network.stop();
  await until(() => expect([stateOf(hidden).relays, isLinked(caller, hidden)]).toEqual([[], false]));
  caller.network.connect(hidden.id, circuitAt(machine)).catch(() => {});
  hidden.network.connect(machine.id, machine.address).catch(() => {});
  await until(() => expect(machine.unanswered()).toBeGreaterThanOrEqual(4));

  machine.switchOn(await startRelay());
  await until(() => expect([isLinked(caller, hidden), isLinked(hidden, machine)]).toEqual([true, true]));
});

it('reserves at a relay that has come back through its other relay, and dials through it', async () => {
  const [key, otherKey] = [newKey(), newKey()];
  const options = { relay: { for: [idOf(key), idOf(otherKey)] } };
  const [first, second] = [await start(options), await start(options)];
  const machine = await machineOf(second.id, 'refuses');
  const hidden = await hiddenBehind([first, machine], key);
  await until(() => expect(stateOf(hidden).relays).toEqual([first.id]));
  await second.network.connect(hidden.id, circuitAt(first));
  machine.switchOn(second);
  await until(() => expect(stateOf(hidden).relays).toEqual([first.id, second.id]));

  const other = await hiddenBehind([second], otherKey);
  await until(() => expect(stateOf(other).relays).toEqual([second.id]));
  await hidden.network.connect(other.id, circuitAt(machine));
});

it('ends a link whose relay answers but passes nothing on, and tries the other relay first', async () => {
  const key = newKey();
  const relay = { for: [idOf(key)] };
  const [staller, other] = [
    await start({ relay, clock: stopped, limits: { relayBytesPerSecond: 200_000 } }),
    await start({ relay }),
  ];
  const hidden = await hiddenBehind([staller, other], key);
  await until(() => expect(stateOf(hidden).relays).toHaveLength(2));
  // On this clock no attempt starts beside the first one.
  const caller = await start({ listen: [], clock: stopped, limits: { pingIntervalMs: 500, pingTimeoutMs: 2_000 } });
  await caller.network.connect(hidden.id, circuitAt(staller));
  caller.network.send(hidden.id, numbered(3, 60_000));
  await until(() => expect(isLinked(caller, hidden)).toBe(false));

  await caller.network.connect(hidden.id, circuitAt(staller));
  caller.network.send(hidden.id, [bytes(0, 1)]);
  await until(() => expect(hidden.messages.at(-1)).toEqual(bytes(0, 1)));
  expect(stateOf(other).relaying.circuits).toBe(1);
});
