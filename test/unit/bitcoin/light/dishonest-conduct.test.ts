/** Bitcoin peers that stall, flood or swallow transactions cost a light chain time, and nothing else. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { INVENTORY, type BitcoinMessage, type Command } from '../../../../protocols/bitcoin/messages.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { anchorChild, feelessParent } from '../../../harness/chain/feeless.ts';
import { output, spend } from '../../../harness/chain/fixtures.ts';
import { frameOf, LightWorld, type TestPeer } from '../../../harness/chain/light-world.ts';

const STEPS: readonly Command[] = ['version', 'verack', 'headers', 'cfheaders', 'cfilter', 'block'];

/** Returns a light chain at the tip, with so many peers. */
async function atTip(count: number, prepare: (peers: TestPeer[]) => void = () => {}) {
  const world = new LightWorld();
  const peers = Array.from({ length: count }, () => world.peer());
  prepare(peers);
  world.start();
  await world.expectTruth();
  return { world, peers };
}

/** Two peers misbehave. The honest ones are down until then, so the light chain must meet the misbehaviour. */
function misled(tampering: TestPeer['tampering']): (peers: TestPeer[]) => void {
  return (peers) => {
    const slow = peers.slice(0, 2);
    for (const peer of slow) peer.tampering = tampering;
    for (const honest of peers.slice(2)) honest.isDown = () => slow.every(({ numLies }) => numLies === 0);
  };
}

describe('peers that stall', () => {
  it.each(STEPS)('are passed over if they never send %s', async (step) => {
    const { peers } = await atTip(
      4,
      misled(({ command }) => command === step),
    );
    expect(peers.some(({ numLies }) => numLies > 0)).toBe(true);
  });

  it.each(STEPS)('are passed over if they send %s as a byte every ten seconds', async (step) => {
    const world = new LightWorld();
    const trickling = new Set<unknown>();
    const peers = Array.from({ length: 4 }, () => world.peer());
    misled((message, link) => {
      if (trickling.has(link)) return true;
      if (message.command !== step) return false;
      trickling.add(link);
      // The frame announces a megabyte, which would take four months.
      const frame = frameOf(message).slice(0, 24);
      new DataView(frame.buffer).setUint32(16, 1_000_000, true);
      link.sendBytes(frame);
      const drip = (): void => {
        link.sendBytes(new Uint8Array(1));
        if (peers.some((peer) => peer.link === link)) world.clock.setTimer(10_000, drip);
      };
      drip();
      return true;
    })(peers);
    world.start();
    await world.expectTruth();
    expect(trickling.size).toBeGreaterThan(0);
  });

  it('get one minute for all filters of a batch, not for each', async () => {
    const world = new LightWorld();
    const [trickler] = [world.peer(), world.peer(), world.peer()];
    trickler.tampering = (message, link) => {
      if (message.command === 'cfilter') world.clock.setTimer(59_000 * trickler.numLies, () => link.send(message));
      return message.command === 'cfilter';
    };
    world.start();
    await world.runFor(90_000);
    expect(trickler.numLies).toBeGreaterThan(10);
    expect(world.blocks.at(-1)?.hash).toBe(world.truth.tip);
  });

  it('are passed over if they announce a block first, and withhold it', async () => {
    const { world, peers } = await atTip(3);
    const [withholder, ...honest] = peers;
    withholder!.tampering = ({ command }) => command === 'block';
    for (const peer of honest) {
      peer.tampering = (message, link) => {
        world.clock.setTimer(500, () => link.send(message));
        return true;
      };
    }
    world.truth.mine(1);
    await world.runFor(10_000);
    expect(world.blocks.at(-1)?.hash).toBe(world.truth.tip);
    expect(withholder!.numLies).toBeGreaterThan(0);
  });

  it('do not keep a block away by never announcing it', async () => {
    const { world, peers } = await atTip(3);
    for (const silent of peers.slice(0, 2))
      silent.tampering = ({ command }) => command === 'headers' || command === 'inv';
    world.truth.mine(1);
    await world.expectTruth();
  });

  it.each(STEPS)('are not taken for liars: peers whose %s timed out once are used again', async (step) => {
    const world = new LightWorld();
    const peers = [world.peer(), world.peer()];
    for (const peer of peers) peer.tampering = ({ command }) => command === step && peer.numDials === 1;
    const startMs = world.clock.now();
    world.start();
    await world.expectTruth();
    expect(peers.some(({ numLies }) => numLies > 0)).toBe(true);
    await world.until('both are connected again', () => world.light.light.peers().length === 2);
    expect(world.clock.now() - startMs).toBeLessThan(10 * 60_000);
  });
});

