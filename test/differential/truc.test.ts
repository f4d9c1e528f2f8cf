/** The embedded chain and bitcoind must say the same of version 3 (BIP 431) and of ephemeral dust, word for word. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { afterAll, afterEach, beforeAll, describe, it } from 'vitest';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { type Coin, coinOf } from './plan.ts';
import { SEED } from './size.ts';
import { ANYBODY, Table, anchor, childOf, tx } from './truc-table.ts';

type Cases = Record<string, (table: Table) => Promise<void>>;

const ANCHOR = 2;
const TOO_MANY_ANCESTORS = /TRUC-violation, tx .* would have too many ancestors/;
const TOO_MANY_DESCENDANTS = /TRUC-violation, tx .* would exceed descendant count limit/;
const MIXED = /TRUC-violation, .* cannot spend from/;
const UNSPENT_DUST = /missing-ephemeral-spends/;
const MIXED_VERSIONS = [
  [2, 3],
  [3, 2],
] as const;

const feeless = (coin: Coin, anchorSat = 0n): Transaction => tx([coin], { feeSat: 0n, outputs: [anchor(anchorSat)] });
const sizeOf = (...all: Transaction[]): bigint => all.reduce((sum, each) => sum + BigInt(each.virtualSize()), 0n);

/** Returns a parent without a fee, and a child that spends its anchor and its first output. */
function family(coin: Coin, feeSat = 1_000n, anchorSat = 0n): [Transaction, Transaction] {
  const parent = feeless(coin, anchorSat);
  return [parent, childOf(parent, [0, ANCHOR], { feeSat })];
}

const TOPOLOGY: Cases = {
  'a transaction has at most 10,000 vbytes': async (t) => {
    await t.refuses(tx([t.coin()], { vsize: 10_001, feeSat: 20_000n }), /TRUC-violation.* 10001 > 10000/);
    await t.takes(tx([t.coin()], { vsize: 10_000, feeSat: 20_000n }));
  },
  'the fee is checked before the size': (t) => t.refuses(tx([t.coin()], { vsize: 10_001 }), /^min relay fee not met/),
  'a child has at most 1,000 vbytes': async (t) => {
    const parent = tx([t.coin()]);
    await t.takes(parent);
    await t.refuses(childOf(parent, [0], { vsize: 1_001, feeSat: 2_000n }), /TRUC-violation.* child .* 1001 > 1000/);
    await t.takes(childOf(parent, [0], { vsize: 1_000 }));
  },
  'a child has neither a second parent nor a child': async (t) => {
    const [parent, other] = [tx([t.coin()]), tx([t.coin()])];
    await t.takes(parent, other);
    await t.refuses(tx([coinOf(parent, 0), coinOf(other, 0)]), TOO_MANY_ANCESTORS);
    const child = childOf(parent, [0, 1]);
    await t.takes(child);
    await t.refuses(childOf(child, [0]), TOO_MANY_ANCESTORS);
  },
  'versions mix only once the parent is confirmed': async (t) => {
    for (const [above, below] of MIXED_VERSIONS) {
      const parent = tx([t.coin()], { version: above });
      const child = childOf(parent, [0], { version: below });
      await t.takes(parent);
      await t.refuses(child, MIXED);
      await t.confirm(parent);
      await t.takes(child);
    }
  },
  'there is no carve-out': async (t) => {
    const outputs = Array.from({ length: 24 }, () => ({ script: ANYBODY, value: 10_000n }));
    const parent = tx([t.coin()], { version: 2, outputs, feeSat: 5_000n });
    await t.takes(parent, ...outputs.map((_, index) => childOf(parent, [2 + index], { version: 2 })));
    await t.refuses(childOf(parent, [0]), /^too-long-mempool-chain/);
    await t.takes(childOf(parent, [0], { version: 2 }));
  },
  'a child replaces the child that spends the same output': async (t) => {
    const parent = tx([t.coin()]);
    await t.takes(parent, childOf(parent, [0]));
    await t.refuses(childOf(parent, [0], { feeSat: 1_001n }), /^insufficient fee, /);
    const better = childOf(parent, [0], { feeSat: 2_000n });
    await t.takes(better);
    await t.holds(parent, better);
  },
  'a child evicts its sibling by the rules of replacement': async (t) => {
    const parent = tx([t.coin()]);
    const first = childOf(parent, [0]);
    await t.takes(parent, first);
    const leastSat = 1_000n + sizeOf(first);
    await t.refuses(childOf(parent, [1]), /sibling eviction.* new feerate/);
    await t.refuses(childOf(parent, [1], { feeSat: leastSat - 1n }), /sibling eviction.* not enough additional fees/);
    const second = childOf(parent, [1], { feeSat: leastSat });
    await t.takes(second);
    await t.holds(parent, second);
  },
  'a child pays for both its sibling and its conflict': async (t) => {
    const [parent, coin] = [tx([t.coin()]), t.coin()];
    await t.takes(parent, childOf(parent, [0]), tx([coin], { version: 2 }));
    await t.refuses(tx([coinOf(parent, 1), coin], { feeSat: 1_900n }), /sibling eviction.* less fees/);
    const child = tx([coinOf(parent, 1), coin], { feeSat: 3_000n });
    await t.takes(child);
    await t.holds(parent, child);
  },
};

