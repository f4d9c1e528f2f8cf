import { expect } from 'vitest';
import { toMsat } from '../../../../protocols/units.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../../../src/devnet/testing/simulated/mesh.ts';
import { MESH_POLICY } from '../../../../src/devnet/testing/simulated/node.ts';
import { complaintsOf } from '../complaints.ts';
import { walletSat } from '../stream-pair.ts';
import { changesOf, type Ending } from './ending.ts';
import { Play, type PlayOptions } from './play.ts';
import { FEES_SAT, kindOf } from './transactions.ts';

const START_SAT = BigInt(COINS_PER_NODE) * COIN_SAT;

/** Plays an ending to its last confirmation, and holds chain, wallets and what the nodes show against its row. */
export async function expectEnding(ending: Ending, options: PlayOptions): Promise<Play> {
  const play = await Play.begin(options, ending.margins);
  await ending.play(play);
  await play.miner.mine(1 + MESH_POLICY.irrevocableDepth);
  const what = JSON.stringify(options);
  expectMoney(ending, play, what);
  await expectViews(ending, play, what);
  expect(complaintsOf(play.stage.pair.mesh), what).toEqual(ending.alarms ?? []);
  return play;
}

function expectMoney(ending: Ending, { stage: { pair }, miner, purse }: Play, what: string): void {
  const { chain } = pair.mesh;
  const mined = chain.transactions.map(({ transaction }) => ({
    kind: kindOf(transaction, purse.channel),
    feeSat: chain.feeSat(transaction),
  }));
  const isRaised = ending.isHurried === true && miner.reorgs > 0;
  const feesSat = { ...FEES_SAT, ...(isRaised && { closing: mined[1]!.feeSat }) };
  if (isRaised) expect(feesSat.closing, what).toBeLessThanOrEqual(ending.takenSat / 2n);
  expect(mined, what).toEqual(ending.transactions.map((kind) => ({ kind, feeSat: feesSat[kind] })));
  expect(chain.hasUnconfirmed, what).toBe(false);
  const changes = { payerSat: walletSat(pair.payer) - START_SAT, payeeSat: walletSat(pair.payee) - START_SAT };
  expect(changes, what).toEqual(changesOf(ending, feesSat.closing));
  expect(pair.missingSat, what).toBe(ending.waitingSat ?? 0n);
}

async function expectViews(ending: Ending, { stage }: Play, what: string): Promise<void> {
  const [payer] = (await stage.ask('payer', 'streams', { all: true })).streams;
  const [payee] = (await stage.ask('payee', 'streams', { all: true })).streams;
  expect([payer?.state, payee?.state ?? 'forgotten'], what).toEqual(ending.states);
  expect(payer, what).toMatchObject({ paidMsat: toMsat(ending.takenSat), leftMsat: 0n });
  if (ending.reason !== undefined) expect(payee?.reason, what).toBe(ending.reason);
  const { reservedSat, unconfirmedSat } = stage.pair.payer.node.wallet.balance();
  expect([reservedSat, unconfirmedSat], what).toEqual([0n, 0n]);
}
