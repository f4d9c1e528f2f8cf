/** A light chain without named peers finds them by DNS seeds, by other peers and on its disk. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { ADDRESS_NETWORKS, SERVICES, type MessageOf } from '../../../../protocols/bitcoin/messages.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { AddressBook, addressesIn } from '../../../../src/bitcoin/light/address-book.ts';
import { BITCOIN_NETWORKS } from '../../../../src/bitcoin/light/networks.ts';
import { LightWorld, type TestPeer } from '../../../harness/chain/light-world.ts';

const network = { ...BITCOIN_NETWORKS.regtest, seeds: ['seed.test'] };
const FULL = SERVICES.network | SERVICES.witness;
type Entry = MessageOf<'addrv2'>['addresses'][number];

const entry = (address: readonly number[] | Uint8Array, more: Partial<Entry> = {}): Entry => ({
  time: 0,
  services: FULL,
  network: ADDRESS_NETWORKS.ipv4,
  address: Uint8Array.from(address),
  port: network.port,
  ...more,
});

function answerGetaddr(peer: TestPeer, addresses: readonly Entry[]): void {
  peer.ignores = ({ command }) => command === 'getaddr' && (peer.link?.send({ command: 'addrv2', addresses }), true);
}

/** Starts a chain whose seed names the first `count` peers, and none with filters. */
async function seeded(
  world: LightWorld,
  count: number,
  mayDial: (host: string) => boolean = () => true,
): Promise<AddressBook> {
  const hosts = world.network.addresses.slice(0, count).map(({ host }) => host);
  world.network.askSeed = async (name?: string) => (name === 'seed.test' ? hosts : []);
  world.start({ network, peers: [], mayDial });
  await world.expectTruth();
  await world.runFor(20_000);
  return new AddressBook(world.database);
}

describe('the addresses of a message (BIP 155)', () => {
  it('are those of full nodes on IPv4, IPv6 and Tor', () => {
    const key = bytesOf('79bcc625184b05194975c28b66b66b0469f7f6556fb1ac3189a79b40dda32f1f');
    const addresses = [
      entry([203, 0, 113, 5], { services: FULL | SERVICES.compactFilters }),
      entry(bytesOf('20010db8000000000000000000000001'), { network: ADDRESS_NETWORKS.ipv6 }),
      entry(key, { network: ADDRESS_NETWORKS.torV3 }),
      entry([203, 0, 113, 6], { services: SERVICES.networkLimited | SERVICES.witness }),
      entry([203, 0, 113]),
      entry(key, { network: 5 }),
    ];
    expect(addressesIn({ command: 'addrv2', addresses })).toMatchObject([
      { host: '203.0.113.5', port: network.port, hasFilters: true },
      { host: '2001:db8::1', hasFilters: false },
      { host: 'pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion' },
    ]);
  });
});

describe('the peers of a light chain', () => {
  it('include four with filters, although it first finds eight without', async () => {
    const world = new LightWorld();
    const plain = Array.from({ length: 8 }, () => world.peer({ filters: false }));
    for (let count = 0; count < 12; count++) world.peer();
    const services = FULL | SERVICES.compactFilters;
    answerGetaddr(
      plain[0]!,
      Array.from({ length: 12 }, (_, index) => entry([10, 9 + index, 0, 1], { services })),
    );
    await seeded(world, 8);
    const peers = world.light.light.peers();
    expect([peers.length, peers.filter(({ hasFilters }) => hasFilters).length]).toEqual([8, 4]);
  });

  it('are not dialled again and again for filters that they do not serve', async () => {
    const world = new LightWorld();
    const peers = Array.from({ length: 20 }, () => world.peer({ filters: false }));
    const services = FULL | SERVICES.compactFilters;
    answerGetaddr(
      peers[0]!,
      Array.from({ length: 12 }, (_, index) => entry([10, 9 + index, 0, 1], { services })),
    );
    await seeded(world, 8);
    await world.runFor(600_000);
    expect(peers.map(({ numDials }) => numDials)).toEqual(peers.map(() => 1));
  });

  it('can add 100 addresses each, and none at another port or at a forbidden host', async () => {
    const world = new LightWorld();
    const [flooder] = Array.from({ length: 8 }, () => world.peer());
    const own = Array.from({ length: 900 }, (_, index) => entry([11, index >> 8, index & 255, 1]));
    answerGetaddr(flooder!, [entry([12, 0, 0, 1], { port: 22 }), entry([192, 168, 0, 1]), ...own]);
    const book = await seeded(world, 8, (host) => !host.startsWith('192.'));
    const learned = book.all().filter(({ host }) => !host.startsWith('10.'));
    expect(learned).toHaveLength(100);
    expect(learned.filter(({ host }) => !host.startsWith('11.'))).toEqual([]);
  });

  it('stay on disk while none of them answers, since the fault may be that of this machine', async () => {
    const world = new LightWorld();
    const peers = Array.from({ length: 8 }, () => world.peer());
    const book = await seeded(world, 8);
    world.network.askSeed = async () => [];
    for (const peer of peers) {
      peer.isDown = () => true;
      peer.link!.disconnect('the network is down');
    }
    await world.runFor(600_000);
    expect(book.all({ hasAnswered: true })).toHaveLength(8);
  });

  it('are forgotten at their second failure beside peers that answer', async () => {
    const world = new LightWorld();
    const [gone] = Array.from({ length: 8 }, () => world.peer());
    const book = await seeded(world, 8);
    gone!.isDown = () => true;
    gone!.link!.disconnect('it has left');
    await world.runFor(600_000);
    expect([book.all().length, gone!.numDials]).toEqual([7, 3]);
  });
});
