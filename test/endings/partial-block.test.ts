/** A block that affects many channels takes several turns. Here each turn has room for one channel. */
// @module-tag long
import { expect, it } from 'vitest';
import { journalFaults } from '../../src/devnet/testing/simulated/invariants.ts';
import { channelOf, isClosed, quiet } from '../harness/endings/endings.ts';
import { heldForward, htlcSpender } from '../harness/endings/faults.ts';
import { copyCommitment } from '../harness/endings/revoked.ts';
import { mineUntil } from '../harness/mesh/adversity.ts';

it.each(['runs on', 'crashes', 'crashes, and misses a reorg'])(
  'claims its HTLC if the node %s after one of two channels has seen its close',
  async (what) => {
    const { mesh, payer, forwarder, payee, holder } = await heldForward();
    const peers = [payer, payee];
    const commitments = peers.map(
      (peer) =>
        copyCommitment(channelOf(peer, forwarder), peer.node.options.signer, (each) => holder.preimage(each))
          .commitment,
    );
    for (const peer of peers) peer.crash();
    const spentAt = () => peers.map((peer) => channelOf(forwarder, peer).data.fundingSpend?.blockHeight);
    const { feed } = forwarder.node;
    const { height } = feed;
    feed.channelsPerTurn = 1;
    const prepare = feed.prepare.bind(feed);
    let isHeld = true;
    feed.prepare = (event, turn) => !(isHeld && feed.hasPartialBlock) && prepare(event, turn);
    mesh.chain.mineOnly(commitments);
    await mesh.until('the block is partly processed', () => feed.hasPartialBlock);
    expect([feed.height, ...spentAt().toSorted()]).toEqual([height, height + 1, undefined]);

    isHeld = false;
    if (what !== 'runs on') forwarder.crash();
    if (what.endsWith('reorg')) mesh.chain.reorg(1, []);
    if (what !== 'runs on') forwarder.start();
    await mesh.until('it is up', () => forwarder.isReady);
    await mesh.everybodySees();
    await quiet(mesh);
    expect(spentAt()).toEqual(what.endsWith('reorg') ? [undefined, undefined] : [height + 1, height + 1]);
    expect(forwarder.database.all('SELECT * FROM partial_block')).toEqual([]);

    await mineUntil(mesh, 'the HTLC is claimed', () => htlcSpender(forwarder, payee) === 'us');
    await mineUntil(mesh, 'the channel is closed', () => isClosed(forwarder, payee));
    for (const peer of peers) peer.start();
    await quiet(mesh);
    expect(journalFaults(mesh)).toEqual([]);
  },
);
