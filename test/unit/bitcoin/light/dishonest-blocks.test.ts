/** Bitcoin peers that lie about the chain cost a light chain time, and never give it a wrong block or hide one. */
// @module-tag long
import { Block } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { buildFilter } from '../../../../protocols/bitcoin/block-filter.ts';
import type { BitcoinMessage, Command, MessageOf } from '../../../../protocols/bitcoin/messages.ts';
import { FilterIndex, paidScripts, spentScripts } from '../../../../src/devnet/regtest/p2p/filter-index.ts';
import { filtersWithoutSpends } from '../../../../src/devnet/testing/network/bitcoin-peers.ts';
import { Key } from '../../../harness/chain/fixtures.ts';
import {
  LightWorld,
  SPENT_HEIGHT,
  TIP_HEIGHT,
  WATCHED,
  type Tampering,
  type TestPeer,
} from '../../../harness/chain/light-world.ts';

const FALSE_HASH = '11'.repeat(32);

/** Replaces the messages of one command, unless `change` returns undefined. */
const changing =
  <C extends Command>(command: C, change: (message: MessageOf<C>) => BitcoinMessage | undefined): Tampering =>
  (message, link) => {
    const changed = message.command === command ? change(message as MessageOf<C>) : undefined;
    if (changed !== undefined) link.send(changed);
    return changed !== undefined;
  };

/** Two peers tell this lie. The honest ones are down until it has been told, so the light chain must meet it. */
async function survivor(tamperingIn: (world: LightWorld) => Tampering): Promise<LightWorld> {
  const world = new LightWorld();
  const liars = [world.peer(), world.peer()];
  for (const liar of liars) liar.tampering = tamperingIn(world);
  for (const honest of [world.peer(), world.peer()]) honest.isDown = () => liars.every(({ numLies }) => numLies === 0);
  world.start();
  await world.expectTruth();
  expect(liars.some(({ numLies }) => numLies > 0)).toBe(true);
  expect(world.connected).toEqual(world.blocks);
  return world;
}

const survives = async (tamperingIn: (world: LightWorld) => Tampering): Promise<void> =>
  void (await survivor(tamperingIn));

const asked = ({ heard }: TestPeer, command: Command): number =>
  heard.filter((each) => each.command === command).length;

describe('among honest peers', () => {
  it('skips blocks by their filters, but none of the newest six', async () => {
    const world = new LightWorld();
    const peers = [world.peer(), world.peer(), world.peer()];
    world.start();
    await world.expectTruth();
    const whole = world.blocks.filter(({ transactions }) => transactions.length > 0).map(({ height }) => height);
    expect(whole).toEqual([104, 110, 120, 121, 122, 123, 124, 125]);
    expect(peers.map(({ numDials, complaints }) => [numDials, complaints])).toEqual(peers.map(() => [1, []]));
  });
});

describe('false filters with headers that fit them', () => {
  const kinds = { 'without spends': filtersWithoutSpends, empty: new FilterIndex(() => []) };

  describe.each(Object.entries(kinds))('%s', (_, filters) => {
    it.each(['L', 'LH', 'HL', 'LHH', 'HHL', 'LLH', 'HLL', 'LLLLLLLH'])(
      'hide no block among the peers %s',
      async (order) => {
        const world = new LightWorld();
        for (const kind of order) world.peer(kind === 'L' ? { filters } : {});
        world.start();
        await world.expectTruth();
      },
    );
  });

  it.each([
    ['its filter headers', 'cfheaders'],
    ['its first headers', 'headers'],
    ['its greeting', 'verack'],
  ])('hide no block if the only honest peer sends %s two seconds late', async (_, command) => {
    const world = new LightWorld();
    for (let count = 0; count < 2; count++) world.peer({ filters: filtersWithoutSpends });
    world.peer().tampering = (message, link) => {
      if (message.command === command) world.clock.setTimer(2_000, () => link.send(message));
      return message.command === command;
    };
    world.start();
    await world.expectTruth();
  });

  it('hide no block if the liars are the first to come back after an absence', async () => {
    const world = new LightWorld();
    const filters = new FilterIndex((node) =>
      node.height > TIP_HEIGHT ? [] : [...paidScripts(node), ...spentScripts(node)],
    );
    const liars = [world.peer({ filters }), world.peer({ filters })];
    const honest = world.peer();
    world.start();
    await world.expectTruth();
    for (const peer of [...liars, honest]) peer.link!.disconnect('the machine sleeps');
    // The first dials come after one second, and the next after two more.
    const sleptMs = world.clock.now();
    honest.isDown = () => world.clock.now() < sleptMs + 2_000;
    world.truth.chain.generate(1, WATCHED.script);
    world.truth.mine(20);
    await world.expectTruth();
  });

  it('do not cost the honest peer its connection when the liars are the majority', async () => {
    const world = new LightWorld();
    for (let count = 0; count < 3; count++) world.peer({ filters: filtersWithoutSpends });
    const honest = world.peer();
    world.start();
    await world.expectTruth();
    await world.runFor(60_000);
    expect([honest.numDials, honest.link !== undefined]).toEqual([1, true]);
  });
});