describe('a peer that floods', () => {
  const ROUNDS = 30;
  const hashes = (random: Seeded, count: number): string[] => {
    const prefix = hexOf(random.bytes(28));
    return Array.from({ length: count }, (_, index) => prefix + index.toString(16).padStart(8, '0'));
  };
  const inventory = (command: 'inv' | 'getdata', type: number) => (random: Seeded) => [
    { command, items: hashes(random, 5_000).map((hash) => ({ type, hash })) },
  ];
  const times = (count: number, message: BitcoinMessage): BitcoinMessage[] =>
    Array.from({ length: count }, () => message);

  const floods: Record<string, (random: Seeded, world: LightWorld) => BitcoinMessage[]> = {
    'inv of transactions': inventory('inv', INVENTORY.wtx),
    'inv of blocks': inventory('inv', INVENTORY.block),
    getdata: inventory('getdata', INVENTORY.wtx),
    addrv2: (random, { truth }) => {
      const entry = { time: truth.chain.nowS, services: 1_097n, network: 1, port: 8_333 };
      const addresses = Array.from({ length: 1_000 }, () => ({ address: random.bytes(4), ...entry }));
      return [{ command: 'addrv2', addresses }];
    },
    'known headers': (_, { truth }) => {
      const headers = Array.from({ length: 100 }, (_, index) =>
        truth.chain.state.at(index + 1)!.block.raw.subarray(0, 80),
      );
      return [{ command: 'headers', headers }];
    },
    'branches of headers': (random, world) => {
      const branch = world.chainUpTo(0).generate(20, Uint8Array.of(0, 20, ...random.bytes(20)));
      return [{ command: 'headers', headers: branch.map(({ raw }) => raw.subarray(0, 80)) }];
    },
    ping: () => times(1_000, { command: 'ping', nonce: 1n }),
    'unrequested blocks': (random) => [{ command: 'block', bytes: new Uint8Array(400_000).fill(random.below(256)) }],
    'unrequested transactions': (random, world) => {
      const transaction = world.payment();
      transaction.setWitness(0, [new Uint8Array(300_000).fill(random.below(256))]);
      transaction.locktime = random.below(500_000);
      return [{ command: 'tx', bytes: transaction.toBuffer() }];
    },
  };

  it.each(Object.entries(floods))(
    'with %s keeps no block away, and fills neither memory nor disk',
    async (_, flood) => {
      const { world, peers } = await atTip(3);
      // While it watches the mempool, a light chain has a reason to fetch what is announced.
      await world.outcome(world.light.mempoolSpends([{ txid: '11'.repeat(32), outputIndex: 0 }]));
      const random = new Seeded('flood');
      const flooder = peers[0]!;
      flooder.ignores = ({ command }) => command === 'getdata';
      const before = world.heldBytes();
      for (let round = 0; round < ROUNDS; round++) {
        if (flooder.link === undefined) await world.runFor(5_000);
        for (const message of flood(random, world)) flooder.link?.send(message);
        await world.runFor(100);
      }
      flooder.heard.length = 0;
      // All the hashes, blocks or transactions of a flood would take at least 9 MB.
      expect(world.heldBytes() - before).toBeLessThan(6_000_000);
      world.truth.mine(1);
      await world.expectTruth();
    },
  );

  it('with pings is not answered without end', async () => {
    const { world, peers } = await atTip(3);
    const flooder = peers[0]!;
    for (const message of times(20_000, { command: 'ping', nonce: 1n })) flooder.link?.send(message);
    await world.runFor(1_000);
    expect(flooder.heard.length).toBeLessThan(2_000);
  });

  it('with large messages of an unknown command loses its connection', async () => {
    const { world, peers } = await atTip(3);
    const { link } = peers[0]!;
    const frame = frameOf({ command: 'tx', bytes: new Uint8Array(3_000_000) }).fill(0x7a, 4, 10);
    for (let count = 0; count < 7; count++) {
      expect(peers[0]!.link).toBe(link);
      link!.sendBytes(frame);
      await world.runFor(10);
    }
    expect(peers[0]!.link).not.toBe(link);
  });

  it.each([
    ['large transactions', [new Uint8Array(390_000)]],
    ['transactions of empty witness items', Array.from({ length: 3_800 }, () => new Uint8Array())],
  ])('with %s that it announces first loses its connection', async (_, witness) => {
    const { world, peers } = await atTip(3);
    await world.outcome(world.light.mempoolSpends([{ txid: '11'.repeat(32), outputIndex: 0 }]));
    const flooder = peers[0]!;
    const { link } = flooder;
    const transaction = world.payment();
    transaction.setWitness(0, witness);
    const frame = frameOf({ command: 'tx', bytes: transaction.toBuffer() });
    flooder.ignores = ({ command }) => command === 'getdata' && (link!.sendBytes(frame), true);
    for (const hash of hashes(new Seeded('flood'), 60)) {
      link!.send({ command: 'inv', items: [{ type: INVENTORY.wtx, hash }] });
      await world.runFor(5);
    }
    expect(flooder.heard.filter(({ command }) => command === 'getdata').length).toBeGreaterThan(50);
    expect(flooder.link).not.toBe(link);
  });

  it.each([
    ['a frame of four gigabytes', (frame: Uint8Array) => frame.fill(0xff, 16, 20)],
    ['a wrong checksum', (frame: Uint8Array) => frame.fill(0, 20, 24)],
    ["another network's magic", (frame: Uint8Array) => frame.fill(0, 0, 4)],
  ])('with %s loses its connection at once', async (_, change) => {
    const { world, peers } = await atTip(3);
    const { link } = peers[0]!;
    link!.sendBytes(change(frameOf({ command: 'ping', nonce: 1n })));
    await world.runFor(10);
    expect(peers[0]!.link).not.toBe(link);
    world.truth.mine(1);
    await world.expectTruth();
  });
});

