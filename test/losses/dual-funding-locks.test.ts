/** An unknown peer tries to keep the accepter's UTXOs locked in a dual funding, or to make their return expensive. */
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import type { Contribution } from '../../machines/channel/splice/splice-data.ts';
import type { Sat } from '../../protocols/units.ts';
import { REPLACEABLE, unsignedTransaction } from '../../src/bitcoin/wallet/transaction-builder.ts';
import { outbiddingBudgetSat } from '../../src/lightning/chain/reclaiming.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { makeLight } from '../harness/chain/as-light.ts';
import { rewrite, say } from '../harness/dishonest/splicing.ts';
import { channelOf, isClosed, quiet, tell } from '../harness/endings/endings.ts';
import { confirmedSat, ELSEWHERE, restart } from '../harness/losses/attacks.ts';
import { contributingPair, mineEmpty, WALLET_SAT } from '../harness/losses/dual-funding.ts';
import { mineAbove, mineUntil } from '../harness/mesh/adversity.ts';
import { attemptsAt, openDual, type DualPair } from '../harness/opening/dual.ts';

const LONG = { tags: 'long' };
/** Blocks take what pays more than this feerate, and the estimate is a little higher. */
const BLOCK_FEERATE_PER_KW = 900;

/** Gives the opener's change a descendant that pays this fee at about 1 sat/vB. */
async function pin({ mesh, opener }: DualPair, funding: Transaction, feeSat: Sat): Promise<void> {
  const { wallet } = opener.node;
  wallet.recordTransaction(funding);
  const outputIndex = funding.outs.findIndex(({ script }) => wallet.owns(script));
  const count = (feeSat * 28n) / 1_000n;
  const amountSat = (funding.outs[outputIndex]!.value - feeSat) / count;
  const outputs = Array.from({ length: Number(count) }, () => ({ script: ELSEWHERE, amountSat }));
  const child = unsignedTransaction([{ txid: funding.getId(), outputIndex, sequence: REPLACEABLE }], outputs, 0);
  wallet.signInputs(child);
  await mesh.chain.rpc.call('sendrawtransaction', [child.toHex()]);
}

/** The opener brings 20,000 sat at 1 sat/vB, and goes offline. The accepter adds as much, from a UTXO of 3,000,000 sat. */
async function stalled(pinFeeSat: Sat, { isLight = false, sendsError = false } = {}): Promise<DualPair> {
  const pair = await contributingPair('pinned', 100_000n, { isUnknownPeer: true });
  const { mesh, opener, accepter } = pair;
  await mesh.chain.setFees({ estimate: 1_000 });
  await openDual(pair, 20_000n, { feeratePerKw: 253 });
  if (pinFeeSat > 0n) await pin(pair, attemptsAt(opener, accepter)[0]!, pinFeeSat);
  if (sendsError) say(opener, accepter, { type: 'error', data: new Uint8Array() });
  await quiet(mesh);
  opener.crash();
  if (isLight) await makeLight(mesh, accepter);
  return pair;
}

/** Mines these blocks, and returns what the accepter has paid in fees or still has locked. */
async function missingAfter({ mesh, accepter }: DualPair, blocks: number): Promise<Sat> {
  for (let block = 0; block < blocks; block++) await mineAbove(mesh, BLOCK_FEERATE_PER_KW);
  return WALLET_SAT - confirmedSat(accepter);
}

describe('our UTXO in a stalled dual funding', () => {
  it.each([
    { pinFeeSat: 0n, maxSat: 500n },
    { pinFeeSat: 1_000n, maxSat: 2_200n },
  ])(
    'is free after 144 blocks behind a pin of $pinFeeSat sat, for at most $maxSat sat',
    async ({ pinFeeSat, maxSat }) => {
      const pair = await stalled(pinFeeSat);
      await mineEmpty(pair, 144);
      expect(await missingAfter(pair, 1)).toBeLessThanOrEqual(maxSat);
    },
  );

  it('costs at most 0.1% for each day behind a larger pin, also across a restart', LONG, async () => {
    const pair = await stalled(8_000n);
    const { mesh, accepter } = pair;
    for (let days = 0; days < 2; days++) {
      await mineEmpty(pair, 144);
      expect(await missingAfter(pair, 1)).toBe(3_000_000n);
      await restart(mesh, accepter, true);
    }
    await mineEmpty(pair, 144);
    expect(await missingAfter(pair, 1)).toBeLessThanOrEqual(9_000n);
  });

  it('keeps the fee of the estimate while a pin is above the budget, in case the pin is evicted', LONG, async () => {
    const pair = await stalled(8_000n);
    await mineEmpty(pair, 144);
    await mineEmpty(pair, 10);
    const waiting = pair.accepter.node.wallet.unconfirmedTransactions();
    expect(waiting.map((each) => pair.mesh.chain.feeSat(each) < 500n)).toEqual([true]);
  });

  it('outbids no pin beyond 1% of our contribution on the first day, if the peer fails the channel', LONG, async () => {
    const pair = await stalled(1_000n, { sendsError: true });
    await mineEmpty(pair, 140);
    expect(await missingAfter(pair, 1)).toBe(3_000_000n);
    await mineEmpty(pair, 3);
    expect(await missingAfter(pair, 1)).toBeLessThanOrEqual(3_000n);
  });

  it('is freed by a higher fee if the estimate rises after the first try', LONG, async () => {
    const pair = await stalled(0n);
    const { mesh, accepter } = pair;
    await mineEmpty(pair, 144);
    await mesh.chain.setFees({ estimate: 5_000 });
    for (let block = 0; block < 20; block++) await mineAbove(mesh, 4_500);
    expect(WALLET_SAT - confirmedSat(accepter)).toBeLessThanOrEqual(2_500n);
  });

  it('is freed behind a pin by a light node, which hears no refusal', LONG, async () => {
    const pair = await stalled(1_000n, { isLight: true });
    await mineEmpty(pair, 144);
    expect(await missingAfter(pair, 20)).toBeLessThanOrEqual(3_000n);
  });

  it('pays for no withdrawal or channel until its return has confirmed', LONG, async () => {
    const pair = await stalled(8_000n);
    const { mesh, accepter } = pair;
    await mineEmpty(pair, 144);
    const third = mesh.add('third');
    third.start();
    await mesh.until('it is up', () => third.isReady);
    await mesh.outcome(mesh.connect(accepter, third));
    const api = apiOfNode(accepter.node);
    const terms = { amountSat: 10_000_000n, feeratePerKw: 1_000 };
    const { address } = third.node.wallet.newAddress();
    await expect(mesh.outcome(api.withdraw({ address, ...terms }))).rejects.toThrow(/sat/);
    await expect(mesh.outcome(api.open({ nodeId: third.nodeId, ...terms }))).rejects.toThrow(/sat/);
  });
});

