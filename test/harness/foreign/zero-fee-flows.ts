/** Every node that has zero-fee commitments goes through these flows with Runnel, all in one world. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { defaultPolicy } from '../../../machines/channel/policy.ts';
import { SIMPLE_CLOSE_SEQUENCE } from '../../../machines/commitment/simple-closing-transaction.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf, toSatFloor } from '../../../protocols/units.ts';
import { verifyTexts } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { writeAuditFile } from '../../../src/features/audit/write-file.ts';
import { bitcoind } from '../chain/bitcoind.ts';
import { eventually } from './eventually.ts';
import { untilShutdown } from './foreign-endings.ts';
import { otherSide, replaceFolder, type RunnelChannel, type Side } from './foreign-world.ts';
import { hashOf } from './invoice-hash.ts';
import { balancedBooks, TIMEOUT_MS } from './liquidity.ts';
import { DEPTH, FEERATE_PER_KW, TO_SELF_DELAY, type Hold, type ZeroFeeProgram } from './zero-fee-peers.ts';
import { anchorOf, ZeroFeeWorld, type Wallet } from './zero-fee-world.ts';

const SIDES: readonly Side[] = ['runnel', 'foreign'];

export function zeroFeeFlows(program: ZeroFeeProgram): void {
  const title = `zero-fee commitments with ${program.name} and a full mempool`;
  describe.skipIf(!program.isInstalled || bitcoind === undefined)(title, { timeout: TIMEOUT_MS }, () => {
    const world = new ZeroFeeWorld();
    beforeAll(() => world.start(program), TIMEOUT_MS);
    afterAll(() => world.stop(), TIMEOUT_MS);

    it("Runnel has no coins, and pays for the peer's commitment from its own output", () => withoutCoins(world));

    it.runIf(program.hasLaterProtocols)(
      'Runnel force closes without UTXOs, and the commitment confirms after a deposit',
      () => untilDeposit(world),
    );

    describe('with coins', () => {
      beforeAll(() => world.giveCoins('runnel'), TIMEOUT_MS);

      it.each(SIDES)('the %s node opens, both pay and splice, and the opener closes', async (opener) => {
        await world.open(opener);
        await splice(world, opener, 'in');
        await splice(world, otherSide(opener), 'out');
        await closeTogether(world, opener, program.hasLaterProtocols);
      });

      it.each(SIDES)('the %s node closes by agreement with HTLCs in both directions', (closer) =>
        agreedEnd(world, closer, program.hasLaterProtocols),
      );

      it.each(SIDES)('the %s node closes by force with HTLCs in both directions', async (closer) => {
        await world.open(otherSide(closer));
        await closeWithHtlcs(world, closer);
      });

      it.runIf(program.hasLaterProtocols).each([
        { closer: 'foreign', splicer: undefined },
        { closer: 'runnel', splicer: 'runnel' },
      ] as const)(
        'the $closer node force closes as the opener, and the audit file verifies (splice: $splicer)',
        async ({ closer, splicer }) => {
          await world.open(closer);
          if (splicer !== undefined) await splice(world, splicer, 'in');
          await closeWithHtlcs(world, closer);
          await expectAuditVerifies(world);
        },
      );

      describe.runIf(program.hasLaterProtocols)('with dual funding and the legacy close', () => {
        beforeAll(() => world.restartRunnel(['--channel-dual-funding', '--legacy-close']), TIMEOUT_MS);
        afterAll(() => world.restartRunnel(), TIMEOUT_MS);

        it.each(SIDES)('the %s node opens, both pay, and the accepter closes', async (opener) => {
          await world.open(opener);
          const { entries } = await world.runnel.client.journal(world.ref);
          expect(entries.map(({ event }) => event)).toContain('tx_signatures');
          await payBothWays(world);
          await closeTogether(world, otherSide(opener), false);
        });

        it.each([
          { direction: 'in', closer: 'runnel' },
          { direction: 'out', closer: 'foreign' },
        ] as const)(
          'the peer splices $direction, the $closer node force closes, and the audit file verifies',
          async ({ direction, closer }) => {
            await world.open('foreign');
            await splice(world, 'foreign', direction);
            await closeWithHtlcs(world, closer);
            await expectAuditVerifies(world);
          },
        );
      });

      it("the peer punishes Runnel's revoked commitment", () => runnelCheats(world));
      // This case comes last, since ldk-node sweeps nothing more once it has gone back to old data.
      it("Runnel punishes the peer's revoked commitment", () => peerCheats(world));
    });

    it('all these channels are closed once their ends are irrevocable', async () => {
      const { client } = world.runnel;
      for (let step = 0; step < 2; step++) await world.mine(defaultPolicy.irrevocableDepth / 2);
      expect(await client.pending()).toMatchObject({ channels: [], deadlines: [], totals: { limboSat: 0n } });
      await balancedBooks(client);
    });
  });
}

/** The first amount is dust, and the second has an output. Their fractions of a satoshi go to the anchor. */
async function payBothWays(world: ZeroFeeWorld): Promise<void> {
  for (const amountMsat of [5_001n, 2_000_123n]) {
    await world.pay('runnel', amountMsat);
    await world.pay('foreign', amountMsat + 400n);
  }
}