describe('filters that do not fit their headers', () => {
  it.each<[string, (message: MessageOf<'cfilter'>) => BitcoinMessage]>([
    ['are empty', (message) => ({ ...message, filter: buildFilter(message.blockHash, []) })],
    ['are cut short', (message) => ({ ...message, filter: message.filter.subarray(0, 2) })],
    ['name another block', (message) => ({ ...message, blockHash: FALSE_HASH })],
  ])('hide no block if they %s', (_, change) => survives(() => changing('cfilter', change)));
});

describe('false filter headers', () => {
  it.each<[string, (message: MessageOf<'cfheaders'>) => BitcoinMessage]>([
    ['are made up', (message) => ({ ...message, filterHashes: message.filterHashes.map(() => FALSE_HASH) })],
    ['are too few', (message) => ({ ...message, filterHashes: message.filterHashes.slice(1) })],
    ['are too many', (message) => ({ ...message, filterHashes: [FALSE_HASH, ...message.filterHashes] })],
    ['are in reverse', (message) => ({ ...message, filterHashes: message.filterHashes.toReversed() })],
    ['end at another block', (message) => ({ ...message, stopHash: FALSE_HASH })],
  ])('hide no block if they %s', (_, change) => survives(() => changing('cfheaders', change)));
});

describe('a false block under a true header', () => {
  const changingSpend =
    (change: (transactions: NonNullable<Block['transactions']>) => unknown) => (world: LightWorld) =>
      changing('block', ({ bytes }) => {
        const block = Block.fromBuffer(bytes);
        if (block.getId() !== world.truth.chain.state.at(SPENT_HEIGHT)!.hash) return undefined;
        change(block.transactions!);
        return { command: 'block', bytes: block.toBuffer() };
      });

  it.each<[string, Parameters<typeof changingSpend>[0]]>([
    ['lacks a transaction', (all) => all.splice(1, 1)],
    ['has no transactions', (all) => all.splice(0)],
    ['has a changed transaction', (all) => (all[1]!.outs[0]!.value -= 1n)],
    ['has its transactions in another order', (all) => all.push(...all.splice(1, 1))],
    ['lacks one witness', (all) => all[1]!.stripWitnesses()],
    ['lacks all witnesses', (all) => all.forEach((each) => each.stripWitnesses())],
    ['has a changed witness', (all) => all[1]!.setWitness(0, [new Uint8Array(32)])],
    ["has a changed coinbase's witness", (all) => all[0]!.setWitness(0, [new Uint8Array(32).fill(1)])],
    ['repeats its last transaction, which keeps its Merkle root', (all) => all.push(all[2]!)],
  ])('is fetched again elsewhere if it %s', (_, change) => survives(changingSpend(change)));

  it('is fetched again elsewhere if it is cut short', () =>
    survives(() => changing('block', ({ bytes }) => ({ command: 'block', bytes: bytes.subarray(0, -5) }))));

  it('is not replaced by another true block', () =>
    survives(({ truth }) =>
      changing('block', () => ({ command: 'block', bytes: truth.chain.state.at(1)!.block.raw })),
    ));
});

