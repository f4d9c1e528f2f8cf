// @module-tag long
import { describe, expect, it } from 'vitest';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../../../harness/api/api-of.ts';
import { madeUp, rewrite } from '../../../harness/dishonest/splicing.ts';
import { channelOf, isClosed, loseFrom, mine, mineUntil, quiet, usable } from '../../../harness/endings/endings.ts';
import { lock, splice, SPLICE_IN } from '../../../harness/endings/splices.ts';
import {
  attemptsAt,
  dualPair,
  openDual,
  reservedAt,
  restartWith,
  type DualPair,
} from '../../../harness/opening/dual.ts';
import { pays } from '../../../harness/opening/trio.ts';

const WALLET_SAT = COIN_SAT * BigInt(COINS_PER_NODE);
const confirmedAt = ({ node }: MeshNode): bigint =>
  node.wallet.listUnspent().reduce((sum, coin) => sum + coin.amountSat, 0n);
const addedBy = ({ accepter, opener }: DualPair): bigint[] =>
  accepter.node.channels.ofPeer(opener.nodeId).map(({ data }) => data.dualFunding?.localContributionSat ?? -1n);

async function confirm({ mesh }: DualPair): Promise<void> {
  await mesh.mine(3);
  await usable(mesh);
}

const bump = ({ mesh }: DualPair, { node }: MeshNode, txid: string, feeratePerKw: number) =>
  mesh.outcome(apiOfNode(node).bumpfee({ txid, feeratePerKw })).finally(() => quiet(mesh));

describe('a dual-funded channel', () => {
  it('pays in both directions after one transaction, whose fee each side shares by its part', async () => {
    const pair = await dualPair('both', 400_000n);
    const { mesh, opener, accepter } = pair;
    const { fundingTxid, channelId } = await openDual(pair);
    const [funding] = attemptsAt(opener, accepter);
    expect([funding!.getId(), funding!.ins.length]).toEqual([fundingTxid, 2]);
    expect(Buffer.from(channelOf(accepter, opener).data.channelId!).toString('hex')).toBe(channelId);
    await confirm(pair);
    const [openerFee, accepterFee] = [
      WALLET_SAT - 1_000_000n - confirmedAt(opener),
      WALLET_SAT - 400_000n - confirmedAt(accepter),
    ];
    expect(openerFee + accepterFee).toBe(mesh.chain.feeSat(funding!));
    expect(channelOf(accepter, opener).data.dualFunding).toEqual({
      localContributionSat: 400_000n,
      localFeeSat: accepterFee,
    });
    expect(accepterFee).toBeLessThan(openerFee);
    expect(await pays(mesh, accepter, opener, 300_000_000n)).toBe('succeeded');
    expect(await pays(mesh, opener, accepter, 1_200_000_000n)).toBe('succeeded');
    await splice(mesh, accepter, opener, SPLICE_IN);
    await lock(mesh, accepter, opener);
    await mesh.outcome(mesh.close(opener, channelOf(opener, accepter).index));
    await mineUntil(mesh, 'the channel is closed', () => isClosed(opener, accepter) && isClosed(accepter, opener));
    expect([journalFaults(mesh), mesh.problems, reservedAt(opener), reservedAt(accepter)]).toEqual([[], [], 0, 0]);
  });

  it('gets nothing from a node without a rule', async () => {
    const pair = await dualPair('no rule');
    const { fundingTxid } = await openDual(pair);
    await expect(bump(pair, pair.accepter, fundingTxid, 2_000)).rejects.toThrow('only the peer can raise its fee');
    await bump(pair, pair.opener, fundingTxid, 2_000);
    await confirm(pair);
    expect([addedBy(pair), confirmedAt(pair.accepter), pair.mesh.problems]).toEqual([[0n], WALLET_SAT, []]);
  });

  it.each([0, 1, 2])('opens on attempt %d of three, also after restarts and a reorg', async (winner) => {
    const pair = await dualPair('replaced', 400_000n);
    const { mesh, opener, accepter } = pair;
    const { fundingTxid } = await openDual(pair);
    const { txid } = await bump(pair, opener, fundingTxid, 1_300);
    await bump(pair, accepter, txid, 1_600);
    const attempts = attemptsAt(opener, accepter);
    expect(mesh.chain.rivalsOf(attempts[0]!)).toEqual([attempts[2]!.getId()]);
    for (const node of mesh.nodes) await restartWith(mesh, node, node.options);
    expect([reservedAt(opener), reservedAt(accepter)]).toEqual([1, 1]);
    mesh.chain.mineOnly([attempts[(winner + 1) % 3]!]);
    await mesh.everybodySees();
    await mesh.reorg(1, [attempts[winner]!]);
    await confirm(pair);
    for (const node of mesh.nodes)
      expect([...node.node.channels.all()][0]!.data.funding!.txid).toEqual(attempts[winner]!.getHash());
    expect(await pays(mesh, accepter, opener, 300_000_000n)).toBe('succeeded');
    expect([journalFaults(mesh), reservedAt(opener), reservedAt(accepter)]).toEqual([[], 0, 0]);
  });

  it('opens by the first protocol for a push, and by the second one again afterwards', async () => {
    const pair = await dualPair('push', 400_000n);
    await openDual(pair, 500_000n, { pushMsat: 1_000_000n });
    await openDual(pair);
    await confirm(pair);
    expect([addedBy(pair), pair.mesh.problems]).toEqual([[-1n, 400_000n], []]);
  });

  it('names the cause if the wallet cannot pay, and leaves nothing behind', async () => {
    const pair = await dualPair('too much', 400_000n);
    await expect(openDual(pair, 15_000_000n)).rejects.toThrow('the wallet can spend');
    await quiet(pair.mesh);
    expect([addedBy(pair), reservedAt(pair.opener), reservedAt(pair.accepter)]).toEqual([[], 0, 0]);
  });

  it('gives both their coins back if its opener closes it by force before a block holds it', async () => {
    const pair = await dualPair('cancelled', 400_000n);
    const { mesh, opener, accepter } = pair;
    const { channelId } = await openDual(pair);
    await expect(mesh.outcome(apiOfNode(opener.node).close({ channel: channelId }))).rejects.toThrow(
      'until it is open',
    );
    await mesh.outcome(apiOfNode(opener.node).close({ channel: channelId, force: true }));
    await quiet(mesh);
    await mineUntil(mesh, 'both have forgotten it', () => isClosed(opener, accepter) && isClosed(accepter, opener));
    for (const node of mesh.nodes) expect(WALLET_SAT - confirmedAt(node)).toBeLessThan(2_000n);
    expect([journalFaults(mesh), reservedAt(opener), reservedAt(accepter)]).toEqual([[], 0, 0]);
  });
});