describe('an absurd feefilter', () => {
  const claiming =
    (satPerKvb: bigint): TestPeer['tampering'] =>
    (message, link) => {
      if (message.command === 'feefilter') link.send({ command: 'feefilter', satPerKvb });
      return message.command === 'feefilter';
    };

  it.each([2, 3, 4])('of one among %d peers raises no feerate', async (count) => {
    const honest = (await atTip(count)).world.light;
    const { light } = (await atTip(count, ([liar]) => void (liar!.tampering = claiming(2n ** 64n - 1n)))).world;
    expect(await light.floorFeeratePerKw()).toBe(await honest.floorFeeratePerKw());
    expect(await light.feeratePerKw(2)).toBe(await honest.feeratePerKw(2));
  });

  it('of the first peer to connect raises no feerate', async () => {
    const world = new LightWorld();
    world.peer().tampering = claiming(900_000n);
    world.peer().isDown = () => true;
    world.start();
    await world.expectTruth();
    expect(await world.light.floorFeeratePerKw()).toBe(FLOOR_FEERATE_PER_KW);
  });

  it('of zero does not hide the floor of the others', async () => {
    const { world } = await atTip(3, ([liar]) => void (liar!.tampering = claiming(0n)));
    world.truth.chain.setFloor(40_000n);
    await world.runFor(100);
    expect(await world.light.floorFeeratePerKw()).toBeGreaterThan(9_000);
  });
});

describe('a broadcast', () => {
  const swallow = (peer: TestPeer): void => void (peer.ignores = ({ command }) => command === 'tx');

  it.each([0, 1, 2, 3])(
    'reaches the mempool within a minute, although all of four peers but number %d swallow it',
    async (honest) => {
      const { world, peers } = await atTip(4);
      peers.filter((_, index) => index !== honest).forEach(swallow);
      const transaction = world.payment();
      await world.outcome(world.light.broadcast(transaction));
      await world.runFor(60_000);
      expect(world.truth.mempool).toEqual([transaction.getId()]);
    },
  );

  it('is not called relayed on the word of the peers that have swallowed it', async () => {
    const { world, peers } = await atTip(4);
    const transaction = world.payment();
    for (const peer of peers) {
      peer.ignores = (message) => {
        if (message.command === 'tx') peer.link?.send(message);
        return message.command === 'tx';
      };
    }
    await world.outcome(world.light.broadcast(transaction));
    expect(await world.outcome(world.light.light.fateOf(transaction.getId()))).toBe('unknown');
  });

  it('is called relayed once another peer has it', async () => {
    const { world } = await atTip(4);
    const transaction = world.payment();
    await world.outcome(world.light.broadcast(transaction));
    expect(await world.outcome(world.light.light.fateOf(transaction.getId()))).toBe('relayed');
  });

  it('brings a parent below the floor into the mempool with its child, also after the parent alone has failed', async () => {
    const { world } = await atTip(4);
    world.truth.chain.setFloor(10_000n);
    await world.runFor(100);
    const parent = world.payment(220n);
    await world.outcome(world.light.broadcast(parent));
    expect(await world.outcome(world.light.light.fateOf(parent.getId()))).toBe('unknown');
    const child = spend([output(parent, 0, world.truth.miner)], { feeSat: 5_000n });
    await world.outcome(world.light.submitPackage([parent, child]));
    expect(await world.outcome(world.light.light.fateOf(child.getId()))).toBe('relayed');
    expect(world.truth.mempool).toHaveLength(2);
  });

  it('brings a parent without a fee into the mempool with its child, and then a child that pays more', async () => {
    const { world } = await atTip(4);
    const { miner } = world.truth;
    const payment = world.payment();
    world.truth.send(payment);
    world.truth.mine();
    await world.expectTruth();
    const parent = feelessParent(output(payment, 0, miner), 0n);
    for (const feeSat of [1_000n, 2_000n]) {
      const child = anchorChild(parent, miner, feeSat);
      await world.outcome(world.light.submitPackage([parent, child]));
      for (const each of [child, parent])
        expect(await world.outcome(world.light.light.fateOf(each.getId()))).toBe('relayed');
      expect(world.truth.mempool).toEqual([parent.getId(), child.getId()]);
    }
  });
});
