/** Made by a model. Flips one bit in a channel's rows, at a validating signer and at a running node. */
// @module-tag long
import { expect, it, onTestFinished, vi } from 'vitest';
import { ChecksummedDatabase } from '../../src/common/storage/row-checksums/checksummed-database.ts';
import { applyFlips } from '../../src/devnet/testing/hostile/faults/bit-flips.ts';
import { defaultJournalLimits } from '../../src/lightning/channels/journal.ts';
import { hold } from '../harness/crashes/flows.ts';
import { channelOf } from '../harness/endings/endings.ts';
import { pairOf, restart } from '../harness/losses/attacks.ts';
import { Bench } from '../harness/signer/bench.ts';

const flipOf = (table: string, column: string, value: string, where = '1') => [
  { table, column, value, where, name: '' },
];
const BALANCE = flipOf('channels', 'row', `replace(row, '"toLocalMsat":{"$n":"1', '"toLocalMsat":{"$n":"3')`);

it('names a channel that the start of a validating signer has rebuilt from its journal', async () => {
  const cover = vi.spyOn(ChecksummedDatabase.prototype, 'cover');
  onTestFinished(() => cover.mockRestore());
  const { bench, ours } = await Bench.withChannels();
  const { toLocalMsat } = bench.channel(ours).data;
  const database = () => cover.mock.contexts.at(-1) as ChecksummedDatabase;
  const isFlipped = () =>
    database().get(`SELECT 1 FROM channels WHERE row LIKE '%"toLocalMsat":{"$n":"3%'`) !== undefined;
  applyFlips(database(), BALANCE);
  expect(isFlipped()).toBe(true);
  await bench.restart();
  expect([isFlipped(), bench.channel(ours).data.toLocalMsat]).toEqual([false, toLocalMsat]);
  const codes = bench.signer.signer.alarms.list().map(({ code }) => code);
  expect(codes).toContainEqual(expect.stringMatching(/^(storage_repaired|rows_damaged)$/));
});

it('skips or corrects a channel whose HTLC has a flipped bit in its removal, in a running node', async () => {
  const pair = await pairOf('flipped removal', false, 0n);
  const { mesh, opener: peer, accepter: node, accepterHolds } = pair;
  const hash = await hold(pair, peer, accepterHolds, 50_000_000n);
  const answered = accepterHolds.answer(mesh, hash);
  await mesh.until('the removal is stored', () => !!node.database.get('SELECT 1 FROM htlcs WHERE removal NOT NULL'));
  peer.crash();
  await answered.catch(() => {});
  expect(applyFlips(node.database, flipOf('htlcs', 'removal', "'z' || substr(removal, 2)", 'removal NOT NULL'))).toBe(
    1,
  );
  expect(() => node.node.channelStore.loadIfSound(channelOf(node, peer).index)).not.toThrow();
});

it('can rebuild a channel from the entries that it has written after its journal was lost', async () => {
  const pair = await pairOf('lost journal', false, 0n);
  const { mesh, opener: node, accepter: peer, accepterHolds } = pair;
  await mesh.outcome(node.stop());
  node.database.run('DELETE FROM journal');
  // A simulated node writes a checkpoint every 12 entries, which would hide the gap.
  node.options = { ...node.options, journalLimits: defaultJournalLimits };
  node.start();
  await mesh.until('the channel is usable', () => node.isReady && channelOf(node, peer).isUsable);
  await accepterHolds.answer(mesh, await hold(pair, node, accepterHolds, 50_000_000n));
  await mesh.runFor(60_000);
  const { toLocalMsat } = channelOf(node, peer).data;
  applyFlips(node.database, flipOf('channels', 'row', "'z' || substr(row, 2)"));
  expect(node.node.channelStore.loadIfSound(channelOf(node, peer).index)?.data.toLocalMsat).toBe(toLocalMsat);
  await restart(mesh, node);
});
