// @module-tag long
import { describe, expect, it } from 'vitest';
import type { Message } from '../../../../protocols/wire/messages.ts';
import { journalFaults } from '../../../../src/devnet/testing/simulated/invariants.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { drainingTransaction } from '../../../../src/devnet/testing/simulated/wallets.ts';
import { withParents } from '../../../../src/lightning/channels/splicing/own-utxos.ts';
import { apiOfNode } from '../../../harness/api/api-of.ts';
import { rewrite, say } from '../../../harness/dishonest/splicing.ts';
import { channelOf, isClosed, mine, quiet, tell, usable } from '../../../harness/endings/endings.ts';
import { attemptsAt, dualPair, openDual, reservedAt, type DualPair } from '../../../harness/opening/dual.ts';
import { pays } from '../../../harness/opening/trio.ts';

const WALLET_SAT = COIN_SAT * BigInt(COINS_PER_NODE);
const lostAt = ({ node }: MeshNode): bigint =>
  node.wallet.listUnspent().reduce((left, coin) => left - coin.amountSat, WALLET_SAT);

const bump = ({ mesh, opener }: DualPair, txid: string) =>
  mesh.outcome(apiOfNode(opener.node).bumpfee({ txid, feeratePerKw: 1_300 })).finally(() => quiet(mesh));

async function mineEmpty({ mesh }: DualPair, count: number): Promise<void> {
  for (let blocks = 0; blocks < count; blocks++) mesh.chain.mineOnly([]);
  await mesh.everybodySees();
  await quiet(mesh);
}

/** The node keeps its messages of one type back, and takes no coins back. */
function withhold(node: MeshNode, type: string): void {
  node.loses = (each) => each === type;
  node.node.dualFundingWatch.watch = async () => {};
}

function hideFundings({ mesh }: DualPair): void {
  for (const { node } of mesh.nodes) node.funding.broadcastDualFunding = () => {};
}

describe('a dual funding and a reorg', () => {
  it('keeps all attempts if the peer sends channel_ready while no block holds one', async () => {
    const pair = await dualPair('late ready', 400_000n);
    const { mesh, opener, accepter } = pair;
    await bump(pair, (await openDual(pair)).fundingTxid);
    const [first] = attemptsAt(opener, accepter);
    let ready: Message | undefined;
    withhold(opener, 'channel_ready');
    rewrite(opener, (message) => void (message.type === 'channel_ready' && (ready = message)));
    await mesh.mine(3);
    await quiet(mesh);
    await mesh.reorg(3);
    opener.loses = () => false;
    say(opener, accepter, ready!);
    await quiet(mesh);
    opener.crash();
    mesh.chain.mineOnly([first!]);
    await mesh.mine(2);
    await quiet(mesh);
    const { data, isConfirmed } = channelOf(accepter, opener);
    expect([data.funding!.txid, isConfirmed]).toEqual([first!.getHash(), true]);
  });

  it.each([false, true])(
    'takes our coins back from a funding that does not return, unless its change is spent (%s)',
    async (isChangeSpent) => {
      const pair = await dualPair('not back', 4_000_000n);
      const { mesh, opener, accepter } = pair;
      const { fundingTxid } = await openDual(pair);
      await mine(mesh);
      opener.crash();
      const { wallet } = accepter.node;
      if (isChangeSpent) wallet.recordTransaction(drainingTransaction(accepter, wallet.payoutScript()));
      await mesh.reorg(1);
      await quiet(mesh);
      await mesh.chain.setFees({ mempoolMinimum: 2_400, estimate: 2_500 });
      await tell(mesh, accepter, opener, { type: 'forceClose' });
      await quiet(mesh);
      expect([wallet.expects(fundingTxid), reservedAt(accepter)]).toEqual(isChangeSpent ? [true, 0] : [false, 1]);
      if (isChangeSpent) return;
      for (let blocks = 0; blocks < 4; blocks++) await mine(mesh);
      expect(WALLET_SAT - wallet.balance().confirmedSat).toBeLessThan(2_000n);
    },
  );

  it('follows a commitment that shares its block with an earlier attempt', async () => {
    const pair = await dualPair('one block', 400_000n);
    const { mesh, opener, accepter } = pair;
    await bump(pair, (await openDual(pair)).fundingTxid);
    const [first] = attemptsAt(opener, accepter);
    accepter.crash();
    mesh.chain.mineOnly([first!]);
    await mesh.everybodySees();
    await tell(mesh, opener, accepter, { type: 'forceClose' });
    const { commitment } = channelOf(opener, accepter).bump!;
    await mesh.reorg(1, [first!, commitment]);
    accepter.start();
    await mesh.everybodySees();
    for (let blocks = 0; blocks < 3; blocks++) await mine(mesh);
    expect(channelOf(accepter, opener).value.lifecycle).toEqual({ closing: { remote: 'current' } });
    expect(lostAt(accepter)).toBeLessThan(3_000n);
  });
});

