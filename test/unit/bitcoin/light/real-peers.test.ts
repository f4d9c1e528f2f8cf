/** A light chain judges Bitcoin peers by what they do: the bytes that arrive, their tips, and the transactions they take. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { ADDRESS_NETWORKS, INVENTORY, SERVICES, type BitcoinMessage } from '../../../../protocols/bitcoin/messages.ts';
import { addressesIn } from '../../../../src/bitcoin/light/address-book.ts';
import { BITCOIN_NETWORKS } from '../../../../src/bitcoin/light/networks.ts';
import { frameOf, LightWorld, TIP_HEIGHT } from '../../../harness/chain/light-world.ts';
import { greeting, numRequests, throttle } from '../../../harness/chain/peer-conduct.ts';

const seeded = { network: { ...BITCOIN_NETWORKS.regtest, seeds: ['seed.test'] }, peers: [] };

async function started(world: LightWorld, options = {}): Promise<void> {
  world.start(options);
  await world.expectTruth();
}

describe('a block of 200 kB', () => {
  it.each([
    ['is fetched once over a line of 64 kbit/s', 3, 8_000],
    ['arrives from the only peer although that takes over two minutes', 1, 1_500],
  ])('%s', async (_, count, rate) => {
    const world = new LightWorld();
    const peers = Array.from({ length: count }, () => world.peer());
    await started(world);
    for (const peer of peers) throttle(world, peer, rate);
    world.truth.chain.generate(1, new Uint8Array(200_000).fill(0x6a, 0, 1));
    await world.expectTruth();
    expect([numRequests(peers), peers.map(({ numDials }) => numDials)]).toEqual([1, peers.map(() => 1)]);
  });
});

it('gets a block elsewhere after a minute if a peer drips an endless one, and drops that peer after ten', async () => {
  const world = new LightWorld();
  const [dripper, honest] = [world.peer(), world.peer()];
  await started(world);
  throttle(world, dripper, 5_000, () => frameOf({ command: 'block', bytes: new Uint8Array(4_000_000) }));
  honest.tampering = (message, link) => (world.clock.setTimer(500, () => link.send(message)), true);
  const { link } = dripper;
  world.truth.mine(1);
  await world.runFor(62_000);
  expect([numRequests([dripper]), dripper.link === link, world.blocks.at(-1)?.hash]).toEqual([
    1,
    true,
    world.truth.tip,
  ]);
  await world.runFor(540_000);
  expect(dripper.link).not.toBe(link);
});

describe('headers', () => {
  it('are asked for again when a peer that ignored the request announces a block', async () => {
    const world = new LightWorld();
    const peer = world.peer();
    peer.ignores = ({ command }) => command === 'getheaders';
    world.start();
    await world.runFor(2_000);
    peer.ignores = () => false;
    world.truth.mine(1);
    await world.expectTruth();
    expect(peer.numDials).toBe(1);
  });

  it('come only once, past a peer that is silent, and a peer that is far behind sends next to none', async () => {
    const world = new LightWorld();
    world.truth.mine(300);
    world.peer().tampering = ({ command }) => command === 'headers';
    const peers = [world.peer(), world.peer(), world.peer(), world.peer({}, world.chainUpTo(120))];
    peers[3]!.isDown = () => world.blocks.length === 0;
    let numHeaders = 0;
    for (const peer of peers)
      peer.tampering = (message) => ((numHeaders += message.command === 'headers' ? message.headers.length : 0), false);
    await started(world);
    await world.runFor(180_000);
    expect(peers[3]!.link).toBeDefined();
    expect(numHeaders).toBeLessThan(TIP_HEIGHT + 300 + 30);
  });
});

describe('a peer that the owner has not named', () => {
  it('is replaced if it stays behind, and not dialled again', async () => {
    const world = new LightWorld();
    const [behind, late] = [world.peer({}, world.chainUpTo(110)), world.peer({}, world.chainUpTo(TIP_HEIGHT - 2))];
    world.peer();
    await started(world, seeded);
    await world.runFor(600_000);
    expect([behind, late].map(({ numDials, link }) => [numDials, link !== undefined])).toEqual([
      [1, false],
      [1, true],
    ]);
  });

  it('is replaced if it takes no transactions, until four do', async () => {
    const world = new LightWorld();
    const deaf = Array.from({ length: 8 }, () => world.peer());
    for (const peer of deaf) peer.tampering = greeting({ relay: false });
    await started(world, seeded);
    expect(world.light.broadcastProblem).toMatch(/accepts transactions/);
    const insert = "INSERT INTO bitcoin_addresses VALUES (?, ?, 'test', 0, 1)";
    for (let count = 0; count < 6; count++) world.peer();
    for (const { host, port } of world.network.addresses.slice(8)) world.database.run(insert, host, port);
    await world.runFor(600_000);
    expect([world.light.broadcastProblem, deaf.filter(({ link }) => link !== undefined).length]).toEqual([
      undefined,
      4,
    ]);
  });
});

it('neither keeps nor learns of a node with the service bit of a fork', async () => {
  const { forkServices } = BITCOIN_NETWORKS.main;
  const services = SERVICES.network | SERVICES.witness | (1n << 28n);
  const world = new LightWorld();
  world.peer().tampering = greeting({ services });
  world.start({ network: { ...BITCOIN_NETWORKS.regtest, forkServices: forkServices! } });
  await world.runFor(500);
  expect(world.light.lack).toContain('it follows the chain of Bitcoin Knots');
  const addresses = [
    { time: 0, services, network: ADDRESS_NETWORKS.ipv4, address: Uint8Array.of(203, 0, 113, 5), port: 8_333 },
  ];
  expect([forkServices, 0n].map((each) => addressesIn({ command: 'addrv2', addresses }, each).length)).toEqual([0, 1]);
});

describe('a peer without BIP 339', () => {
  const isWtxidRelay = ({ command }: BitcoinMessage): boolean => command === 'wtxidrelay';

  it('gets transactions by txid, and shows those of its mempool', async () => {
    const world = new LightWorld();
    Object.assign(world.peer(), { tampering: isWtxidRelay, ignores: isWtxidRelay });
    await started(world);
    const [own, rival] = [world.payment(), world.payment(9_000n)];
    await world.outcome(world.light.broadcast(own));
    expect(await world.outcome(world.light.light.fateOf(own.getId()))).toBe('relayed');
    const { hash, index } = own.ins[0]!;
    const spent = [{ txid: Buffer.from(hash.toReversed()).toString('hex'), outputIndex: index }];
    await world.outcome(world.light.mempoolSpends(spent));
    await world.runFor(100);
    world.truth.send(rival);
    await world.runFor(100);
    expect((await world.outcome(world.light.mempoolSpends(spent))).map((each) => each.getId())).toEqual([
      rival.getId(),
    ]);
  });
});

it('says that it cannot broadcast while no peer asks for what it is offered', async () => {
  const world = new LightWorld();
  const peers = [world.peer(), world.peer()];
  for (const peer of peers)
    peer.ignores = (message) => message.command === 'inv' && message.items[0]?.type === INVENTORY.wtx;
  await started(world);
  expect(world.light.broadcastProblem).toBeUndefined();
  await world.outcome(world.light.broadcast(world.payment()));
  await world.runFor(62_000);
  expect(world.light.broadcastProblem).toMatch(/no Bitcoin peer has requested the transaction/);
  peers[1]!.ignores = () => false;
  await world.outcome(world.light.broadcast(world.payment()));
  await world.runFor(62_000);
  expect([world.light.broadcastProblem, world.truth.mempool.length]).toEqual([undefined, 1]);
});