async function splice(world: ZeroFeeWorld, side: Side, direction: 'in' | 'out'): Promise<void> {
  const { fundingOutpoint } = await world.channel();
  const method = direction === 'in' ? 'spliceIn' : 'spliceOut';
  const amountSat = 50_000n;
  await (side === 'runnel' ? world.runnel.client[method]({ ...world.ref, amountSat }) : world.peer[method](amountSat));
  const transaction = await world.spender(fundingOutpoint!);
  await world.linked();
  await payBothWays(world);
  const before = await world.channel();
  await world.lock(transaction.getId());
  const { capacitySat, localMsat } = await world.channel();
  expect(localMsat - before.localMsat).toBe(side === 'runnel' ? (capacitySat - before.capacitySat) * 1_000n : 0n);
  await payBothWays(world);
}

async function closeTogether(world: ZeroFeeWorld, closer: Side, isSimple: boolean): Promise<void> {
  const channel = await world.atRest();
  const before = await world.wallet();
  await (closer === 'runnel' ? world.runnel.client.close(world.ref) : world.peer.close());
  await confirmClose(world, channel, before, isSimple);
}

/** Of each side's HTLCs, one is fulfilled after `shutdown`, and one fails then. */
async function agreedEnd(world: ZeroFeeWorld, closer: Side, isSimple: boolean): Promise<void> {
  await world.open(otherSide(closer));
  const { localMsat, remoteMsat } = await world.channel();
  const holds = async (payer: Side, amountMsat: bigint) => ({
    payer,
    fulfilled: await world.hold(payer, amountMsat),
    failed: await world.hold(payer, amountMsat + 5_000_000n),
  });
  const [offered, received] = [await holds('runnel', 20_000_100n), await holds('foreign', 30_000_200n)];
  const before = await world.wallet();
  await (closer === 'runnel' ? world.runnel.client.close(world.ref) : world.peer.close());
  await untilShutdown(world.runnel.client, world.ref.channel);
  const channel = await world.atRest(4);
  for (const { fulfilled, failed } of [offered, received]) await Promise.all([fulfilled.settle(), failed.cancel()]);
  const gainMsat = heldMsat(channel, received.fulfilled) - heldMsat(channel, offered.fulfilled);
  const settled = { ...channel, localMsat: localMsat + gainMsat, remoteMsat: remoteMsat - gainMsat };
  await confirmClose(world, settled, before, isSimple);
  for (const { payer, fulfilled, failed } of [offered, received])
    expect([await world.outcome(payer, fulfilled), await world.outcome(payer, failed)]).toEqual([
      'succeeded',
      'failed',
    ]);
}

/** If eclair forwards, Runnel's HTLCs include its fee. */
const heldMsat = ({ htlcs }: RunnelChannel, { invoice }: Hold): bigint =>
  htlcs.find(({ paymentHash }) => paymentHash === hashOf(invoice))!.amountMsat;

