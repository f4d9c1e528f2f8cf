/** Other implementations, Core Lightning 26.06 above all, need these things in a dual funding beyond what BOLT 2 asks. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Message } from '../../../../protocols/wire/messages.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../../../harness/api/api-of.ts';
import { rewrite } from '../../../harness/dishonest/splicing.ts';
import { channelOf, loseFrom, mine, quiet, usable } from '../../../harness/endings/endings.ts';
import { commitmentsOn } from '../../../harness/endings/splices.ts';
import { attemptsAt, dualPair, openDual, type DualPair } from '../../../harness/opening/dual.ts';

/** Collects what the node sends from now on. */
function saidBy(node: MeshNode): Message[] {
  const said: Message[] = [];
  rewrite(node, (message) => void said.push(message));
  return said;
}

const typesOf = (said: readonly Message[], pattern: RegExp): string[] =>
  said.map(({ type }) => type).filter((type) => pattern.test(type));

const bump = ({ mesh, opener }: DualPair, txid: string, feeratePerKw: number) =>
  mesh.outcome(apiOfNode(opener.node).bumpfee({ txid, feeratePerKw })).finally(() => quiet(mesh));

describe('the accepter of a dual-funded channel', () => {
  it('signs first, although its coins are worth more', async () => {
    const pair = await dualPair('more coins', 4_000_000n);
    const said = saidBy(pair.accepter);
    loseFrom(pair.opener, pair.accepter.nodeId, 'tx_signatures');
    await openDual(pair);
    expect(typesOf(said, /^tx_(add_input|signatures)/)).toEqual(['tx_add_input', 'tx_add_input', 'tx_signatures']);
  });

  it('names one confirmation, and waits for the three of its policy', async () => {
    const pair = await dualPair('depth', 400_000n);
    const said = saidBy(pair.accepter);
    await openDual(pair);
    expect(said).toContainEqual(expect.objectContaining({ type: 'accept_channel2', minimumDepth: 1 }));
    const readies: number[] = [];
    for (let block = 0; block < 3; block++) {
      await mine(pair.mesh);
      readies.push(typesOf(said, /^channel_ready/).length);
    }
    expect(readies).toEqual([0, 0, 1]);
  });

  it('does not demand confirmed inputs for a replacement', async () => {
    const pair = await dualPair('demand', 400_000n);
    const said = saidBy(pair.accepter);
    await bump(pair, (await openDual(pair)).fundingTxid, 1_300);
    const demands = said.flatMap((each) =>
      each.type === 'accept_channel2' || each.type === 'tx_ack_rbf' ? each.requireConfirmedInputs !== undefined : [],
    );
    expect(demands).toEqual([true, false]);
  });

  it.each([
    ["the owner's limit", 20_000, {}, 'feerate of at most'],
    ['a rule of the chart', 1_300, { feerate: 1_001 }, 'feerate of at least'],
  ])('acknowledges a replacement that it declines for %s', async (_, feeratePerKw, change, reason) => {
    const pair = await dualPair('declined', 400_000n);
    const { mesh, opener, accepter } = pair;
    const { fundingTxid } = await openDual(pair);
    const said = saidBy(accepter);
    rewrite(opener, (message) => (message.type === 'tx_init_rbf' ? { ...message, ...change } : undefined));
    await expect(bump(pair, fundingTxid, feeratePerKw)).rejects.toThrow(reason);
    expect(typesOf(said, /^(tx_|warning|error)/)).toEqual(['tx_ack_rbf', 'tx_abort']);
    await mesh.mine(3);
    await usable(mesh);
    expect([journalFaults(mesh), mesh.problems]).toEqual([[], []]);
  });
});

describe('the opener of a dual-funded channel', () => {
  it('repeats its signatures for a confirmed funding before channel_ready, also if asked for its commitment', async () => {
    const pair = await dualPair('confirmed', 400_000n);
    const { mesh, opener, accepter } = pair;
    loseFrom(opener, accepter.nodeId, 'tx_signatures');
    await openDual(pair);
    const nextFunding = { nextFundingTxid: channelOf(opener, accepter).data.funding!.txid, retransmitFlags: 1 };
    accepter.crash();
    opener.loses = () => false;
    await mesh.mine(3);
    await quiet(mesh);
    const said = saidBy(opener);
    accepter.start();
    rewrite(accepter, (message) => (message.type === 'channel_reestablish' ? { ...message, nextFunding } : undefined));
    await usable(mesh);
    expect(typesOf(said, /^(tx_|commitment_signed|channel_ready)/)).toEqual(['tx_signatures', 'channel_ready']);
  });

  it("takes its coins back by a force close, although the mempool has the peer's commitment", async () => {
    const pair = await dualPair('outbid', 400_000n);
    const { mesh, opener, accepter } = pair;
    const { channelId } = await openDual(pair);
    const [funding] = attemptsAt(opener, accepter);
    const [commitment] = commitmentsOn(accepter, opener);
    accepter.crash();
    await mesh.outcome(opener.node.options.chain.broadcast(commitment!));
    await mesh.outcome(apiOfNode(opener.node).close({ channel: channelId, force: true }));
    await quiet(mesh);
    expect(mesh.chain.rivalsOf(funding!)).toEqual([expect.not.stringContaining(funding!.getId())]);
  });
});
