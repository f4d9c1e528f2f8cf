/** Both networks through a fake Tor. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import { onionHostOf } from '../../protocols/gossip/onion-address.ts';
import { Dialer } from '../../src/adapters/tcp/dialer.ts';
import { systemClock } from '../../src/common/runtime/clock.ts';
import { FakeTor } from '../harness/tor/fake-tor.ts';
import { bytes, libp2p, lightning, nodes, stopAll, until, type TestNode } from './network-node.ts';

let tor: FakeTor;
beforeEach(async () => void (tor = await new FakeTor().start()));
afterEach(async () => {
  await stopAll();
  await tor.stop();
});

const hostOf = (index: number): string => onionHostOf(new Uint8Array(32).fill(index));
const strict = (): Dialer => new Dialer({ tor: { socks: tor.socks, isStrict: true } });
const portOf = (address: string): number => Number(/\d+$/.exec(address)![0]);

const hidden = (index: number) =>
  libp2p({
    dialer: strict(),
    onion: [`/onion3/${hostOf(index).replace('.onion', '')}:9736`],
    onListening: (address) => tor.routes.set(`${hostOf(index)}:9736`, portOf(address)),
  });

it('links hidden nodes of the mesh, which tell only their onion addresses and are found by their id', async () => {
  const [alice, bob, carol] = (await nodes(3, hidden)) as [TestNode, TestNode, TestNode];
  expect(alice.network.listenAddresses()).toEqual([expect.stringMatching(/^\/onion3\/[a-z2-7]{56}:9736$/)]);
  await alice.network.connect(bob.id, bob.address);
  await carol.network.connect(bob.id, bob.address);
  await until(() => expect([...bob.said.values()].toSorted()).toEqual([alice.address, carol.address].toSorted()));
  await expect.poll(() => alice.network.connect(carol.id).then(() => 'linked', String)).toBe('linked');
  alice.network.send(carol.id, [bytes(0, 18, 1)]);
  await until(() => expect(carol.messages).toHaveLength(1));
  await expect
    .poll(async () => (await alice.network.publishGossip(bytes(1, 2, Date.now() % 256)), carol.gossip.length))
    .toBeGreaterThan(0);
  expect(tor.requests.filter(({ target }) => !target.endsWith('.onion:9736'))).toEqual([]);
});

it('hands the names of the mesh to Tor, and resolves no /dnsaddr', async () => {
  const [alice, bob] = (await nodes(2, (index) => (index === 0 ? hidden(0) : {}))) as [TestNode, TestNode];
  await expect(bob.network.connect(alice.id, alice.address)).rejects.toThrow('--tor-mode onion');
  await expect(alice.network.connect(bob.id, '/dnsaddr/localhost')).rejects.toThrow('needs a DNS query outside of Tor');
  tor.routes.set(`localhost:${portOf(bob.address)}`, portOf(bob.address));
  await alice.network.connect(bob.id, `/dns4/localhost/tcp/${portOf(bob.address)}`);
  expect(tor.requests).toMatchObject([{ isName: true }]);
});

it('dials the onion address that a Lightning node announces, and blames a missing Tor only if it is the last way', async () => {
  const [bob] = (await nodes(1, () => lightning())) as [TestNode];
  const onion = `${hostOf(1)}:9735`;
  tor.routes.set(onion, portOf(bob.address));
  const [alice, carol] = (await nodes(2, (index) =>
    lightning({ findAddresses: () => [bob.address, onion], ...(index === 0 && { dialer: strict() }) }),
  )) as [TestNode, TestNode];
  await alice.network.connect(bob.id);
  expect(tor.requests.map(({ target }) => target)).toEqual([bob.address, onion]);
  await expect(carol.network.connect(alice.id)).rejects.toMatchObject({ code: 'peer_identity_mismatch' });
  await expect(carol.network.connect(bob.id, onion)).rejects.toThrow('--tor-mode onion');
});

it('keeps the link that a peer has made while Tor was building a circuit to it', async () => {
  let aheadMs = 0;
  const clock = { ...systemClock, now: () => Date.now() + aheadMs };
  const [alice, bob] = (await nodes(2, (index) => lightning({ clock, ...(index === 0 && { dialer: strict() }) }))) as [
    TestNode,
    TestNode,
  ];
  const circuit = Promise.withResolvers<void>();
  tor.building = circuit.promise;
  tor.routes.set(bob.address, portOf(bob.address));
  const slow = alice.network.connect(bob.id, bob.address);
  await bob.network.connect(alice.id, alice.address);
  await until(() => expect(alice.events).toHaveLength(1));
  aheadMs = 30_000;
  circuit.resolve();
  await slow;
  alice.network.send(bob.id, [bytes(0, 18, 1)]);
  await until(() => expect(bob.messages).toHaveLength(1));
  expect([alice.events, bob.events]).toEqual([[`+${bob.id} in`], [`+${alice.id} out`]]);
});