async function confirmClose(
  world: ZeroFeeWorld,
  { fundingOutpoint, localMsat, remoteMsat, opener }: RunnelChannel,
  before: Wallet,
  isSimple: boolean,
): Promise<void> {
  await world.spender(fundingOutpoint!);
  await world.mine(1);
  const { closing } = await world.channel();
  expect(closing).toMatchObject({ kind: 'mutual', confirmations: 1 });
  const { ins, outs } = await world.transaction(closing!.txid!);
  expect(ins[0]!.sequence === SIMPLE_CLOSE_SEQUENCE).toBe(isSimple);
  const feeSat = toSatFloor(localMsat) + toSatFloor(remoteMsat) - sumOf(outs.map(({ value }) => value));
  // Either side may have proposed the simple close that confirmed.
  const isPayer = isSimple ? closing!.ownFeeSat !== 0n : opener === 'local';
  expect((await world.wallet()).totalSat - before.totalSat).toBe(toSatFloor(localMsat) - (isPayer ? feeSat : 0n));
  await eventually(async () => expect(await world.peer.channel()).toBeUndefined());
  await balancedBooks(world.runnel.client);
}

/** Of each side's HTLCs, one is fulfilled on chain, one times out there, and one is dust. */
async function closeWithHtlcs(world: ZeroFeeWorld, closer: Side): Promise<void> {
  const holds = async (payer: Side, amountMsat: bigint) => ({
    payer,
    fulfilled: await world.hold(payer, amountMsat),
    expired: await world.hold(payer, amountMsat + 5_000_000n),
    dust: await world.hold(payer, 200_300n),
  });
  const [offered, received] = [await holds('runnel', 20_000_100n), await holds('foreign', 30_000_200n)];
  const channel = await world.atRest(6);
  const before = await world.wallet();
  const commitment = await world.forceClose(closer, channel);
  // The dust is more than the anchor may hold, and the rest of it is the fee.
  expect(commitment.outs[anchorOf(commitment)]!.value).toBe(240n);
  await world.mine(1);

  const amountSat = (held: Hold): bigint => toSatFloor(heldMsat(channel, held));
  for (const { fulfilled, expired, dust } of [offered, received]) {
    await Promise.all([fulfilled.settle(), expired.cancel(), dust.cancel()]);
    const index = commitment.outs.findIndex(({ value }) => value === amountSat(fulfilled));
    await world.spender(`${commitment.getId()}:${index}`);
  }
  await world.mine(1);
  const dues = [amountSat(offered.expired), amountSat(received.fulfilled), toSatFloor(channel.localMsat)];
  expect(await world.finish(commitment, before)).toEqual(dues);
  await world.mine(DEPTH);
  for (const { payer, fulfilled, expired, dust } of [offered, received]) {
    const outcomes = await Promise.all([fulfilled, expired, dust].map((each) => world.outcome(payer, each)));
    expect(outcomes).toEqual(['succeeded', 'failed', 'failed']);
  }
}

/** Fees rise after the peer has broadcast its commitment, and the peer does nothing about that. */
async function withoutCoins(world: ZeroFeeWorld): Promise<void> {
  await world.open('foreign');
  const held = await world.hold('foreign', 40_000_000n);
  const channel = await world.atRest(1);
  const before = await world.wallet();
  expect(before.totalSat).toBe(0n);
  const commitment = await world.forceClose('foreign', channel);
  const outpointOf = (amountSat: bigint): string =>
    `${commitment.getId()}:${commitment.outs.findIndex(({ value }) => value === amountSat)}`;
  const { fees } = world.site.bitcoind.ofRunnel;
  await world.whilePeerSleeps(async () => {
    fees.satPerKw = 3 * FEERATE_PER_KW;
    await held.settle();
    for (let block = 0; block < 4; block++) {
      await world.chain.rpc.call('generateblock', ['raw(51)', []]);
      await world.synced();
    }
    const child = await world.spender(outpointOf(200_000n));
    const spent = child.ins.map(({ hash, index }) => `${displayTxid(hash)}:${index}`);
    expect(spent).toEqual([outpointOf(0n), outpointOf(200_000n)]);
    await world.mine(1);
    await world.spender(outpointOf(40_000n));
    await world.mine(1);
  });
  fees.satPerKw = FEERATE_PER_KW;
  expect(await world.finish(commitment, before)).toEqual([40_000n, 200_000n]);
  expect(await world.outcome('foreign', held)).toBe('succeeded');
}

