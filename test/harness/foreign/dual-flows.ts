/** Every node that has dual funding goes through these flows with Runnel, in one channel after the other. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { matchesState } from 'xstate';
import { bitcoind } from '../chain/bitcoind.ts';
import type { DualProgram } from './dual-peers.ts';
import { DEPTH, DualWorld, OPENER_SAT, txidOf } from './dual-world.ts';
import { eventually } from './eventually.ts';
import { USUAL_SAT_PER_KW } from './foreign-bitcoind.ts';
import {
  atRest,
  commitmentDues,
  finish,
  finishMutualEnd,
  mineUntil,
  untilShutdown,
  wallets,
  type PendingHtlc,
  type Started,
} from './foreign-endings.ts';
import { claim, hold, refuse, runnelPays } from './foreign-payments.ts';
import { otherSide, type RunnelChannel, type Side } from './foreign-world.ts';
import { balancedBooks, TIMEOUT_MS } from './liquidity.ts';

const SIDES: readonly Side[] = ['runnel', 'foreign'];
const SPLICE_SAT = 200_000n;
/** A channel is over at this depth of its last transaction. */
const FINAL_DEPTH = 100;
/** In a full mempool, a block takes nothing up to this feerate. Each commitment pays less. */
const FULL_SAT_PER_KW = 5_000;
const HTLCS: readonly PendingHtlc[] = [
  { from: 'runnel', amountMsat: 11_000_000n, isClaimed: true },
  { from: 'runnel', amountMsat: 12_000_000n, isClaimed: false },
  { from: 'foreign', amountMsat: 13_000_000n, isClaimed: true },
  { from: 'foreign', amountMsat: 14_000_000n, isClaimed: false },
];

/** `ownOpenings` adds the tests that only this program needs. */
export function dualFlows(program: DualProgram, ownOpenings?: (dual: DualWorld) => void): void {
  const isSkipped = program.path === undefined || bitcoind === undefined;
  describe.skipIf(isSkipped)(`dual funding with ${program.name}`, { timeout: TIMEOUT_MS }, () => {
    describe('opening', () => {
      const dual = sharedWorld(program);
      describe.each(SIDES)('by the %s node', (opener) => {
        replacements(dual, program, opener);
        interruptions(dual, opener);
      });
      describe('otherwise', () => {
        ownOpenings?.(dual);
        otherOpenings(dual);
      });
    });
    // These tests wait for gossip, and so need new nodes: once all its channels have closed, Core Lightning deletes its own
    // `node_announcement`, and does not repeat it for the next channel.
    describe('ending', () => endings(sharedWorld(program), program));
  });
}

/** Returns a world for all tests of the enclosing suite. */
function sharedWorld(program: DualProgram): DualWorld {
  const dual = new DualWorld(program);
  beforeAll(() => dual.start(), TIMEOUT_MS);
  afterAll(() => dual.stop(), TIMEOUT_MS);
  return dual;
}

function replacements(dual: DualWorld, program: DualProgram, opener: Side): void {
  const { blocksBetweenAttempts, hasAccepterReplacements } = program;

  async function replace(side: Side, channel: RunnelChannel, feeratePerKw: number): Promise<RunnelChannel> {
    if (side === 'foreign') await program.replace(dual.world, channel, feeratePerKw);
    else {
      await dual.mineAbove(Infinity, blocksBetweenAttempts);
      await dual.world.runnel.client.bumpfee({ txid: txidOf(channel), feeratePerKw });
    }
    return dual.replaced(channel);
  }

  it('is replaced, pays both ways, is spliced and closes', async () => {
    const { world } = dual;
    let channel = await replace(opener, await dual.begin(opener), 1_500);
    // As the accepter, eclair brings no coin. Runnel declines its replacement, for which it would pay nothing.
    if (hasAccepterReplacements && opener === 'foreign') channel = await replace(otherSide(opener), channel, 2_250);
    else await expect(replace(otherSide(opener), channel, 2_250)).rejects.toThrow(/Only the channel|aborted/);
    // Runnel would have to pay this feerate for its own part.
    if (opener === 'foreign') await expect(replace('foreign', channel, 20_000)).rejects.toThrow(/abort|at most/i);
    const { capacitySat } = await dual.confirm(channel);
    await dual.payBothWays(channel);
    const { txid } = await world.runnel.client.spliceIn({ channel: channel.channelId, amountSat: SPLICE_SAT });
    await eventually(async () => expect(await world.chain.mempool()).toEqual([txid]));
    await dual.connect();
    await world.mine(DEPTH);
    const spliced = await world.usable(txid);
    expect(spliced.capacitySat).toBe(capacitySat + SPLICE_SAT);
    await runnelPays(world, 1_000_000n);
    await world.balancesAgree(spliced);
    await dual.close(opener, spliced);
  });
}

