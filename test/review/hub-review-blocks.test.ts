/** A block that takes several turns, beside dual funding and frozen channels. */
// @module-tag long
import { expect, it, onTestFinished } from 'vitest';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { channelOf, quiet, tell } from '../harness/endings/endings.ts';
import { heldForward, inject, throwsAt } from '../harness/endings/faults.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { openDual, restartWith } from '../harness/opening/dual.ts';

it.each([50, 1])('never frees the spent UTXOs of a dual-funded open (%i a turn)', async (perTurn) => {
  const policyOf = () => ({ minimumDepth: 1 });
  const mesh = await Mesh.create({ seed: 'partial', nodes: ['hub', 'first', 'second'], policyOf });
  onTestFinished(() => mesh.end());
  const [opener, first, second] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  for (const node of [opener, first]) await restartWith(mesh, node, { dualFunding: true });
  await mesh.outcome(mesh.connect(opener, first));
  await openDual({ mesh, opener, accepter: first });
  await mesh.outcome(mesh.openChannel(opener, second, 100_000n));
  await quiet(mesh);
  const { feed, wallet } = opener.node;
  const utxos = (isReserved: boolean): string[] =>
    wallet
      .listUnspent()
      .flatMap(({ reserved, txid, outputIndex }) => (reserved === isReserved ? `${txid}:${outputIndex}` : []));
  const spent = utxos(true);
  expect(spent).not.toEqual([]);
  const freed: string[] = [];
  let isPeerReady = false;
  feed.channelsPerTurn = perTurn;
  const prepare = feed.prepare.bind(feed);
  feed.prepare = (event, turn) => {
    freed.push(...utxos(false).filter((utxo) => spent.includes(utxo)));
    // The peer is faster than the hub, so its channel_ready is already there.
    return isPeerReady && prepare(event, turn);
  };
  const before = JSON.stringify(channelOf(opener, first).value);
  mesh.chain.mine(1);
  await mesh.until('channel_ready arrives', () => JSON.stringify(channelOf(opener, first).value) !== before);
  isPeerReady = true;
  await mesh.everybodySees();
  await quiet(mesh);
  expect(channelOf(opener, first).lifecycle).toBe('normal');
  expect(freed).toEqual([]);
});

it('invents no reorg after a crash in a block, if a channel was frozen', async () => {
  const { mesh, payer, forwarder, payee, holder } = await heldForward();
  inject(forwarder, payee, throwsAt('feeEstimate'));
  await expect(tell(mesh, forwarder, payee, { type: 'feeEstimate', feeratePerKw: 300 })).rejects.toThrow(/is frozen/);
  await mesh.mine(2);
  await quiet(mesh);
  const { signer } = payer.node.options;
  const { commitment } = copyCommitment(channelOf(payer, forwarder), signer, (each) => holder.preimage(each));
  for (const peer of [payer, payee]) peer.crash();
  const { feed } = forwarder.node;
  feed.channelsPerTurn = 1;
  const prepare = feed.prepare.bind(feed);
  feed.prepare = (event, turn) => !feed.hasPartialBlock && prepare(event, turn);
  mesh.chain.mineOnly([commitment]);
  await mesh.until('the block is partly processed', () => feed.hasPartialBlock);
  expect(channelOf(forwarder, payer).data.fundingSpend).toBeDefined();
  forwarder.crash();
  forwarder.start();
  await mesh.until('it is up', () => forwarder.isReady);
  await quiet(mesh);
  const { index, data } = channelOf(forwarder, payer);
  expect(data.fundingSpend).toBeDefined();
  const journal = forwarder.node.channelStore.journal(index, 0, 10_000);
  const text = JSON.stringify(journal, (_key, value) => (typeof value === 'bigint' ? `${value}` : value));
  expect(text.match(/blockDisconnected|"depth":0/g)).toBeNull();
});
