/** The books, the wallet's history and the feed follow a dual funding through each of its fates. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { toMsat } from '../../../../protocols/units.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../../../harness/api/api-of.ts';
import { walletSat } from '../../../harness/backup/lossy-mesh.ts';
import { bookFaults, netsOf, summaryOf } from '../../../harness/books/books.ts';
import { channelOf, isClosed, mine, quiet, usable } from '../../../harness/endings/endings.ts';
import { lock, splice, SPLICE_IN } from '../../../harness/endings/splices.ts';
import { attemptsAt, type DualPair } from '../../../harness/opening/dual.ts';
import { ADDED_SAT, openOn, pendingPair, replace, WHOLE_COIN_SAT } from '../../../harness/opening/replaced.ts';
import { pays } from '../../../harness/opening/trio.ts';

const WALLET_SAT = COIN_SAT * BigInt(COINS_PER_NODE);

/** Returns what has come into the node or left it, beside its first coins. */
async function gainsOf({ mesh }: DualPair, node: MeshNode): Promise<Record<string, bigint>> {
  const { deposit = 0n, ...nets } = netsOf(await summaryOf(mesh, node));
  const all = { ...nets, deposit: deposit - toMsat(WALLET_SAT) };
  return Object.fromEntries(Object.entries(all).filter(([, amountMsat]) => amountMsat !== 0n));
}

/** Each side has booked its own part of the funding in the block, and nothing else. */
async function expectOpened(pair: DualPair, txid: string): Promise<void> {
  const { mesh, opener, accepter } = pair;
  let paidSat = 0n;
  for (const [node, peer] of [
    [opener, accepter],
    [accepter, opener],
  ] as const) {
    const feeSat = WALLET_SAT - walletSat(node) - channelOf(node, peer).data.toLocalMsat / 1_000n;
    paidSat += feeSat;
    expect(await gainsOf(pair, node)).toEqual(feeSat === 0n ? {} : { openFee: -toMsat(feeSat) });
    if (feeSat === 0n) continue;
    const api = apiOfNode(node.node);
    const shown = { txid, kind: 'channelOpen', feeSat, outSat: WALLET_SAT - walletSat(node) };
    expect((await mesh.outcome(api.transactions({}))).transactions[0]).toMatchObject(shown);
    const { events } = await mesh.outcome(api.feed({ after: 0, types: ['onchain.sent'] }));
    expect(events.at(-1)!.data).toMatchObject(shown);
  }
  expect(paidSat).toBe(mesh.chain.feeSat(mesh.chain.confirmed.find((each) => each.txid === txid)!.transaction));
  expect(await bookFaults(mesh, 1)).toEqual([]);
}

describe('the books of a dual-funded channel', () => {
  it('follow a replacement that lowers a contribution, a reorg, a payment, a splice and the close', async () => {
    const pair = await pendingPair('books', WHOLE_COIN_SAT);
    const { mesh, opener, accepter } = pair;
    await mesh.runFor(5_000);
    const betweenMs = mesh.clock.now();
    await mesh.runFor(5_000);
    const [first, second] = await replace(pair);
    expect(channelOf(opener, accepter).data.dualFunding!.localContributionSat).toBeLessThan(WHOLE_COIN_SAT);
    expect([await gainsOf(pair, opener), await gainsOf(pair, accepter)]).toEqual([{}, {}]);
    mesh.chain.mineOnly([first!]);
    await mesh.everybodySees();
    await expectOpened(pair, first!.getId());
    await mesh.reorg(1, [second!]);
    await mesh.mine(2);
    await usable(mesh);
    await expectOpened(pair, second!.getId());
    const { accounts } = await summaryOf(mesh, opener, { since: betweenMs });
    expect(accounts[1]).toMatchObject({ openingMsat: 0n, remainderMsat: 0n });

    expect(await pays(mesh, accepter, opener, 300_000_000n)).toBe('succeeded');
    await splice(mesh, accepter, opener, SPLICE_IN);
    await lock(mesh, accepter, opener);
    await mesh.outcome(mesh.close(opener, channelOf(opener, accepter).index));
    await quiet(mesh);
    await mine(mesh);
    expect(Object.keys(await gainsOf(pair, opener))).toEqual(['receipt', 'openFee', 'closeFee']);
    expect(Object.keys(await gainsOf(pair, accepter))).toEqual(['payment', 'openFee', 'spliceFee']);
    expect((await summaryOf(mesh, accepter)).closingMsat).toBe(toMsat(walletSat(accepter)));
    expect(await bookFaults(mesh, 2)).toEqual([]);
  });

  it('have nothing for an accepter that adds nothing', async () => {
    const pair = await pendingPair('nothing', 1_000_000n, 0n);
    const [funding] = attemptsAt(pair.opener, pair.accepter);
    await openOn(pair, funding!);
    await expectOpened(pair, funding!.getId());
  });

  it('have only the fee of the double spend that takes our coins back, also once the channel is abandoned', async () => {
    const pair = await pendingPair('taken back', 1_000_000n, ADDED_SAT);
    const { mesh, opener, accepter } = pair;
    const channel = Buffer.from(channelOf(opener, accepter).data.channelId!).toString('hex');
    await mesh.outcome(apiOfNode(opener.node).close({ channel, force: true }));
    for (const blocks of [3, 100]) {
      await quiet(mesh);
      await mesh.mine(blocks);
      await quiet(mesh);
      for (const node of mesh.nodes) {
        const lostMsat = toMsat(walletSat(node) - WALLET_SAT);
        expect(await gainsOf(pair, node)).toEqual(lostMsat === 0n ? {} : { walletFee: lostMsat });
      }
      expect(await bookFaults(mesh, 1)).toEqual([]);
    }
    expect([isClosed(opener, accepter), isClosed(accepter, opener)]).toEqual([true, true]);
  });
});
