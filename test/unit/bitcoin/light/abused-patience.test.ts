/** A light chain waits while bytes come. Dishonest peers must not use that to blind it, or to keep a transaction back. */
// @module-tag long
import { concat } from 'uint8arrays';
import { describe, expect, it } from 'vitest';
import { INVENTORY } from '../../../../protocols/bitcoin/messages.ts';
import { BITCOIN_NETWORKS } from '../../../../src/bitcoin/light/networks.ts';
import { filtersWithoutSpends } from '../../../../src/devnet/testing/network/bitcoin-peers.ts';
import { Key } from '../../../harness/chain/fixtures.ts';
import { frameOf, LightWorld, TIP_HEIGHT, type TestPeer } from '../../../harness/chain/light-world.ts';
import { greeting, numRequests, throttle } from '../../../harness/chain/peer-conduct.ts';

/** At this many bytes a second, a peer does not count as stalling. */
const DRIP_RATE = 5_000;
const junk = (bytes: number): Uint8Array => frameOf({ command: 'block', bytes: new Uint8Array(bytes) });
const [ENDLESS, FOR_50_SECONDS] = [junk(4_000_000), junk(50 * DRIP_RATE)];

const peersOf = (world: LightWorld, count: number): TestPeer[] => Array.from({ length: count }, () => world.peer());
const isAtTip = ({ blocks, truth }: LightWorld): boolean => blocks.at(-1)?.hash === truth.tip;

describe('peers that answer very slowly', () => {
  it('cannot take up all three requests for a block', async () => {
    const world = new LightWorld();
    const drippers = peersOf(world, 3);
    const chain = world.chainUpTo(TIP_HEIGHT);
    world.peer({}, chain);
    world.start();
    await world.expectTruth();
    for (const peer of drippers) throttle(world, peer, DRIP_RATE, () => ENDLESS);
    world.truth.mine(1);
    await world.runFor(130_000);
    expect(numRequests(drippers)).toBe(3);
    chain.submitBlock(world.truth.chain.state.tip.block.raw);
    await world.runFor(60_000);
    expect(isAtTip(world)).toBe(true);
  });

  it('are asked last after a block that came just in time, also on a new connection', async () => {
    const world = new LightWorld();
    const [dripper] = peersOf(world, 2) as [TestPeer];
    world.start();
    await world.expectTruth();
    throttle(world, dripper, DRIP_RATE, (frame) => concat([FOR_50_SECONDS, frame]));
    for (let round = 0; round < 2; round++) {
      world.truth.mine(6);
      await world.expectTruth();
      dripper.link?.disconnect('it wants to be forgotten');
      await world.runFor(5_000);
    }
    expect([numRequests([dripper]), dripper.numDials]).toEqual([1, 3]);
  });

  it('keep filters away for a minute each', async () => {
    const world = new LightWorld();
    const drippers = peersOf(world, 4).slice(0, 3);
    for (const peer of drippers) throttle(world, peer, DRIP_RATE, () => ENDLESS, 'cfilter');
    world.start();
    await world.runFor(190_000);
    expect([numRequests(drippers, 'getcfilters') > 0, isAtTip(world)]).toEqual([true, true]);
    expect(world.blocks.some(({ transactions }) => transactions.length === 0)).toBe(true);
  });

  it('cannot keep the honest peer in line for headers while two others hide a spend from the filters', async () => {
    const world = new LightWorld();
    world.truth.mine(300);
    throttle(world, world.peer(), DRIP_RATE, () => ENDLESS, 'headers');
    world.peer();
    // A peer that claims no new blocks waits for no turn.
    for (let count = 0; count < 2; count++)
      world.peer({ filters: filtersWithoutSpends }).tampering = greeting({ height: 0 });
    world.start();
    await world.expectTruth();
  });

  it('get no second turn for headers while an honest peer is quick', async () => {
    const world = new LightWorld();
    world.truth.mine(2_300);
    const drippers = peersOf(world, 3).slice(0, 2);
    const news = frameOf({ command: 'inv', items: [{ type: INVENTORY.block, hash: world.truth.tip }] });
    const nothing = frameOf({ command: 'headers', headers: [] });
    for (const peer of drippers)
      throttle(world, peer, DRIP_RATE, () => concat([news, FOR_50_SECONDS, nothing]), 'headers');
    world.start();
    await world.clock.run({ untilMs: world.clock.now() + 120_000, until: () => world.light.height > 2_300 });
    expect(world.light.height).toBe(TIP_HEIGHT + 2_300);
  });
});

it('tells the honest peer of a transaction although others swallow it, and show it as relayed', async () => {
  const world = new LightWorld();
  const liars = peersOf(world, 4).slice(0, 3);
  world.start();
  await world.expectTruth();
  const transaction = world.payment();
  for (const peer of liars) {
    peer.ignores = ({ command }) => {
      if (command === 'getdata') peer.link?.send({ command: 'tx', bytes: transaction.toBuffer() });
      return command === 'getdata' || command === 'tx';
    };
  }
  await world.outcome(world.light.broadcast(transaction));
  await world.runFor(60_000);
  expect(world.truth.mempool).toEqual([transaction.getId()]);
});

it("is not ready on a fork that has changed its proof of work, and leaves it for Bitcoin's chain", async () => {
  const world = new LightWorld();
  // As that of Bitcoin Knots, this fork has eight blocks of SHA-256, which are months old.
  const fork = world.chainUpTo(TIP_HEIGHT);
  const [last] = fork.generate(8, new Key(7).script).slice(-1);
  await world.runFor(120 * 86_400_000);
  world.truth.mine(20);
  const [forked, honest] = [world.peer({}, fork), world.peer()];
  honest.isDown = () => true;
  world.start({ network: { ...BITCOIN_NETWORKS.regtest, name: 'main' } });
  await world.runFor(30_000);
  expect([world.light.height, world.light.lack]).toEqual([TIP_HEIGHT + 8, expect.stringMatching(/last block is from/)]);

  // A later header has 164 bytes, and the hash of its first 80 shows no work.
  const next = last!.header;
  const header = Object.assign(Object.create(next) as typeof next, { prevHash: next.getHash() });
  header.timestamp = world.truth.chain.nowS;
  while (header.checkProofOfWork()) header.nonce++;
  const headers = [concat([header.toBuffer(true), new Uint8Array(84)])];
  forked.tampering = ({ command }, link) => command === 'headers' && (link.sendBytes(longHeaders(headers)), true);
  await world.runFor(60_000);
  expect([forked.numLies > 0, world.light.height, world.blocks]).toEqual([true, TIP_HEIGHT + 8, []]);
  honest.isDown = () => false;
  await world.expectTruth();
});

/** The node's own encoder takes only headers of 80 bytes. */
function longHeaders(headers: readonly Uint8Array[]): Uint8Array {
  const bytes = concat([Uint8Array.of(headers.length), ...headers.flatMap((each) => [each, Uint8Array.of(0)])]);
  const frame = frameOf({ command: 'block', bytes });
  frame.set(new TextEncoder().encode('headers'), 4);
  return frame;
}