describe("the owner's rule", () => {
  it('gives a stranger at most what it brings, and no more than the amount in all its channels', async () => {
    const pair = await dualPair('stranger', 400_000n, 'any');
    for (const amountSat of [300_000n, 300_000n, 300_000n]) await openDual(pair, amountSat);
    expect(addedBy(pair)).toEqual([300_000n, 100_000n, 0n]);
  });

  it('keeps to the total, and adds nothing at a feerate far above the estimate', async () => {
    const pair = await dualPair('total', 400_000n);
    const { mesh, opener, accepter } = pair;
    const contributions = { ...accepter.options.contributions!, totalSat: 250_000n };
    await restartWith(mesh, accepter, { ...accepter.options, contributions });
    await mesh.outcome(mesh.connect(opener, accepter));
    await openDual(pair, 500_000n, { feeratePerKw: 20_000 });
    const { fundingTxid } = await openDual(pair);
    await expect(bump(pair, opener, fundingTxid, 20_000)).rejects.toThrow(/declined: .*feerate of at most/);
    expect(addedBy(pair)).toEqual([0n, 250_000n]);
  });
});

describe('a dishonest opener', () => {
  it('sees our coins three times a day if it aborts', async () => {
    const pair = await dualPair('probing', 400_000n, 'any');
    const { mesh, opener, accepter } = pair;
    let shown = 0;
    rewrite(accepter, ({ type }) => void (shown += Number(type === 'tx_add_input')));
    rewrite(opener, (message) =>
      message.type === 'tx_complete' ? { ...message, type: 'tx_abort', data: new Uint8Array() } : undefined,
    );
    const probe = () => expect(openDual(pair)).rejects.toThrow('declined');
    for (let tries = 0; tries < 5; tries++) await probe();
    expect([shown, reservedAt(accepter), accepter.node.channels.known().length]).toEqual([3, 0, 0]);
    for (let hours = 0; hours < 24; hours++) await mesh.runFor(3_600_000);
    await probe();
    expect(shown).toBe(4);
  });

  it('is refused for a coin that does not exist, before it sees one of ours', async () => {
    const pair = await dualPair('made up', 400_000n);
    const prevtx = madeUp(Uint8Array.of(0, 20, ...new Uint8Array(20)), COIN_SAT).toBuffer();
    const said: string[] = [];
    rewrite(pair.accepter, ({ type }) => void said.push(type));
    rewrite(pair.opener, (message) =>
      message.type === 'tx_add_input' ? { ...message, prevtx, prevtxVout: 0 } : undefined,
    );
    await expect(openDual(pair)).rejects.toThrow('unknown or spent');
    expect([said, reservedAt(pair.accepter)]).toEqual([['accept_channel2', 'tx_abort'], 0]);
  });

  it('cannot make us pay for its part', async () => {
    const pair = await dualPair('stingy', 400_000n);
    rewrite(pair.opener, (message) =>
      message.type === 'tx_add_output' && message.script.length === 22
        ? { ...message, sats: message.sats + 100n }
        : undefined,
    );
    await expect(openDual(pair)).rejects.toThrow(/fee of at least \d+ sat for your part/);
  });

  it('locks our coins for half an hour if it does not sign our commitment', async () => {
    const pair = await dualPair('silent', 400_000n);
    const { mesh, opener, accepter } = pair;
    loseFrom(opener, accepter.nodeId, 'commitment_signed');
    await openDual(pair).catch(() => {});
    expect(reservedAt(accepter)).toBe(1);
    const api = apiOfNode(accepter.node);
    const { channelId: channel } = (await api.channels({})).channels[0]!;
    await expect(mesh.outcome(api.close({ channel, force: true }))).rejects.toThrow('the peer has not signed yet');
    await mesh.runFor(31 * 60_000);
    expect([reservedAt(accepter), addedBy(pair), confirmedAt(accepter)]).toEqual([0, [], WALLET_SAT]);
  });

  it('locks them for six blocks if it keeps its signatures, and the channel is remembered until no reorg can help it', async () => {
    const pair = await dualPair('withheld', 400_000n);
    const { mesh, opener, accepter } = pair;
    // The side that brings less signs first, so the opener takes two coins.
    loseFrom(opener, accepter.nodeId, 'tx_signatures');
    opener.node.funding.broadcastDualFunding = () => {};
    await openDual(pair, 4_000_000n);
    for (let blocks = 0; blocks < 5; blocks++) await mine(mesh);
    expect([reservedAt(accepter), mesh.chain.hasUnconfirmed]).toEqual([1, false]);
    opener.crash();
    for (let blocks = 0; blocks < 4; blocks++) await mine(mesh);
    expect([reservedAt(accepter), channelOf(accepter, opener).lifecycle]).toEqual([0, 'failed']);
    expect(WALLET_SAT - confirmedAt(accepter)).toBeLessThan(1_000n);
    await mesh.mine(97);
    await quiet(mesh);
    expect(addedBy(pair)).toEqual([]);
  });

  it('locks them for 144 blocks if no block takes the funding', async () => {
    const pair = await dualPair('slow', 400_000n);
    const { mesh, accepter } = pair;
    await openDual(pair);
    for (let blocks = 0; blocks < 143; blocks++) mesh.chain.mineOnly([]);
    await mesh.everybodySees();
    await quiet(mesh);
    expect(reservedAt(accepter)).toBe(1);
    mesh.chain.mineOnly([]);
    await mesh.everybodySees();
    await quiet(mesh);
    await mine(mesh);
    expect([reservedAt(accepter), channelOf(accepter, pair.opener).isConfirmed]).toEqual([0, false]);
    expect(WALLET_SAT - confirmedAt(accepter)).toBeLessThan(4_000n);
  });
});
