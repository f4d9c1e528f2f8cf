import { describe, expect, it } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { ColdAddresses } from '../../../../src/bitcoin/cold/cold-addresses.ts';
import { fake, outpoint, p2wshOf, transactionOf } from '../../../harness/chain/fakes.ts';
import { newWallet } from '../../../harness/wallet/fixtures.ts';

const wallet = { descriptor: { scriptAt: p2wshOf }, gapLimit: 3, firstIndex: 5 };
const indexOf = (script: Uint8Array | undefined) => script?.[2];

function coldAddresses() {
  const database = openDatabase({ path: ':memory:' });
  newWallet(database);
  const cold = new ColdAddresses(database, fake(wallet));
  function pay(height: number, ...indexes: number[]) {
    const transactions = [transactionOf([outpoint(height)], indexes.map(p2wshOf), 1_000n)];
    cold.handle(fake({ type: 'blockConnected', block: { height, transactions } }));
  }
  return {
    cold,
    pay,
    database,
    give: (...purposes: string[]) => purposes.map((each) => indexOf(cold.scriptFor(each))),
  };
}

describe('the addresses of cold storage', () => {
  it('begin at the first index, stay with their purpose, and never pass the gap limit', () => {
    const { cold, give } = coldAddresses();
    expect([cold.isSet, cold.watched().map(indexOf).sort()]).toEqual([true, [5, 6, 7]]);
    expect(give('a', 'b', 'a', 'c', 'd')).toEqual([5, 6, 5, 7, 7]);
  });

  it('move on when a block pays to one, and come back when a reorg removes it', () => {
    const { cold, give, pay } = coldAddresses();
    give('a');
    pay(100, 5, 6, 99);
    expect([cold.receivedSat(), cold.wasGiven(p2wshOf(5)), cold.wasGiven(p2wshOf(6)), cold.next()?.index]).toEqual([
      1_000n,
      true,
      false,
      7,
    ]);
    cold.handle(fake({ type: 'blockDisconnected', block: { height: 100 } }));
    expect([cold.receivedSat(), give('a')]).toEqual([0n, [5]]);
  });

  it('are found beyond the gap if the same block pays to those before', () => {
    const { cold, pay } = coldAddresses();
    pay(100, 10, 7);
    expect(cold.next()?.index).toBe(11);
  });

  it('are still watched, but given out no more, once the owner removes the descriptor', () => {
    const cold = new ColdAddresses(coldAddresses().database, undefined);
    cold.handle(fake({ type: 'blockConnected', block: { height: 100, transactions: [] } }));
    expect([cold.isSet, cold.scriptFor('a'), cold.watched().length]).toEqual([false, undefined, 3]);
  });
});
