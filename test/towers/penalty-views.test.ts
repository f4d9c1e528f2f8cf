/** What a node shows of the towers that watch a channel, and of the penalty that took a cheater's money. */
import { describe, expect, it } from 'vitest';
import { hexOf } from '../../protocols/hex.ts';
import { sumOf } from '../../protocols/units.ts';
import { channelsApi } from '../../src/api/answers/channels/channels-api.ts';
import type { ClosingNode } from '../../src/api/answers/closing/closing-tree.ts';
import { transactionsApi } from '../../src/api/answers/transactions-api.ts';
import { claimSignerOf } from '../../src/bitcoin/sweep/claim-signer.ts';
import { claimJob } from '../../src/bitcoin/sweep/job.ts';
import { SweepBuilder } from '../../src/bitcoin/sweep/sweep-builder.ts';
import { isPenalty } from '../../src/bitcoin/sweep/worth.ts';
import { renderClosingTree } from '../../src/cli/render/closing.ts';
import { renderTransactions } from '../../src/cli/render/wallet.ts';
import { formatSat } from '../../src/common/amounts.ts';
import { walletSat } from '../harness/endings/books.ts';
import { isClosed, mine, mineUntil, quiet } from '../harness/endings/endings.ts';
import { Guarded, stolenSat } from '../harness/towers/guarded.ts';

const flat = (node: ClosingNode): ClosingNode[] => [node, ...node.children.flatMap(flat)];

/** Returns a function that asks bob about the channel, also after its end and after a restart. */
function viewsOf({ mesh, bob, channel: { data } }: Guarded) {
  const channel = hexOf(data.channelId!);
  return async () => {
    const detail = await channelsApi(bob.node).channel({ channel });
    const history = await mesh.outcome(transactionsApi(bob.node).transactions({ channel }));
    const stolen = detail.pending?.outputs.find(({ kind }) => kind === 'revoked_to_local');
    const nodes = detail.closingTree === undefined ? [] : flat(detail.closingTree);
    const penalty = nodes.find(({ kind, txid }) => kind === 'transaction' && txid === stolen?.spendingTxid);
    return { detail, history, stolen, nodes, penalty };
  };
}

describe('the views of a channel', () => {
  it('say which towers cover it', async () => {
    const guarded = await Guarded.open('cover of a channel');
    const { mesh, bob, attic } = guarded;
    const look = viewsOf(guarded);
    await guarded.pay();
    expect((await look()).detail.cover).toEqual({
      covered: false,
      towers: [],
      text: 'No tower watches this channel: keep this node online',
    });
    await attic.watchFor(bob);
    expect((await look()).detail.cover).toEqual({
      covered: true,
      towers: [{ name: 'attic', own: true }],
      text: 'Watched by attic (own)',
    });
    attic.crash();
    await mesh.until('bob misses the tower', () => bob.node.towers.list()[0]?.state === 'away');
    expect((await look()).detail.cover).toMatchObject({ covered: false, towers: [] });
  });

  it("name a tower's penalty with its fee and amount, also after the channel's end and a restart", async () => {
    const guarded = await Guarded.watched('views of a penalty');
    const { mesh, bob, mallory } = guarded;
    const look = viewsOf(guarded);
    const beforeSat = walletSat(bob);
    const kept = await guarded.keepAndPay();
    bob.crash();
    await guarded.cheat(kept);
    await mine(mesh);
    const { transaction } = guarded.penaltyOf(kept)!;
    const [txid, feeSat] = [transaction.getId(), mesh.chain.feeSat(transaction)!];
    bob.start();
    await mesh.everybodySees();
    expect((await look()).stolen).toMatchObject({ takenByTower: true, account: 'recovered', spendingTxid: txid });

    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    bob.crash();
    bob.start();
    await mesh.everybodySees();
    const { detail, history, stolen, nodes, penalty } = await look();
    const amountSat = stolenSat(kept) - feeSat;
    expect(detail.cover).toBeUndefined();
    expect(stolen?.text).toBe("ours: a watchtower's penalty claimed it; final");
    expect(penalty).toMatchObject({ byTower: true, isOurs: false, txid, feeSat, amountSat });
    expect(renderClosingTree(detail.closingTree!)).toContain(
      `a watchtower's penalty transaction, to the wallet: ${txid.slice(0, 16)}, ${formatSat(amountSat)}, fee ${formatSat(feeSat)}`,
    );
    expect(nodes.filter(({ byTower }) => byTower)).toHaveLength(1);
    expect(history.transactions.filter(({ byTower }) => byTower)).toMatchObject([
      { txid, kind: 'sweep', inSat: amountSat, feeSat },
    ]);
    expect(renderTransactions(history)).toMatch(
      new RegExp(`a tower's penalty +${formatSat(amountSat)} +- +${formatSat(feeSat)} `),
    );
    const { recoveredSat, feesSat, lostSat } = detail.pending!.totals;
    const gainedSat = walletSat(bob) - beforeSat;
    expect([recoveredSat - feesSat, lostSat]).toEqual([gainedSat, 0n]);
    expect(sumOf(history.transactions.map(({ inSat }) => inSat))).toBe(gainedSat);
  });

  it("name the node's own penalty as its own, though a tower watches and the sweeper has forgotten it", async () => {
    const guarded = await Guarded.watched('own penalty');
    const { mesh, bob, mallory, attic } = guarded;
    const look = viewsOf(guarded);
    const kept = await guarded.keepAndPay();
    attic.crash();
    await guarded.cheat(kept);
    await mineUntil(mesh, 'the channel is closed', () => isClosed(bob, mallory));
    await mesh.mine(10);
    await quiet(mesh);
    bob.crash();
    bob.start();
    await mesh.everybodySees();
    const { history, stolen, penalty } = await look();
    expect(penalty).toMatchObject({ what: 'our penalty transaction, to the wallet', isOurs: true });
    expect([stolen?.takenByTower, penalty?.byTower]).toEqual([undefined, undefined]);
    expect(history.transactions.filter(({ byTower }) => byTower)).toEqual([]);
  });

  it('count as lost what somebody took with the revocation key for another wallet', async () => {
    const guarded = await Guarded.watched('stolen key');
    const { mesh, bob } = guarded;
    const look = viewsOf(guarded);
    const kept = await guarded.keepAndPay();
    await guarded.cheat(kept);
    const { index: channelIndex, claims } = guarded.channel;
    const payoutScript = Uint8Array.of(0, 20, ...new Uint8Array(20).fill(7));
    const job = claimJob(claims.filter(isPenalty).map((claim) => ({ channelIndex, claim, payoutScript })));
    const thief = new SweepBuilder({ wallet: undefined, sign: claimSignerOf(bob.node.options.signer) });
    mesh.chain.mineOnly([thief.build(job, 1_000, undefined).transaction]);
    await mesh.everybodySees();
    const { detail, stolen, penalty } = await look();
    expect(stolen).toMatchObject({ account: 'lost', text: expect.stringContaining('did not pay this wallet') });
    expect(penalty).toMatchObject({
      what: 'a spend with the revocation key that does not pay this wallet',
      isOurs: false,
    });
    expect(detail.pending?.totals.lostSat).toBe(stolenSat(kept));
  });
});
