/** Covers what only the embedded chain has. `test/differential/truc.test.ts` compares the rules with bitcoind's. */
import { describe, expect, it } from 'vitest';
import { describeTransaction } from '../../../../src/devnet/regtest/consensus/transaction.ts';
import { MeshChain, START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { anchorChild, feelessParent } from '../../../harness/chain/feeless.ts';
import { Key, output } from '../../../harness/chain/fixtures.ts';

const key = new Key(1);

/** The mempool has a parent without a fee, and a child that pays 2,500 sat per 1,000 weight units for both. */
function waiting() {
  const chain = new MeshChain(new VirtualClock(START_MS));
  chain.fund([{ script: key.script, amountSat: 100_000n }]);
  const parent = feelessParent(output(chain.confirmed.at(-1)!.transaction, 0, key), 0n);
  const vsize = parent.virtualSize() + anchorChild(parent, key, 0n).virtualSize();
  const child = anchorChild(parent, key, 10n * BigInt(vsize));
  chain.embedded.submitPackage(
    [parent, child].map((each) => describeTransaction(each)),
    undefined,
  );
  const { mempool } = chain.embedded;
  expect(mempool.size).toBe(2);
  return { chain, parent, child, dropChild: () => mempool.remove(mempool.get(child.getId())!) };
}

describe('a parent without a fee', () => {
  it('is mined by the feerate that it has together with its child', () => {
    const { chain, parent } = waiting();
    chain.mineAbove(2_550);
    expect(chain.has(parent.getHash())).toBe(false);
    chain.mineAbove(2_450);
    expect([chain.has(parent.getHash()), chain.hasUnconfirmed]).toEqual([true, false]);
  });

  it('is not mined without its child, even by a miner who takes any feerate', () => {
    const { chain, parent, dropChild } = waiting();
    dropChild();
    chain.mineAbove(0);
    expect([chain.has(parent.getHash()), chain.hasUnconfirmed]).toEqual([false, true]);
  });

  it('is evicted with its child when the floor passes the feerate of both', () => {
    const { embedded } = waiting().chain;
    embedded.setFloor(10_000n);
    expect(embedded.mempool.size).toBe(2);
    embedded.setFloor(12_000n);
    expect(embedded.mempool.size).toBe(0);
  });

  it('is evicted without its child by any floor above the relay fee', () => {
    const { chain, dropChild } = waiting();
    dropChild();
    chain.embedded.setFloor(1_001n);
    expect(chain.hasUnconfirmed).toBe(false);
  });

  it('is kept by a snapshot, with or without its child', () => {
    const { chain, dropChild } = waiting();
    const restored = () => new MeshChain(new VirtualClock(START_MS), chain.image()).embedded.dumpMempool();
    expect(restored()).toEqual(chain.embedded.dumpMempool());
    dropChild();
    expect(restored()).toEqual(chain.embedded.dumpMempool());
  });

  it('is lost in a restart, and so is its child', () => {
    const { embedded } = waiting().chain;
    const saved = embedded.dumpMempool();
    embedded.mempool.removeWithDescendants(embedded.mempool.entries());
    expect(embedded.loadMempool(saved)).toBe(0);
  });
});
