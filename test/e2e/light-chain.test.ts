import { randomBytes } from 'node:crypto';
import { Transaction } from 'bitcoinjs-lib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { TcpBitcoinTransport } from '../../src/adapters/bitcoin-p2p/tcp-transport.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { Dialer } from '../../src/adapters/tcp/dialer.ts';
import type { Block } from '../../src/bitcoin/chain/chain.ts';
import { LightChain } from '../../src/bitcoin/light/light-chain.ts';
import { BITCOIN_NETWORKS } from '../../src/bitcoin/light/networks.ts';
import { systemClock } from '../../src/common/runtime/clock.ts';
import { chainCompliance } from '../compliance/chain.ts';
import { startBitcoinPeers } from '../harness/chain/bitcoin-peers.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { anchorChild, feelessParent } from '../harness/chain/feeless.ts';
import { Key, output, spend } from '../harness/chain/fixtures.ts';
import { noteLog } from '../harness/node/node-parts.ts';

const until = (assertion: () => unknown) => vi.waitFor(assertion, { timeout: 60_000, interval: 50 });

function usePeers(count: number) {
  const made = {} as Awaited<ReturnType<typeof startBitcoinPeers>> & { chain: LightChain };
  beforeAll(async () => {
    Object.assign(made, await startBitcoinPeers(count));
    made.chain = new LightChain({
      network: BITCOIN_NETWORKS.regtest,
      transport: new TcpBitcoinTransport(new Dialer()),
      database: openDatabase({ path: ':memory:' }),
      clock: systemClock,
      randomBytes,
      logger: noteLog().logger,
      peers: made.addresses,
    });
    made.chain.start();
    await made.chain.ready();
  });
  afterAll(async () => {
    made.chain.stop();
    await Promise.all(made.nodes.map((node) => node.stop()));
  });
  return made;
}

describe.skipIf(bitcoind === undefined)('the light chain with one bitcoind', () => {
  const made = usePeers(1);
  chainCompliance(() => ({ chain: made.chain, node: made.nodes[0]!.rpc }), { isLight: true });
});

describe.skipIf(bitcoind === undefined)('the light chain with two bitcoinds', () => {
  const made = usePeers(2);
  const [miner, watched] = [new Key(1), new Key(2)];
  const call = (method: string, ...params: unknown[]) => made.nodes[0]!.rpc.call(method, params);

  async function mine(count: number, key = miner): Promise<string[]> {
    const hashes = (await call('generatetoaddress', count, key.address)) as string[];
    await until(async () => {
      expect((await made.chain.tip()).hash).toBe(hashes.at(-1));
      expect(await made.nodes[1]!.rpc.call('getbestblockhash')).toBe(hashes.at(-1));
    });
    return hashes;
  }

  async function coinAt(height: number, key = miner) {
    const block = (await call('getblock', await call('getblockhash', height), 2)) as { tx: { hex: string }[] };
    return output(Transaction.fromHex(block.tx[0]!.hex), 0, key);
  }

  it('reads whole only the newest six blocks, and those that pay to or spend from a watched script', async () => {
    const from = await made.chain.tip();
    await mine(10);
    await mine(1, watched);
    await mine(100);
    const outputs = [{ script: miner.script, value: 4_999_000_000n }];
    await call('sendrawtransaction', spend([await coinAt(11, watched)], { outputs, change: false }).toHex(), 0);
    await mine(189);
    for (const node of made.nodes) await node.rpc.call('syncwithvalidationinterfacequeue');

    const blocks: Block[] = [];
    await new Promise<void>((resolve, reject) => {
      const take = async (event: { block: unknown }) => void blocks.push(event.block as Block);
      const stop = made.chain.follow(
        from,
        take,
        reject,
        () => (stop(), resolve()),
        () => [watched.script],
      );
    });
    expect(blocks).toHaveLength(300);
    const whole = blocks.filter(({ transactions }) => transactions.length > 0).map(({ height }) => height);
    expect(whole).toEqual([11, 112, 295, 296, 297, 298, 299, 300]);
  });

  it('finds eight peers in different networks by DNS seeds, and later without them', async () => {
    const database = openDatabase({ path: ':memory:' });
    const tcp = new TcpBitcoinTransport(new Dialer());
    const hosts = Array.from({ length: 40 }, (_, i) => `10.${i % 10}.0.${i}`);
    const asked: string[] = [];
    for (const expected of [['x49.seed.test', 'seed.test'], []]) {
      const chain = new LightChain({
        network: { ...BITCOIN_NETWORKS.regtest, seeds: ['seed.test'] },
        // Every address leads to the first bitcoind.
        transport: {
          connect: (_, events) => tcp.connect(made.addresses[0]!, events),
          askSeed: async (name) => (asked.push(name), hosts),
        },
        database,
        clock: systemClock,
        randomBytes,
        logger: noteLog().logger,
        peers: [],
      });
      onTestFinished(() => chain.stop());
      chain.start();
      await chain.ready();
      expect(await chain.tip()).toEqual(await made.chain.tip());
      await until(() => expect(chain.light.peers()).toHaveLength(8));
      expect(new Set(chain.light.peers().map(({ address }) => address.split('.')[1])).size).toBe(8);
      expect(asked.splice(0)).toEqual(expected);
      chain.stop();
    }
  });

  it('hears from the other peer that a transaction was relayed', async () => {
    const transaction = spend([await coinAt(1)]);
    await made.chain.broadcast(transaction);
    expect(await made.chain.light.fateOf(transaction.getId())).toBe('relayed');
    expect(await call('getrawmempool')).toContain(transaction.getId());
  });

  it("sees a stranger's spend of a watched output in the mempool", async () => {
    const coin = await coinAt(2);
    const outputs = [{ txid: coin.txid, outputIndex: 0 }];
    expect(await made.chain.mempoolSpends(outputs, ['ab'.repeat(32)])).toEqual([]);
    const transaction = spend([coin]);
    await call('sendrawtransaction', transaction.toHex());
    const seen = async () => (await made.chain.mempoolSpends(outputs)).map((each) => each.toHex());
    await until(async () => expect(await seen()).toEqual([transaction.toHex()]));
  });

  it('brings a parent without a fee into both mempools with its child', async () => {
    const parent = feelessParent(await coinAt(3), 0n);
    const child = anchorChild(parent, miner, 2_000n);
    await made.chain.submitPackage([parent, child]);
    const txids = [parent.getId(), child.getId()];
    for (const { rpc } of made.nodes)
      await until(async () => expect(await rpc.call('getrawmempool')).toEqual(expect.arrayContaining(txids)));
  });
});
