// @module-tag long
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { RETURN_MS } from '../../../machines/backup/peer-storage.machine.ts';
import { negotiated } from '../../../machines/channel/context.ts';
import { fundingScriptOf } from '../../../machines/channel/dual-funding/funding-views.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { journalFaults } from '../../../src/devnet/testing/simulated/invariants.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { decodeBackup } from '../../../src/lightning/backup/backup-codec.ts';
import { apiOfNode } from '../../harness/api/api-of.ts';
import { channelsOf, paidTo, toRemoteOf } from '../../harness/backup/lossy-mesh.ts';
import { makeLight } from '../../harness/chain/as-light.ts';
import { channelOf, loseFrom, mineUntil, quiet } from '../../harness/endings/endings.ts';
import { lock, splice, SPLICE_IN } from '../../harness/endings/splices.ts';
import { attemptsAt, dualPair, openDual, type DualPair } from '../../harness/opening/dual.ts';
import { ADDED_SAT, openOn, pendingPair, replace, WHOLE_COIN_SAT } from '../../harness/opening/replaced.ts';
import { pays } from '../../harness/opening/trio.ts';

const listedBy = ({ backup, node }: MeshNode) => decodeBackup(backup!, node.backups.owner).channels;

/** The node starts with this backup, or with its seed alone. */
async function restore({ mesh }: DualPair, node: MeshNode, backup?: string): Promise<void> {
  node.crash();
  node.loseData();
  node.recovery = backup === undefined ? { seed: 'restored' } : { backup };
  node.start();
  await mesh.until('it has the channel', () => node.isReady && node.node.channels.known().length === 1);
  await quiet(mesh);
}

/** Mines until the wallet has swept our output of the peer's commitment, and returns the amount of that output. */
async function regainedSat({ mesh }: DualPair, node: MeshNode): Promise<bigint> {
  const sweep = () => channelsOf(node)[0]!.data.outputs.find(({ kind }) => kind === 'to_remote')?.spend;
  await mineUntil(mesh, 'our balance is swept', () => sweep() !== undefined);
  const [channel] = channelsOf(node);
  const coins = node.node.wallet.listUnspent().map(({ txid }) => txid);
  expect(coins).toContain(hexOf(sweep()!.txid.toReversed()));
  expect(journalFaults({ nodes: [node] })).toEqual([]);
  return paidTo(Transaction.fromBuffer(channel!.data.fundingSpend!.transaction), toRemoteOf(channel!));
}

/** A stranger pays to the channel's funding script, in a block of its own. */
async function decoy({ mesh, opener, accepter }: DualPair, amountSat: bigint): Promise<void> {
  mesh.chain.fund([{ script: fundingScriptOf(negotiated(channelOf(opener, accepter).data)), amountSat }]);
  await mesh.everybodySees();
  await quiet(mesh);
}