describe('false headers', () => {
  /** Appends three headers to the true ones, so that the false chain would be the best. The first one is changed. */
  const appending =
    (change: (header: Block) => unknown, hasWork = true) =>
    (world: LightWorld) =>
      changing('headers', ({ headers }) => {
        let below = world.truth.chain.state.tip.block.header;
        const added = [0, 1, 2].map((index) => {
          const header = Block.fromBuffer(below.toBuffer(true));
          Object.assign(header, { prevHash: below.getHash(), timestamp: below.timestamp + 1 });
          if (index === 0) change(header);
          while (header.checkProofOfWork() !== (hasWork || index > 0)) header.nonce++;
          return (below = header).toBuffer(true);
        });
        return { command: 'headers', headers: [...headers, ...added] };
      });

  it.each([
    ['lack their work', appending(() => {}, false)],
    ['claim another difficulty', appending((header) => (header.bits = 0x2070_0000))],
    ['are older than the median of the last eleven', appending((header) => (header.timestamp -= 600))],
    ['are a day ahead of the clock', appending((header) => (header.timestamp += 86_400))],
    ['do not connect', appending((header) => (header.prevHash = new Uint8Array(32).fill(1)))],
  ])('do not become the tip if they %s', async (_, tampering) => {
    const world = await survivor(tampering);
    await world.runFor(60_000);
    expect((await world.light.tip()).hash).toBe(world.truth.tip);
  });

  it('do not end the following if each answer leaves one out', () =>
    survives(() => changing('headers', ({ headers }) => ({ command: 'headers', headers: headers.toSpliced(50, 1) }))));

  it('with work, whose blocks are withheld, keep the true blocks away only until those have more work', async () => {
    const world = new LightWorld();
    const secret = world.chainUpTo(TIP_HEIGHT);
    world.peer({}, secret).ignores = ({ command }) => command === 'getdata';
    for (let count = 0; count < 2; count++) world.peer();
    world.start();
    await world.expectTruth();
    secret.generate(3, new Key(7).script);
    await world.runFor(1_000);
    world.truth.mine(1);
    await world.until('the light chain says what it lacks', () =>
      /has delivered block 126/.test(world.light.absence ?? ''),
    );
    world.truth.mine(3);
    await world.expectTruth();
    expect(world.connected).toEqual(world.blocks);
  });
});

describe('a clock that is ten hours slow', () => {
  it.each([
    [3, /check this machine's clock/],
    [1, /^$/],
  ])('is suspected only if most peers say so: %d of 3', async (count, doubt) => {
    const world = new LightWorld();
    const { clock } = world;
    const ahead = world.chainUpTo(TIP_HEIGHT, {
      now: () => clock.now() + 36_000_000,
      setTimer: clock.setTimer.bind(clock),
    });
    for (let index = 0; index < 3; index++) world.peer({}, index < count ? ahead : undefined);
    world.start();
    await world.expectTruth();
    ahead.generate(1, new Key(7).script);
    await world.runFor(1_000);
    expect(world.light.height).toBe(TIP_HEIGHT);
    expect(world.light.doubt ?? '').toMatch(doubt);
  });
});

describe('a weaker chain', () => {
  /** Its branch lacks the block that spends from the watched script. */
  function weakerPeer(world: LightWorld): TestPeer {
    const chain = world.chainUpTo(SPENT_HEIGHT - 1);
    chain.generate(TIP_HEIGHT - SPENT_HEIGHT, new Key(7).script);
    return world.peer({}, chain);
  }

  it('is not followed beside the true one', async () => {
    const world = new LightWorld();
    const peers = [weakerPeer(world), weakerPeer(world), world.peer(), world.peer()];
    world.start();
    await world.expectTruth();
    expect(world.connected).toEqual(world.blocks);
    expect(peers.flatMap(({ complaints }) => complaints)).toEqual([]);
  });

  it('is left for the true one if its peers were the first to answer', async () => {
    const world = new LightWorld();
    const weak = [weakerPeer(world), weakerPeer(world)];
    for (const honest of [world.peer(), world.peer()]) honest.isDown = () => world.connected.length < 20;
    world.start();
    await world.expectTruth();
    expect(world.connected.length).toBeGreaterThan(world.blocks.length);
    expect(weak.flatMap(({ complaints }) => complaints)).toEqual([]);
  });

  it('is not believed for the height that its peer claims', async () => {
    const world = new LightWorld();
    weakerPeer(world).tampering = changing('version', (message) => ({ ...message, height: 2_000_000_000 }));
    for (let count = 0; count < 2; count++) world.peer();
    world.start();
    await world.expectTruth();
    expect((await world.light.tip()).height).toBe(TIP_HEIGHT);
  });
});

describe('a peer that is behind', () => {
  it('is asked for nothing that it lacks, keeps its connection, and serves once it has caught up', async () => {
    const world = new LightWorld();
    const chain = world.chainUpTo(SPENT_HEIGHT - 2);
    const behind = world.peer({}, chain);
    const others = [world.peer(), world.peer()];
    world.start();
    await world.expectTruth();
    await world.runFor(60_000);
    expect([behind.numDials, behind.complaints]).toEqual([1, []]);
    const named = behind.heard.flatMap((each) => (each.command === 'getdata' ? each.items : []));
    expect(named.filter(({ hash }) => chain.state.find(hash) === undefined)).toEqual([]);

    for (const other of others) {
      other.isDown = () => true;
      other.link?.disconnect('it has shut down');
    }
    world.truth.mine(1);
    for (let height = SPENT_HEIGHT - 1; height <= TIP_HEIGHT + 1; height++)
      chain.submitBlock(world.truth.chain.state.at(height)!.block.raw);
    await world.expectTruth();
    expect(asked(behind, 'getdata')).toBeGreaterThan(0);
  });
});