const PACKAGES: Cases = {
  'a child pays the relay fee for both': async (t) => {
    const coin = t.coin();
    const leastSat = sizeOf(...family(coin));
    await t.refuses(feeless(coin), /^min relay fee not met/);
    await t.submits(family(coin, leastSat - 1n), /^transaction failed; min relay fee .*; min relay fee/);
    await t.submits(family(coin, leastSat));
    await t.holds(...family(coin, leastSat));
  },
  'a parent of version 2 pays the relay fee itself': async (t) => {
    const parent = tx([t.coin()], { version: 2, feeSat: 0n, outputs: [anchor(0n)] });
    await t.submits([parent, childOf(parent, [0, ANCHOR], { version: 2 })], /^transaction failed; min relay fee/);
  },
  'a parent does not pay for its child': async (t) => {
    const parent = tx([t.coin()], { feeSat: 5_000n });
    await t.submits([parent, childOf(parent, [0], { feeSat: 0n })], /^transaction failed; min relay fee/);
    await t.holds(parent);
  },
  'the sizes are limited': async (t) => {
    const large = tx([t.coin()], { feeSat: 0n, vsize: 10_001 });
    await t.submits([large, childOf(large, [0], { feeSat: 20_000n })], /^transaction failed; TRUC.* 10001 > 10000/);
    const parent = tx([t.coin()], { feeSat: 0n, vsize: 10_000 });
    await t.submits([parent, childOf(parent, [0], { feeSat: 20_000n, vsize: 1_001 })], /^TRUC.* 1001 > 1000/);
    await t.submits([parent, childOf(parent, [0], { feeSat: 20_000n, vsize: 1_000 })]);
  },
  'versions do not mix': async (t) => {
    const parent = feeless(t.coin());
    await t.submits([parent, childOf(parent, [0, ANCHOR], { version: 2 })], MIXED);
    for (const [above, below] of MIXED_VERSIONS) {
      const paying = tx([t.coin()], { version: above });
      await t.tests([paying, childOf(paying, [0], { version: below })], MIXED);
    }
  },
  'a child pays for one parent only': async (t) => {
    const parents = [feeless(t.coin(), 240n), feeless(t.coin(), 240n)];
    const child = tx(parents.map((parent) => coinOf(parent, 0)));
    await t.submits([...parents, child], TOO_MANY_ANCESTORS);
  },
  'a parent has no unconfirmed parent': async (t) => {
    const first = tx([t.coin()]);
    const second = childOf(first, [0]);
    await t.tests([first, second, childOf(second, [0])], TOO_MANY_ANCESTORS);
    await t.takes(first);
    await t.submits(family(coinOf(first, 0)), TOO_MANY_ANCESTORS);
  },
  'a parent has one child': async (t) => {
    const parent = tx([t.coin()]);
    const children = [childOf(parent, [0]), childOf(parent, [1])];
    await t.tests([parent, ...children], TOO_MANY_DESCENDANTS);
    await t.takes(parent);
    await t.tests(children, TOO_MANY_DESCENDANTS);
  },
  'a sibling is evicted only by a child that is judged alone': async (t) => {
    const [parent, first] = family(t.coin(), 1_000n, 240n);
    await t.submits([parent, first]);
    const second = childOf(parent, [1], { feeSat: 2_000n });
    await t.tests([second, tx([t.coin()])], TOO_MANY_DESCENDANTS);
    await t.submits([parent, childOf(parent, [1])], /sibling eviction/);
    await t.submits([parent, second]);
    await t.holds(parent, second);
  },
  'a parent and its child replace another pair': async (t) => {
    const coin = t.coin();
    const old = family(coin, 2_000n, 240n);
    await t.submits(old);
    const leastSat = 2_000n + sizeOf(...old);
    await t.submits(family(coin, leastSat - 1n), /^package RBF failed: insufficient anti-DoS fees/);
    await t.submits(family(coin, leastSat));
    await t.holds(...family(coin, leastSat));
  },
  'a larger pair must also raise the feerate': async (t) => {
    const coin = t.coin();
    await t.submits(family(coin, 10_000n));
    const parent = tx([coin], { feeSat: 0n, vsize: 2_000 });
    await t.submits([parent, childOf(parent, [0], { feeSat: 20_000n })], /does not improve feerate diagram/);
    await t.submits([parent, childOf(parent, [0], { feeSat: 100_000n })]);
  },
  'a pair replaces a transaction of version 2, but not one with two children': async (t) => {
    const [coin, other] = [t.coin(), t.coin()];
    const wide = tx([other], { version: 2 });
    await t.takes(tx([coin], { version: 2 }), wide, ...[0, 1].map((index) => childOf(wide, [index], { version: 2 })));
    await t.submits(family(coin, 50_000n));
    await t.submits(family(other, 50_000n), /^package RBF failed: .* (has 2 descendants|is not the only child)/);
  },
};