function interruptions(dual: DualWorld, opener: Side): void {
  async function cutOff(from: Side, states: readonly string[]): Promise<RunnelChannel> {
    await dual.connect();
    return dual.cutOff(from, states, () => dual.ask(opener));
  }

  it("goes on after the peer's commitment_signed is lost", async () => {
    const channel = await cutOff('foreign', ['signing']);
    expect(channel.stateValue).toMatchObject({ funding: { signing: 'awaitingCommitment' } });
    await dual.reconnect();
    await dual.confirm(await dual.broadcast(txidOf(channel)));
    await dual.payBothWays(channel);
    await dual.close(otherSide(opener), channel);
  });

  it("goes on after Runnel's tx_signatures is lost, also if the funding confirms meanwhile", async () => {
    const channel = await cutOff('runnel', ['signing.signedFirst', 'pending']);
    // Runnel has the whole funding if the peer has signed first.
    const isBroadcast = matchesState('funding.pending', channel.stateValue);
    if (!isBroadcast) await dual.reconnect();
    await dual.broadcast(txidOf(channel));
    await dual.world.mine(DEPTH);
    await dual.reconnect();
    await dual.ready(channel);
    await dual.payBothWays(channel);
    await dual.close(opener, channel);
  });
}

function otherOpenings(dual: DualWorld): void {
  // On regtest Core Lightning wants one confirmation, and Runnel three.
  it('by the foreign node waits block by block for the depth of either side', async () => {
    const channel = await dual.begin('foreign');
    for (let block = 0; block < DEPTH; block++) await dual.world.mine(1);
    await dual.connect();
    await dual.close('foreign', await dual.ready(channel));
  });

  it('is done by the first protocol if Runnel pushes money', async () => {
    const { world } = dual;
    await dual.connect();
    const txid = await dual.ask('runnel', 400_000_000n);
    await eventually(async () => expect(await world.chain.mempool()).toEqual([txid]));
    await world.mine(DEPTH);
    const channel = await world.usable(txid);
    expect(channel).toMatchObject({ capacitySat: OPENER_SAT, remoteMsat: 400_000_000n });
    await dual.payBothWays(channel);
    await dual.close('runnel', channel);
  });

  it.each(SIDES)(
    'by the %s node is given up by a force close before a block, which frees the coins',
    async (opener) => {
      const { world } = dual;
      const { client } = world.runnel;
      const before = await wallets(world);
      const channel = await dual.begin(opener);
      await client.close({ channel: channel.channelId, force: true });
      await eventually(async () => expect(await world.chain.mempool()).not.toContain(txidOf(channel)));
      await world.mine(DEPTH);
      await eventually(async () => expect((await client.balance()).onchain).toMatchObject({ reservedSat: 0n }));
      expect(before.runnel - (await wallets(world)).runnel).toBeLessThan(5_000n);
      await world.mine(FINAL_DEPTH);
      await eventually(async () => expect((await client.channels()).channels).toEqual([]));
      await balancedBooks(client);
    },
  );
}