/** eclair does not close a zero-fee channel for an `error`, so only Runnel's commitment can end it. */
async function untilDeposit(world: ZeroFeeWorld): Promise<void> {
  const { client } = world.runnel;
  // The wallet keeps its fee reserve until the earlier channel is closed.
  await world.mine(defaultPolicy.irrevocableDepth);
  await client.withdraw({ address: await world.peer.newAddress(), all: true });
  await world.mine(1);
  await world.open('foreign');
  const { fundingOutpoint } = await world.atRest();
  expect((await world.wallet()).totalSat).toBe(0n);
  await client.close({ ...world.ref, force: true });
  await world.mine(2);
  expect((await world.channel()).closing?.confirmations ?? 0).toBe(0);
  await world.giveCoins('runnel');
  const commitment = await world.spender(fundingOutpoint!);
  await world.mine(1);
  expect((await world.channel()).closing).toMatchObject({ kind: 'local', txid: commitment.getId() });
  await eventually(async () => {
    await world.mine(TO_SELF_DELAY);
    expect(await client.pending()).toMatchObject({ totals: { limboSat: 0n } });
  });
  await balancedBooks(client);
}

async function expectAuditVerifies({ runnel: { client }, ref }: ZeroFeeWorld): Promise<void> {
  let text = '';
  const readPage = (from: number, limit: number) => client.journal({ ...ref, from, limit });
  await writeAuditFile(await client.audit(ref), readPage, (more) => (text += more));
  expect(verifyTexts(text.trimEnd().split('\n')).failure).toBeUndefined();
}

async function peerCheats(world: ZeroFeeWorld): Promise<void> {
  const { peer } = world;
  await world.open('foreign');
  const held = await world.hold('foreign', 50_000_000n);
  const channel = await world.atRest(1);
  await world.whilePeerSleeps(async () => replaceFolder(peer.dataDir, `${peer.dataDir}-kept`));
  await held.settle();
  await world.atRest();
  const before = await world.wallet();
  await Promise.all([world.runnel.stop(), peer.kill()]);
  replaceFolder(`${peer.dataDir}-kept`, peer.dataDir);
  await peer.start();
  await eventually(async () => expect(await peer.channel()).toBeDefined());
  const commitment = await world.forceClose('foreign', channel);
  await world.mine(1);
  await world.runnel.restart();
  await world.spender(`${commitment.getId()}:${commitment.outs.length - 1}`);
  await world.mine(1);
  expect(sumOf(await world.finish(commitment, before))).toBe(channel.capacitySat);
}

async function runnelCheats(world: ZeroFeeWorld): Promise<void> {
  const { runnel } = world;
  const { dataDir } = runnel.options;
  await world.open('runnel');
  const held = await world.hold('runnel', 50_000_000n);
  const channel = await world.atRest(1);
  const before = await world.wallet();
  await runnel.stop();
  replaceFolder(dataDir, `${dataDir}-kept`);
  await runnel.restart();
  await world.linked();
  await held.settle();
  await world.atRest();
  // The peer has the revocation once it has answered a further payment.
  await world.pay('runnel', 1_000n);
  await runnel.stop();
  replaceFolder(`${dataDir}-kept`, dataDir);
  const commitment = await world.whilePeerSleeps(async () => {
    await runnel.restart();
    const revoked = await world.forceClose('runnel', channel);
    await world.mine(1);
    return revoked;
  });
  await world.synced();
  await world.spender(`${commitment.getId()}:${commitment.outs.length - 1}`);
  await world.mine(1);
  expect(await world.finish(commitment, before)).toEqual([]);
}