describe('a peer that stalls a dual funding', () => {
  it('gets no replacement once a block has our coin back, so the channel ends', async () => {
    const pair = await dualPair('spent coin', 4_000_000n);
    const { mesh, opener, accepter } = pair;
    hideFundings(pair);
    withhold(opener, 'error');
    const { fundingTxid } = await openDual(pair);
    await mineEmpty(pair, 6);
    // The opener acts as if it had not seen the block with our coin.
    const { channels, options } = opener.node;
    const handle = channels.handle.bind(channels);
    channels.handle = (each, turn) => void (each.event.type === 'rivalDepth' || handle(each, turn));
    options.chain.unspentOutput = async () => ({ confirmations: 9 }) as never;
    await mine(mesh);
    const outcome = await bump(pair, fundingTxid).catch(String);
    await mineEmpty(pair, 100);
    expect([reservedAt(accepter), isClosed(accepter, opener)]).toEqual([0, true]);
    expect(outcome).toContain('declined');
  });

  it('locks the coins of the opener for 144 blocks', async () => {
    const pair = await dualPair('slow accepter', 4_000_000n);
    const { mesh, opener, accepter } = pair;
    withhold(accepter, 'tx_signatures');
    await openDual(pair);
    await mineEmpty(pair, 143);
    expect([reservedAt(opener), mesh.chain.hasUnconfirmed]).toEqual([1, true]);
    await mineEmpty(pair, 1);
    await mine(mesh);
    expect([reservedAt(opener), channelOf(opener, accepter).isConfirmed]).toEqual([0, false]);
    expect(lostAt(opener)).toBeLessThan(4_000n);
  });

  it('cannot make us outbid a fee that no mempool has seen', async () => {
    const pair = await dualPair('dear', 2_500_000n);
    const { mesh, opener, accepter } = pair;
    await openDual(pair, 4_000_000n);
    hideFundings(pair);
    withhold(opener, 'tx_signatures');
    const { contribution } = channelOf(opener, accepter).data.openingAttempts![0]!;
    const { wallet, options } = opener.node;
    const part = await mesh.outcome(withParents({ ...contribution, outputs: [] }, wallet, options.chain));
    await tell(mesh, opener, accepter, { type: 'splice', ...part, feeratePerKw: 1_300, locktime: 0 });
    await mesh.runFor(5_000);
    expect(channelOf(accepter, opener).data.openingAttempts).toHaveLength(2);
    say(opener, accepter, { type: 'error', data: new Uint8Array() });
    await quiet(mesh);
    await mine(mesh);
    expect([reservedAt(accepter), channelOf(accepter, opener).isConfirmed]).toEqual([0, false]);
    expect(lostAt(accepter)).toBeLessThan(3_000n);
  });

  it('leaves nothing on the disk of a node that has added nothing', async () => {
    const pair = await dualPair('voided');
    const { mesh, opener, accepter } = pair;
    await openDual(pair);
    await tell(mesh, opener, accepter, { type: 'forceClose' });
    await quiet(mesh);
    for (let blocks = 0; blocks < 4; blocks++) await mine(mesh);
    expect([isClosed(accepter, opener), accepter.node.channels.known().length]).toEqual([true, 0]);
  });

  it('does not get the fee reserve as a stranger', async () => {
    const pair = await dualPair('reserve', 400_000n, 'any');
    const { mesh, accepter } = pair;
    await openDual(pair, 100_000n, { pushMsat: 1_000n });
    await mesh.mine(3);
    await usable(mesh);
    accepter.node.wallet.reserveUtxos(accepter.node.wallet.listUnspent().slice(1), 'all but one');
    await openDual(pair, 500_000n);
    const { neededSat, availableSat } = accepter.node.wallet.feeReserve();
    expect(neededSat).toBeGreaterThan(0n);
    expect(availableSat).toBeGreaterThanOrEqual(neededSat);
  });

  it('cannot merge two fundings, which may pay their change to the same address', async () => {
    const pair = await dualPair('merged', 800_000n, 'any');
    const { opener, accepter } = pair;
    hideFundings(pair);
    let ours: Message | undefined;
    rewrite(accepter, (message) => void (message.type === 'tx_add_input' && (ours ??= message)));
    await openDual(pair, 400_000n);
    rewrite(opener, (message) =>
      message.type === 'tx_add_input' && ours?.type === 'tx_add_input'
        ? { ...message, prevtx: ours.prevtx, prevtxVout: ours.prevtxVout }
        : undefined,
    );
    await expect(openDual(pair, 400_000n)).rejects.toThrow('one transaction for each channel');
  });
});

describe('an opening by the first protocol, while both nodes offer the second', () => {
  const kindsAt = ({ node }: MeshNode): boolean[] =>
    [...node.channels.all()].map(({ data }) => data.dualFunding !== undefined);

  it('keeps the connection of a peer that this node cannot dial', async () => {
    const { mesh, opener: dialler, accepter: node } = await dualPair('no address');
    await quiet(mesh);
    const { peers } = node.node;
    expect([peers.fundsTogether(dialler.nodeId), peers.address(dialler.nodeId)]).toEqual([true, undefined]);
    peers.connect = async (nodeId) => {
      if (!peers.isUp(nodeId)) throw new Error('no address is known');
    };
    await openDual({ mesh, opener: node, accepter: dialler }, 500_000n, { pushMsat: 1_000n });
    expect(kindsAt(node)).toEqual([false]);
  });

  it.each([0, 1])('ends no opening that is under way (the push has place %d)', async (place) => {
    const pair = await dualPair('at once', 400_000n);
    const { mesh, opener, accepter } = pair;
    const api = apiOfNode(opener.node);
    const request = { nodeId: accepter.nodeId, amountSat: 500_000n, feeratePerKw: 1_000, private: true };
    await mesh.outcome(Promise.all([0, 1].map((at) => api.open({ ...request, pushMsat: at === place ? 1_000n : 0n }))));
    await quiet(mesh);
    await mesh.mine(3);
    await usable(mesh);
    expect(kindsAt(opener)).toEqual([place !== 0, place !== 1]);
    expect(await pays(mesh, accepter, opener, 300_000_000n)).toBe('succeeded');
    expect(journalFaults(mesh)).toEqual([]);
  });
});
