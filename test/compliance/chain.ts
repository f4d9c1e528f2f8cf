/** What every implementation of `Chain` must do. */
import { Transaction } from 'bitcoinjs-lib';
import { afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { BlockRef, Chain, ChainEvent, ChainRpc } from '../../src/bitcoin/chain/chain.ts';
import { BroadcastRejectedError, ChainRpcError, UnknownBlockError } from '../../src/bitcoin/chain/errors.ts';
import { Key, output, spend, type Spendable } from '../harness/chain/fixtures.ts';
import { eventually } from '../harness/patience.ts';

export interface ChainUnderTest {
  readonly chain: Chain;
  /** The regtest node whose blocks `chain` sees. The tests mine there, and look into its mempool. */
  readonly node: ChainRpc;
}

const miner = new Key(1);
const stranger = new Key(9);

/** Follows a chain until the test ends, and writes down what it is told: "+104 hash" and "-104 hash". */
export function follow(chain: Chain, from: BlockRef | undefined, onEvent?: (event: ChainEvent) => Promise<void>) {
  const told: string[] = [];
  const errors: Error[] = [];
  let looks = 0;
  const note = async (event: ChainEvent): Promise<void> => {
    told.push(`${event.type === 'blockConnected' ? '+' : '-'}${event.block.height} ${event.block.hash}`);
    await onEvent?.(event);
  };
  const count = (): number => looks++;
  onTestFinished(chain.follow(from, note, (error) => errors.push(error), count));
  return {
    told,
    errors,
    /** Resolves once the follower has next caught up. */
    async caughtUp(): Promise<void> {
      const before = looks;
      await eventually(() => expect(looks).toBeGreaterThan(before));
    },
    async tells(...lines: readonly string[]): Promise<void> {
      await eventually(() => expect(told.length >= lines.length || errors.length > 0, told.join()).toBe(true));
      expect(errors).toEqual([]);
      expect(told.splice(0)).toEqual(lines);
    },
  };
}

/**
 * Declares the tests. `create` is called once, and they share its chain. A light chain knows no unspent outputs, hears
 * no refusals, and cannot learn that its peer has gone back to a chain with less work.
 */
export function chainCompliance(
  create: () => ChainUnderTest | Promise<ChainUnderTest>,
  { isLight = false } = {},
): void {
  const notForThisBackend = (_name: string, _test: () => Promise<void>): void => {};
  const [withFullNode, withoutFullNode] = isLight ? [notForThisBackend, it] : [it, notForThisBackend];
  describe('complies with Chain', () => {
    let chain: Chain;
    let node: ChainRpc;
    let start: number;
    const coins: Spendable[] = [];
    const coin = (): Spendable => coins.pop()!;
    const mempool = () => node.call('getrawmempool');
    /** Waits until the mempool has these, which a light chain sends after its call has ended. */
    const arrival = async (...transactions: Transaction[]): Promise<void> => {
      const expected = expect.arrayContaining(transactions.map((each) => each.getId()));
      if (isLight) await eventually(async () => expect(await mempool()).toEqual(expected));
    };
    const plus = ({ height, hash }: BlockRef): string => `+${height} ${hash}`;
    const minus = ({ height, hash }: BlockRef): string => `-${height} ${hash}`;
    // A block that replaces another one must differ from it, so each call pays another key.
    let nextKey = 10;

    /** Mines blocks, and resolves once the chain has seen them. */
    async function mine(count = 1, key = new Key(nextKey++)): Promise<BlockRef[]> {
      const height = (await node.call('getblockcount')) as number;
      const hashes = (await node.call('generatetoaddress', [count, key.address])) as string[];
      await eventually(async () => expect((await chain.tip()).hash).toBe(hashes.at(-1)));
      return hashes.map((hash, i) => ({ height: height + 1 + i, hash }));
    }

    beforeAll(async () => {
      ({ chain, node } = await create());
      start = (await chain.tip()).height;
      for (const { hash } of await mine(20, miner)) {
        const block = (await node.call('getblock', [hash, 2])) as { tx: { hex: string }[] };
        coins.push(output(Transaction.fromHex(block.tx[0]!.hex), 0, miner));
      }
      await mine(100);
    });
    // Each test begins with an empty mempool.
    afterEach(() => mine());

    it('knows its network and its blocks, and has a feerate on regtest, where there are no estimates', async () => {
      const [first, tip] = (await mine(2)) as [BlockRef, BlockRef];
      const { time } = (await node.call('getblockheader', [first.hash])) as { time: number };
      expect(await chain.network()).toBe('regtest');
      expect(await chain.tip()).toEqual(tip);
      expect([await chain.blockAt(first.height), await chain.blockTime(first.height)]).toEqual([first, time]);
      await expect(chain.blockAt(tip.height + 1)).rejects.toBeInstanceOf(ChainRpcError);
      await expect(chain.blockTime(tip.height + 1)).rejects.toBeInstanceOf(ChainRpcError);
      expect([await chain.feeratePerKw(6), await chain.floorFeeratePerKw()]).toEqual([1_000, 253]);
    });

    withFullNode('finds an unspent output by its place or its txid, and what spends it in the mempool', async () => {
      const transaction = spend([coin()], { outputs: [{ script: stranger.script, value: 12_345_678n }] });
      const [txid, found] = [transaction.getId(), { amountSat: 12_345_678n, script: stranger.script }];
      await chain.broadcast(transaction);
      expect(await chain.unspentOutput(txid, 0)).toMatchObject({ confirmations: 0, ...found });
      const [{ height }, , tip] = (await mine(3)) as [BlockRef, BlockRef, BlockRef];
      expect(await chain.outputAt(height, 1, 0)).toEqual({ txid, confirmations: 3, ...found });
      expect(await chain.unspentOutput(txid, 0)).toEqual({ tipHash: tip.hash, confirmations: 3, ...found });
      expect(await chain.unspentOutput(coins[0]!.txid, 0)).toMatchObject({ isCoinbase: true });
      expect((await chain.outputAt(height, 1, 1))!.amountSat).toBe(transaction.outs[1]!.value);
      expect([await chain.outputAt(height, 1, 2), await chain.outputAt(height, 2, 0)]).toEqual([undefined, undefined]);
      for (const at of [height + 3, 0, 16_777_215]) expect(await chain.outputAt(at, 0, 0), `${at}`).toBe(undefined);

      const later = spend([output(transaction, 0, stranger), output(transaction, 1, miner)]);
      await chain.broadcast(later);
      const spends = await chain.mempoolSpends([0, 1].map((outputIndex) => ({ txid, outputIndex })));
      expect(spends.map((each) => each.toHex())).toEqual([later.toHex()]);
      expect(await chain.unspentOutput(txid, 0)).toBe(undefined);
      // An output that only the mempool spends is still unspent on the chain.
      expect(await chain.outputAt(height, 1, 0)).toBeDefined();
      await mine();
      expect(await chain.outputAt(height, 1, 0)).toBe(undefined);
    });

    withoutFullNode('refuses questions about outputs, with the reason', async () => {
      const refusal = { code: 'chain_needs_full_node', message: expect.stringContaining('needs a bitcoind') };
      await expect(chain.outputAt(1, 0, 0)).rejects.toMatchObject(refusal);
      await expect(chain.unspentOutput(coins[0]!.txid, 0)).rejects.toMatchObject(refusal);
    });

    withFullNode('finds many outputs at once', async () => {
      const { height: tip } = await chain.tip();
      const places = Array.from({ length: 150 }, (_, i) => [start + 21 + i, 0, i % 3] as const);
      const found = await Promise.all(places.map((place) => chain.outputAt(...place)));
      expect(found.map((each) => each?.confirmations)).toEqual(
        places.map(([height, , index]) => (height <= tip && index === 0 ? tip - height + 1 : undefined)),
      );
    });

    withFullNode('does not mix up two blocks at one height', async () => {
      const [{ height, hash }] = (await mine()) as [BlockRef];
      const first = await chain.outputAt(height, 0, 0);
      await node.call('invalidateblock', [hash]);
      await mine();
      expect((await chain.outputAt(height, 0, 0))!.txid).not.toBe(first!.txid);
    });

    it('broadcasts, and succeeds for what the mempool or a block has already', async () => {
      const transaction = spend([coin()]);
      await chain.broadcast(transaction);
      await chain.broadcast(transaction);
      await arrival(transaction);
      expect(await mempool()).toEqual([transaction.getId()]);
      await mine();
      await chain.broadcast(transaction);
    });

    it('fetches a block below the tip, with its witnesses', async () => {
      const transaction = spend([coin()]);
      await chain.broadcast(transaction);
      await arrival(transaction);
      const [ref] = (await mine(2)) as [BlockRef];
      const block = await chain.fetchBlock(ref);
      expect(block).toMatchObject(ref);
      expect(block.transactions.slice(1).map((each) => each.toHex())).toEqual([transaction.toHex()]);
    });

    withFullNode('says why a transaction is refused', async () => {
      const unspent = coin();
      await expect(chain.broadcast(spend([unspent], { feeSat: 0n }))).rejects.toMatchObject({
        code: 'broadcast_rejected',
        reason: expect.stringContaining('min relay fee not met'),
      });
      const missing = spend([{ ...unspent, index: 3 }]);
      const refused = expect(chain.broadcast(missing)).rejects;
      await refused.toBeInstanceOf(BroadcastRejectedError);
      await refused.toMatchObject({ reason: 'bad-txns-inputs-missingorspent', txid: missing.getId() });
    });

    it('submits a package, of which what is there already counts as accepted', async () => {
      await chain.submitPackage([]);
      const parent = spend([coin()], { feeSat: 500n });
      const child = spend([output(parent, 0, miner)], { feeSat: 10_000n });
      await chain.submitPackage([parent, child]);
      await chain.submitPackage([parent, child]);
      await arrival(parent, child);
      expect(await mempool()).toEqual(expect.arrayContaining([parent.getId(), child.getId()]));
      await mine();
      await chain.submitPackage([parent, child]);

      const alone = spend([coin()]);
      await chain.submitPackage([alone]);
      await arrival(alone);
      await mine();
      const next = spend([output(alone, 0, miner)]);
      await chain.submitPackage([alone, next]);
      await arrival(next);
      expect(await mempool()).toEqual([next.getId()]);
      await mine();
      await chain.submitPackage([alone, next]);
    });

    withFullNode('says which transaction of a package is refused, and why', async () => {
      const refusal = (...transactions: Transaction[]) => expect(chain.submitPackage(transactions)).rejects;
      const because = (text: RegExp) => ({ code: 'broadcast_rejected', reason: expect.stringMatching(text) });
      const parent = spend([coin()], { feeSat: 0n });
      const poor = spend([output(parent, 0, miner)], { feeSat: 1n });
      await refusal(parent, poor).toMatchObject({ txid: parent.getId(), ...because(/min relay fee not met/) });
      const good = spend([coin()]);
      const bad = spend([output(good, 0, stranger)]);
      await refusal(good, bad).toMatchObject({ txid: bad.getId() });
      expect(await mempool()).toEqual([good.getId()]);
      const [one, other] = [spend([coin()]), spend([coin()])];
      await refusal(one, other).toMatchObject(because(/topology/));
      const orphan = spend([output(one, 0, miner), output(other, 0, miner)]);
      await refusal(one, orphan).toMatchObject(because(/package-not-child-with-unconfirmed-parents|missingorspent/));
    });

    it('lets through what a fee spike asks of the child of a commitment full of HTLCs', async () => {
      const htlc = { script: Uint8Array.of(0, 32, ...new Uint8Array(32).fill(1)), value: 1_000n };
      const commitment = spend([coin()], { outputs: Array.from({ length: 483 }, () => htlc), feeSat: 25_000n });
      const feeSat = BigInt(commitment.virtualSize() * 200);
      const child = spend([output(commitment, 483, miner)], { feeSat });
      const byDefault = await node.call('submitpackage', [[commitment.toHex(), child.toHex()]]);
      expect(JSON.stringify(byDefault)).toContain('max feerate exceeded');
      await chain.submitPackage([commitment, child]);
      const alone = spend([coin()], { feeSat });
      await expect(node.call('sendrawtransaction', [alone.toHex()])).rejects.toMatchObject({ rpcCode: -25 });
      await chain.broadcast(alone);
      await arrival(commitment, child, alone);
      expect(await mempool()).toEqual(expect.arrayContaining([commitment, child, alone].map((each) => each.getId())));
    });

    it('tells a follower of each block with its transactions, from the tip on', async () => {
      const tip = await chain.tip();
      const events: ChainEvent[] = [];
      const follower = follow(chain, undefined, async (event) => void events.push(event));
      await follower.caughtUp();
      const transaction = spend([coin()]);
      await chain.broadcast(transaction);
      await arrival(transaction);
      await follower.tells(...(await mine(2)).map(plus));
      const [event] = events;
      if (event?.type !== 'blockConnected') throw new Error('expected a block');
      expect(event.block.previousHash).toBe(tip.hash);
      expect(event.block.transactions[1]!.toHex()).toBe(transaction.toHex());
      await follower.caughtUp();
      await follower.tells();
    });

    it('tells of a reorg from the tip down and then up, also if it was before the follower began', async () => {
      const follower = follow(chain, await chain.tip());
      const old = await mine(3);
      await follower.tells(...old.map(plus));
      await node.call('invalidateblock', [old[1]!.hash]);
      const reorg = [minus(old[2]!), minus(old[1]!), ...(await mine(4)).map(plus)];
      await follower.tells(...reorg);
      await follow(chain, old[2]).tells(...reorg);
    });

    withFullNode('tells of blocks that only went, and of their return', async () => {
      const [tip] = (await mine()) as [BlockRef];
      const follower = follow(chain, tip);
      await node.call('invalidateblock', [tip.hash]);
      await follower.tells(minus(tip));
      await node.call('reconsiderblock', [tip.hash]);
      await follower.tells(plus(tip));
    });

    it('copes with a reorg while a follower catches up', async () => {
      const [from, a, b, c] = (await mine(5)) as [BlockRef, BlockRef, BlockRef, BlockRef];
      let replacing: BlockRef[] = [];
      const follower = follow(chain, from, async ({ type, block }) => {
        if (type !== 'blockConnected' || block.hash !== c.hash) return;
        await node.call('invalidateblock', [b.hash]);
        replacing = await mine(isLight ? 5 : 3);
      });
      await follower.caughtUp();
      await follower.tells(plus(a), plus(b), plus(c), minus(c), minus(b), ...replacing.map(plus));
      expect(replacing).toHaveLength(isLight ? 5 : 3);
    });

    it('ends a follower that comes from another chain', async () => {
      const { told, errors } = follow(chain, { height: 7, hash: 'ab'.repeat(32) });
      await eventually(() => expect(errors).toEqual([expect.any(UnknownBlockError)]));
      expect(told).toEqual([]);
    });
  });
}