describe('the backup of a dual-funded channel', () => {
  it('has each attempt before our tx_signatures leave, and names the channel by its id', async () => {
    const pair = await dualPair('in time', ADDED_SAT);
    const { mesh, opener, accepter } = pair;
    const listed: string[] = [];
    for (const node of mesh.nodes)
      node.loses = (type) => {
        if (type === 'tx_signatures') listed.push(hexOf(listedBy(node)[0]!.funding.txid));
        return false;
      };
    const { channelId } = await openDual(pair);
    const attempts = await replace(pair);
    expect(listed).toEqual(attempts.flatMap((each) => [hexOf(each.getHash()), hexOf(each.getHash())]));
    expect(accepter.backup).toMatch(/^runnel-channel-backup v3 /);
    const { channels } = await apiOfNode(accepter.node).verifybackup({ backup: accepter.backup! });
    expect(channels).toMatchObject([{ channelId, known: true }]);
    expect(listedBy(opener)[0]!.seeksFunding).toBe(true);
    await openOn(pair, attempts[0]!);
    expect(listedBy(opener)[0]!.seeksFunding).toBeUndefined();
  });

  it('lacks a channel that this node has not signed, and may forget', async () => {
    const pair = await dualPair('unsigned', ADDED_SAT);
    loseFrom(pair.opener, pair.accepter.nodeId, 'commitment_signed');
    await openDual(pair).catch(() => {});
    expect([channelsOf(pair.accepter).length, listedBy(pair.accepter)]).toEqual([1, []]);
  });

  it.each([
    ['first', 1],
    ['last', 0],
  ] as const)('from the %s attempt brings the money back from attempt %d, beside decoys', async (when, winner) => {
    const pair = await pendingPair('restored', WHOLE_COIN_SAT);
    const { mesh, opener, accepter } = pair;
    const first = accepter.backup!;
    const attempts = await replace(pair);
    const backup = when === 'first' ? first : accepter.backup!;
    const script = fundingScriptOf(negotiated(channelOf(opener, accepter).data));
    const { mempool } = mesh.chain.embedded;
    mempool.removeWithDescendants([mempool.get(attempts[1]!.getId())!]);
    await decoy(pair, 1_000_000n);
    expect([channelOf(accepter, opener).isConfirmed, channelOf(accepter, opener).lifecycle]).toEqual([
      false,
      'confirming',
    ]);
    await openOn(pair, attempts[winner]!);
    mesh.chain.fund([{ script, amountSat: 2_000_000n }]);
    await mesh.everybodySees();
    expect(await pays(mesh, opener, accepter, 100_000_000n)).toBe('succeeded');
    await splice(mesh, opener, accepter, SPLICE_IN);
    await lock(mesh, opener, accepter);
    await restore(pair, accepter, backup);
    expect(channelOf(accepter, opener).data.funding!.txid).toEqual(attempts[winner]!.getHash());
    expect(await regainedSat(pair, accepter)).toBe(ADDED_SAT + 100_000n);
  });

  it('of a settled funding is not misled by a larger decoy', async () => {
    const pair = await pendingPair('settled');
    const { opener, accepter } = pair;
    await openOn(pair, attemptsAt(opener, accepter)[0]!);
    await decoy(pair, 2_000_000n);
    await restore(pair, accepter, accepter.backup);
    expect(await regainedSat(pair, accepter)).toBe(ADDED_SAT);
  });

  it("is in the peer's copy before a block, and a light node follows a reorg to another attempt", async () => {
    const pair = await pendingPair('copy');
    const { mesh, opener, accepter } = pair;
    const attempts = await replace(pair);
    await mesh.runFor(RETURN_MS + 5_000);
    accepter.crash();
    await makeLight(mesh, accepter);
    accepter.crash();
    mesh.chain.mineOnly([attempts[0]!]);
    await mesh.everybodySees();
    accepter.loseData();
    accepter.recovery = { seed: 'restored' };
    accepter.start();
    await mesh.until('it has the channel', () => accepter.isReady && channelsOf(accepter).length === 1);
    expect(channelOf(accepter, opener).data.funding!.txid).toEqual(attempts[0]!.getHash());
    await mesh.reorg(1, [attempts[1]!]);
    expect(await regainedSat(pair, accepter)).toBe(ADDED_SAT);
    expect(channelOf(accepter, opener).data.funding!.txid).toEqual(attempts[1]!.getHash());
  });
});

describe('an old database that lacks the attempt in the chain', () => {
  it.each([ADDED_SAT, 0n])('notices the loss, and has the peer close, with %d sat added', async (addedSat) => {
    const pair = await pendingPair('old', 1_000_000n, addedSat);
    const { mesh, opener, accepter } = pair;
    const database = accepter.copyDatabase();
    await openOn(pair, (await replace(pair))[1]!);
    expect(await pays(mesh, opener, accepter, 100_000_000n)).toBe('succeeded');
    accepter.crash();
    mesh.cut(opener, accepter);
    await mesh.mine(110);
    accepter.database = database;
    accepter.start();
    await mesh.everybodySees();
    await quiet(mesh);
    expect(channelOf(accepter, opener).lifecycle).toBe('fallenBehind');
    expect(accepter.node.alarms.list().map(({ code }) => code)).toContain('state_lost');
    mesh.heal(opener, accepter);
    await mesh.outcome(mesh.connect(opener, accepter)).catch(() => {});
    expect(await regainedSat(pair, accepter)).toBe(addedSat + 100_000n);
  });
});
