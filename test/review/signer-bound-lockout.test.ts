// @module-tag long
/** After a lockout everything reaches the owner's descriptor, whatever the thief has prepared. */
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { sumOf } from '../../protocols/units.ts';
import { REPLACEABLE, unsignedTransaction } from '../../src/bitcoin/wallet/transaction-builder.ts';
import { Bench, WALLET_SAT, type Payment } from '../harness/signer/bench.ts';

const TEN_SAT_PER_VB = 2_500;

async function start(...policy: Parameters<typeof Bench.start>): Promise<Bench> {
  const bench = await Bench.start(...policy);
  bench.mesh.chain.estimator = () => TEN_SAT_PER_VB;
  bench.thief.marketPerKw = TEN_SAT_PER_VB;
  await bench.mine(1);
  return bench;
}

/** Locks the node out, and returns what the descriptor has some blocks later. */
async function lockOut(bench: Bench, blocks = 30): Promise<bigint> {
  await bench.mesh.outcome(bench.signer.signer.answer([{ type: 'lockOut' }], true));
  await bench.mine(blocks);
  const cold = new Set(bench.signer.ownerScripts().map(hexOf));
  const outputs = bench.mesh.chain.confirmed.flatMap(({ transaction }) => transaction.outs);
  return sumOf(outputs.filter(({ script }) => cold.has(hexOf(script))).map(({ value }) => value));
}

async function deposit(bench: Bench, count: number, amountSat: bigint) {
  const script = bench.context.wallet.payoutScript();
  bench.mesh.chain.fund(Array.from({ length: count }, () => ({ script, amountSat })));
  await bench.mine(1);
  return bench.context.wallet.listUnspent('available').filter((utxo) => utxo.amountSat === amountSat);
}

const paying = (utxos: Awaited<ReturnType<typeof deposit>>, output: Payment) =>
  unsignedTransaction(
    utxos.map((utxo) => ({ ...utxo, sequence: REPLACEABLE })),
    [output],
    0,
  );

describe('a lockout moves the wallet to the descriptor', () => {
  it('beside an incoming HTLC that expires in ten years', async () => {
    const bench = await start();
    const theirs = await bench.open({ by: 'peer', feeratePerKw: 2 * TEN_SAT_PER_VB });
    expect(await bench.offer(theirs, 'peer', [bench.htlc(1_000n, 500_000)])).toBe('done');
    expect(await lockOut(bench)).toBeGreaterThan(WALLET_SAT - 100_000n);
  });

  it("beside a peer's channel in which the owner has nothing, at a low feerate", async () => {
    const bench = await start();
    await bench.open({ by: 'peer' });
    expect(await lockOut(bench)).toBeGreaterThan(WALLET_SAT - 100_000n);
  });

  it('if a slow transaction has a descendant that is not in the wallet', async () => {
    const bench = await start();
    const utxos = await deposit(bench, 1, 100_200n);
    const fundedBy = (output: Payment) => paying(utxos, output);
    // The descendant is the signer's own commitment.
    await bench.open({ by: 'node', fundingSatoshis: 100_000n, feeratePerKw: 2_000, fundedBy }, 0);
    expect(await lockOut(bench)).toBeGreaterThan(WALLET_SAT - 100_000n);
  });

  it('if there are more than 100 slow transactions', async () => {
    const bench = await start();
    for (const utxo of await deposit(bench, 101, 10_000n))
      expect(await bench.spend(paying([utxo], { script: bench.ownerScript, amountSat: 9_880n }))).toBe('done');
    expect(await lockOut(bench, 10)).toBeGreaterThan(WALLET_SAT - 100_000n);
  });

  it('if two slow transactions have 1,500 inputs together', async () => {
    const bench = await start({ dailyFeeLimitSat: 110_000n });
    const utxos = await deposit(bench, 1_500, 10_000n);
    for (const half of [utxos.slice(0, 750), utxos.slice(750)])
      expect(await bench.spend(paying(half, { script: bench.ownerScript, amountSat: 7_448_000n }))).toBe('done');
    // Each input costs 680 sat.
    expect(await lockOut(bench, 5)).toBeGreaterThan(WALLET_SAT + 13_900_000n);
  });
});

describe('a lockout brings the balance of a channel to the descriptor', () => {
  it('whose funding transaction has no change, and confirms a block later', async () => {
    const bench = await start();
    const utxos = await deposit(bench, 1, 5_002_000n);
    await bench.open({ by: 'node', fundingSatoshis: 5_000_000n, fundedBy: (output) => paying(utxos, output) }, 0);
    expect(await lockOut(bench)).toBeGreaterThan(WALLET_SAT + 4_900_000n);
  });
});

describe('a lockout ends with no channel', () => {
  it('if it has replaced a slow funding transaction', async () => {
    const bench = await start();
    await bench.open({ by: 'node', fundedBy: (output) => bench.walletPayment([output], 200n) }, 0);
    expect(await lockOut(bench)).toBeGreaterThan(WALLET_SAT - 100_000n);
    expect(bench.report.channels).toEqual([]);
  });

  it('if the thief has opened a false one', async () => {
    const bench = await start();
    expect(await bench.begin(bench.draft({ by: 'peer', pushMsat: 1_000_000n }))).toBe('done');
    expect(await lockOut(bench)).toBeGreaterThan(WALLET_SAT - 100_000n);
    expect(bench.report.channels).toEqual([]);
  });
});