const DUST: Cases = {
  'an anchor below 240 sat must be spent by the child': async (t) => {
    for (const anchorSat of [0n, 1n, 239n]) {
      const [parent, child] = family(t.coin(), 1_000n, anchorSat);
      await t.submits([parent, childOf(parent, [0])], /^unspent-dust; min relay fee .*; missing-ephemeral-spends/);
      await t.submits([parent, child]);
    }
  },
  'an anchor of 240 sat need not be spent': async (t) => {
    const parent = feeless(t.coin(), 240n);
    await t.submits([parent, childOf(parent, [0])]);
  },
  'a child may spend only the anchor, and pay with another coin': async (t) => {
    const parent = feeless(t.coin());
    await t.submits([parent, tx([coinOf(parent, ANCHOR), t.coin()])]);
  },
  'an ordinary output may be the dust': async (t) => {
    const parent = tx([t.coin()], { feeSat: 0n, outputs: [{ script: ANYBODY, value: 329n }] });
    await t.submits([parent, childOf(parent, [0])], UNSPENT_DUST);
    await t.submits([parent, childOf(parent, [0, 2])]);
  },
  'a transaction with dust pays no fee, and has no more dust': async (t) => {
    await t.refuses(tx([t.coin()], { feeSat: 1n, outputs: [anchor(239n)] }), /^dust, .* must be 0-fee/);
    await t.refuses(tx([t.coin()], { feeSat: 0n, outputs: [anchor(0n), anchor(0n)] }), /^dust$/);
  },
  'a later child spends the dust too, which is checked before its fee for the replacement': async (t) => {
    const [parent, child] = family(t.coin());
    await t.submits([parent, child]);
    for (const index of [0, 1]) await t.refuses(childOf(parent, [index]), UNSPENT_DUST);
    await t.submits([parent, childOf(parent, [1], { feeSat: 5_000n })], /^transaction failed; missing-ephemeral/);
    await t.takes(childOf(parent, [1, ANCHOR], { feeSat: 5_000n }));
  },
  'confirmed dust need not be spent': async (t) => {
    const parent = feeless(t.coin());
    await t.confirm(parent);
    await t.takes(childOf(parent, [0]));
  },
};

