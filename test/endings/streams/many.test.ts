/** One transaction closes 50 stream channels, but no block takes it until the payer has the refund of one of them. */
// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { refundClaim } from '../../../machines/stream/claims.ts';
import type { PurseContent } from '../../../protocols/stream/purse.ts';
import { sumOf, toMsat } from '../../../protocols/units.ts';
import { complaintsOf } from '../../harness/streams/complaints.ts';
import { FEERATE_PER_KW, FEES_SAT } from '../../harness/streams/endings/transactions.ts';
import { payersSpend } from '../../harness/streams/payers-spend.ts';
import { BLOCKS, CAPACITY_SAT, signatureOf, StreamPair, walletSat } from '../../harness/streams/stream-pair.ts';

const CHANNELS = 50;
const PAID_SAT = 20_000n;

async function mempoolOf({ mesh: { chain } }: StreamPair): Promise<Transaction[]> {
  const txids = (await chain.rpc.call('getrawmempool', [])) as string[];
  const raws = await Promise.all(txids.map((txid) => chain.rpc.call('getrawtransaction', [txid])));
  return raws.map((raw) => Transaction.fromHex(String(raw)));
}

/** Opens the channels, of which the last expires long before the others, and has the payee close all at once. */
async function closeAll(pair: StreamPair): Promise<PurseContent[]> {
  const totalMsat = toMsat(PAID_SAT);
  const purses: PurseContent[] = [];
  for (let left = CHANNELS; left > 0; left--)
    purses.push(await pair.open(totalMsat, CAPACITY_SAT, left > 1 ? 1_000 : BLOCKS));
  const streams = purses.map((purse) => ({
    channel: purse.channel,
    totalMsat,
    signature: signatureOf(purse, totalMsat),
    close: true,
  }));
  await pair.ask(pair.payee, 'reportstreams', { streams });
  await pair.mesh.runFor(1_000);
  return purses;
}

it.each(['is away', 'runs'])(
  'a payee that %s meanwhile takes the other 49, and pays for no haste of theirs',
  async (meanwhile) => {
    const pair = await StreamPair.create('many');
    const { mesh, payer, payee } = pair;
    const { chain } = mesh;
    const beforeSat = walletSat(payee);
    await chain.setFees({ estimate: FEERATE_PER_KW });
    const purses = await closeAll(pair);
    expect((await mempoolOf(pair)).map(({ ins }) => ins.length)).toEqual([CHANNELS]);

    if (meanwhile === 'is away') payee.crash();
    const early = payer.node.streams.all().at(-1)!;
    while (chain.height < early.terms.expiryHeight) {
      chain.mineOnly([]);
      await mesh.everybodySees();
      await mesh.runFor(1_000);
    }
    chain.mineOnly([payersSpend(payer, early, refundClaim(early.terms))]);
    payee.start();
    for (let blocks = 0; blocks < 6; blocks++) {
      await mesh.runFor(3_000);
      await mesh.mine(1);
    }

    for (const purse of purses) {
      const [ofPayer, ofPayee] = [await pair.shown(payer, purse), await pair.shown(payee, purse)];
      expect([ofPayer.state, ofPayee.state, ofPayer.returnedSat]).toEqual(
        purse === purses.at(-1)
          ? ['refunded', 'refunded', CAPACITY_SAT]
          : ['returned', 'settled', CAPACITY_SAT - PAID_SAT],
      );
    }
    const closings = chain.transactions.filter(({ transaction }) => payee.broadcasts.has(transaction.getId()));
    const feesSat = sumOf(closings.map(({ transaction }) => chain.feeSat(transaction)));
    expect(walletSat(payee) - beforeSat).toBe(49n * PAID_SAT - feesSat);
    expect(feesSat).toBeLessThan(49n * FEES_SAT.closing);
    expect(pair.missingSat).toBe(0n);
    expect(complaintsOf(mesh)).toEqual([
      ...(meanwhile === 'runs' ? ['deadline_missed', 'stream_late'] : []),
      'stream_lost',
    ]);
  },
);