function endings(dual: DualWorld, program: DualProgram): void {
  beforeAll(() => dual.world.openBeyond('runnel', 'foreign'), TIMEOUT_MS);
  beforeEach(() => program.sweep?.(dual.world), TIMEOUT_MS);

  async function opened(opener: Side): Promise<RunnelChannel> {
    const channel = await dual.confirm(await dual.begin(opener));
    await dual.payBothWays(channel);
    return channel;
  }

  async function withHtlcs(opener: Side): Promise<Started> {
    const { world } = dual;
    const { channelId } = await opened(opener);
    await world.gossipArrives();
    const underway = [];
    for (const htlc of HTLCS) underway.push({ ...htlc, ...(await hold(world, htlc.from, htlc.amountMsat)) });
    return { channel: await atRest(world, channelId, HTLCS.length), underway, walletsBefore: await wallets(world) };
  }

  function untilSpent({ fundingOutpoint }: RunnelChannel): Promise<void> {
    const [txid, index] = fundingOutpoint!.split(':');
    return eventually(async () =>
      expect(await dual.world.chain.rpc.call('gettxout', [txid, Number(index)])).toBeNull(),
    );
  }

  it.each(SIDES.flatMap((opener) => SIDES.map((closer) => ({ opener, closer }))))(
    'by force, with HTLCs both ways and a full mempool, where $opener has opened and $closer closes',
    async ({ opener, closer }) => {
      const { world } = dual;
      const started = await withHtlcs(opener);
      const { channel, underway } = started;
      const { channelId } = channel;
      const { ofRunnel } = world.bitcoind;
      if (closer === 'runnel') await world.runnel.client.close({ channel: channelId, force: true });
      else await world.foreign.close(channel.fundingOutpoint!, { force: true });
      await untilSpent(channel);
      ofRunnel.fees.satPerKw = 2 * FULL_SAT_PER_KW;
      await dual.mineAbove(FULL_SAT_PER_KW);
      for (const each of underway) (each.isClaimed ? claim : refuse)(world, each);
      await eventually(async () => {
        await dual.mineAbove(FULL_SAT_PER_KW);
        const { closing } = await world.runnel.client.channel({ channel: channelId });
        expect(closing?.confirmations).toBeGreaterThanOrEqual(2);
      });
      ofRunnel.fees.satPerKw = USUAL_SAT_PER_KW;
      // The HTLCs that have a preimage are taken in the first blocks. The others have no rival, and may wait.
      for (const blocks of [1, 1, 1, 1, 1, 150, 1, 150]) await world.mine(blocks);
      await finish(world, started, commitmentDues(world, started, closer));
    },
  );

  it.runIf(program.spliceIn)(
    'by force, with HTLCs both ways, where the peer closes while its splice is pending',
    async () => {
      const { world } = dual;
      const started = await withHtlcs('foreign');
      const { channel, underway } = started;
      await program.spliceIn!(world, channel, SPLICE_SAT);
      await untilSpent(channel);
      // The peer names the channel by the splice's output already.
      const theirs = (await world.foreign.channels()).find(({ channelId }) => channelId === channel.channelId);
      await world.foreign.close(theirs!.fundingOutpoint, { force: true });
      const { fundingOutpoint, closing } = await eventually(async () => {
        await world.mine(1);
        const closed = await world.runnel.client.channel({ channel: channel.channelId });
        expect(closed.capacitySat).toBe(channel.capacitySat + SPLICE_SAT);
        expect(closed.closing?.confirmations).toBeGreaterThan(0);
        return closed;
      });
      for (const each of underway) (each.isClaimed ? claim : refuse)(world, each);
      for (const blocks of [1, 1, 1, 1, 1, 150, 1, 150]) await world.mine(blocks);
      await mineUntil(world, 'the peer has swept its outputs', async () =>
        (await world.foreign.isOver(fundingOutpoint!)) ? undefined : 'it still lists the channel',
      );
      const remoteMsat = channel.remoteMsat + SPLICE_SAT * 1_000n;
      const spliced = { ...started, channel: { ...channel, fundingOutpoint: fundingOutpoint!, remoteMsat } };
      // Runnel answers the peer's `error` with its own commitment, so either may confirm.
      const closer = closing?.kind === 'local' ? 'runnel' : 'foreign';
      // The peer's wallet has also paid for the splice, so only Runnel's is counted.
      await finish(world, spliced, commitmentDues(world, spliced, closer), 'foreign');
    },
  );

  it.each(SIDES)('by agreement, with HTLCs both ways, where the %s node has accepted and closes', async (closer) => {
    const { world } = dual;
    const opener = otherSide(closer);
    const started = await withHtlcs(opener);
    const { channelId, fundingOutpoint } = started.channel;
    if (closer === 'runnel') await world.runnel.client.close({ channel: channelId });
    else await world.foreign.close(fundingOutpoint!);
    await untilShutdown(world.runnel.client, channelId);
    await atRest(world, channelId, HTLCS.length);
    const satPerKw = { runnel: USUAL_SAT_PER_KW, foreign: USUAL_SAT_PER_KW };
    await finishMutualEnd(world, started, { opener, satPerKw });
  });

  it('by a penalty in the channels of either opener, if the peer publishes revoked states', async () => {
    const { world } = dual;
    const channels = [await opened('runnel'), await opened('foreign')];
    await world.stopNode('foreign');
    world.keepData('foreign');
    await world.startNode('foreign');
    await dual.connect();
    for (const channel of channels) await world.usable(txidOf(channel));
    // The sum is more than either channel can carry, so each revokes its state.
    for (let payment = 0; payment < 4; payment++) await runnelPays(world, 300_000_000n);
    for (const channel of channels) await world.balancesAgree(channel);
    const before = await wallets(world);
    await world.stopNode('foreign');
    world.goBackToKeptData('foreign');
    await world.stopNode('runnel');
    await world.startNode('foreign');
    for (const channel of channels) await program.closeAlone(world, channel).then(() => untilSpent(channel));
    await world.mine(1);
    await world.stopNode('foreign');
    await world.startNode('runnel');
    await eventually(async () => {
      await world.mine(FINAL_DEPTH / 4);
      for (const { channelId } of channels)
        expect(await world.runnel.client.channel({ channel: channelId })).toMatchObject({
          state: 'closed',
          closing: { kind: 'revoked' },
        });
    });
    const { onchain } = await world.runnel.client.balance();
    const capacitySat = channels.reduce((sum, each) => sum + each.capacitySat, 0n);
    expect(onchain.confirmedSat - before.runnel).toBeGreaterThan(capacitySat - 20_000n);
    await balancedBooks(world.runnel.client);
  });
}