const LATER: Cases = {
  'a parent and its child are mined together': async (t) => {
    await t.submits(family(t.coin()));
    await t.minersLeave();
  },
  'a parent whose child is replaced stays, and is mined only when a child pays for both': async (t) => {
    const [parent, coin] = [feeless(t.coin()), t.coin()];
    await t.submits([parent, tx([coinOf(parent, ANCHOR), coin])]);
    await t.takes(tx([coin], { feeSat: 5_000n }));
    await t.minersLeave(parent);
    await t.tests([childOf(parent, [0]), tx([t.coin()])], UNSPENT_DUST);
    const cheap = childOf(parent, [0, ANCHOR], { feeSat: sizeOf(childOf(parent, [0, ANCHOR])) });
    await t.takes(cheap);
    await t.minersLeave(parent, cheap);
    await t.takes(childOf(parent, [0, ANCHOR]));
    await t.minersLeave();
  },
  'a parent whose child loses an input to a block stays, and another pair replaces it': async (t) => {
    const [funding, coin] = [t.coin(), t.coin()];
    const parent = feeless(funding);
    await t.submits([parent, tx([coinOf(parent, ANCHOR), coin])]);
    await t.confirm(tx([coin]));
    await t.holds(parent);
    await t.submits(family(funding, 1_000n, 240n));
    await t.holds(...family(funding, 1_000n, 240n));
  },
  'a reorg returns a parent without a fee, with or without its child': async (t) => {
    const returning = [feeless(t.coin()), ...family(t.coin())];
    await t.reorgs(...returning);
    await t.holds(...returning);
  },
  'a reorg returns no dust that pays a fee': async (t) => {
    await t.reorgs(tx([t.coin()], { outputs: [anchor(0n)] }));
    await t.holds();
  },
  'a reorg returns no child that leaves the dust': async (t) => {
    const parent = feeless(t.coin());
    await t.reorgs(parent, childOf(parent, [0]));
    await t.holds(parent);
  },
  'a reorg returns any topology, and then no sibling is evicted': async (t) => {
    const parent = tx([t.coin()], { outputs: [anchor(240n)] });
    const children = [childOf(parent, [0], { vsize: 1_001 }), childOf(parent, [1], { version: 2 })];
    await t.reorgs(parent, ...children);
    await t.holds(parent, ...children);
    await t.refuses(tx([coinOf(parent, ANCHOR), t.coin()], { feeSat: 50_000n }), TOO_MANY_DESCENDANTS);
    await t.takes(childOf(parent, [0], { feeSat: 50_000n }));
  },
  'a reorg keeps the children that came while their parent was confirmed': async (t) => {
    const parent = feeless(t.coin());
    const hash = await t.confirm(parent);
    const children = [0, 1].map((index) => childOf(parent, [index], { version: 2 }));
    await t.takes(...children);
    await t.pair.same('reorg', 'invalidateblock', hash);
    await t.holds(parent, ...children);
  },
};

describe.skipIf(bitcoind === undefined)('the embedded chain and bitcoind', () => {
  let table: Table;

  beforeAll(async () => {
    table = await Table.start();
  });
  afterEach(() => table.clear());
  afterAll(() => table.pair.stop());

  describe.each([
    ['the topology of version 3', TOPOLOGY],
    ['packages of version 3', PACKAGES],
    ['ephemeral dust', DUST],
    ['blocks and reorgs', LATER],
  ])('agree on %s', (_, cases) => {
    it.each(Object.entries(cases))('%s', async (_name, run) => {
      await run(table);
      await table.pair.compareState('end');
      table.pair.expectSame(SEED);
    });
  });
});