describe('unknown peers', () => {
  /** Lets the opener abort each opening once it has seen the accepter's inputs. */
  const abortAll = ({ opener }: DualPair): void =>
    rewrite(opener, (message) =>
      message.type === 'tx_complete' ? { ...message, type: 'tx_abort', data: new Uint8Array() } : undefined,
    );

  it('get three unconfirmed contributions a day, also across a restart', async () => {
    const pair = await contributingPair('three', 400_000n, { isUnknownPeer: true });
    const { mesh, opener, accepter } = pair;
    async function inputsShownAfter(hours: number): Promise<number> {
      for (const node of mesh.nodes) node.crash();
      await mesh.runFor(hours * 60 * 60_000);
      for (const node of mesh.nodes) node.start();
      await mesh.until('both are up', () => opener.isReady && accepter.isReady);
      await mesh.outcome(mesh.connect(opener, accepter));
      let shown = 0;
      abortAll(pair);
      rewrite(accepter, ({ type }) => void (shown += Number(type === 'tx_add_input')));
      for (let tries = 0; tries < 4; tries++) await expect(openDual(pair)).rejects.toThrow();
      return shown;
    }
    expect([await inputsShownAfter(0), await inputsShownAfter(23), await inputsShownAfter(1)]).toEqual([3, 0, 3]);
  });

  it('get a fourth contribution after three channels have confirmed and closed', LONG, async () => {
    const pair = await contributingPair('closed', 400_000n, { isUnknownPeer: true });
    const { mesh, opener, accepter } = pair;
    for (let count = 0; count < 4; count++) {
      await openDual(pair);
      await mesh.mine(3);
      await quiet(mesh);
      expect(channelOf(accepter, opener).data.dualFunding!.localContributionSat).toBe(400_000n);
      await tell(mesh, opener, accepter, { type: 'close', scriptpubkey: undefined, feeratePerKw: 1_000 });
      await quiet(mesh);
      await mineUntil(mesh, 'it is closed', () => isClosed(accepter, opener) && isClosed(opener, accepter));
    }
  });

  it('get only one more for one that confirms under the channel index of two aborted ones', LONG, async () => {
    const pair = await contributingPair('same index', 4_000_000n, { isUnknownPeer: true });
    const { mesh, opener, accepter } = pair;
    const indexes: number[] = [];
    rewrite(accepter, ({ type }) => {
      if (type === 'tx_add_input') indexes.push(accepter.node.channels.ofPeer(opener.nodeId).at(-1)!.index);
      return undefined;
    });
    abortAll(pair);
    for (let tries = 0; tries < 2; tries++) await expect(openDual(pair)).rejects.toThrow();
    await restart(mesh, opener, true);
    await mesh.outcome(mesh.connect(opener, accepter));
    await openDual(pair);
    await mesh.mine(3);
    await quiet(mesh);
    expect(indexes).toEqual(Array(3).fill(channelOf(accepter, opener).index));
    abortAll(pair);
    for (let tries = 0; tries < 3; tries++) await expect(openDual(pair)).rejects.toThrow();
    expect(indexes).toHaveLength(4);
  });
});

it('the budget against a pin grows by at least 2,000 sat a day, and ends at a tenth of the locked UTXOs', () => {
  const contribution = { amountSat: 20_000n, inputs: [{ amountSat: 100_000n }] } as unknown as Contribution;
  const budgets = [143, 144, 288, 1_000_000].map((blocks) => outbiddingBudgetSat(contribution, blocks));
  expect(budgets).toEqual([200n, 2_000n, 4_000n, 10_000n]);
});
