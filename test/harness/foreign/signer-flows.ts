/** A Runnel node whose keys are in a validating signer opens, uses and closes channels with a foreign node. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { bitcoind } from '../chain/bitcoind.ts';
import { untilSigning } from '../cluster/signer.ts';
import { USUAL_SAT_PER_KW } from './foreign-bitcoind.ts';
import { atRest, begin, commitmentDues, finish, finishMutualEnd, intoBlock } from './foreign-endings.ts';
import { playForcedEnd, playMutualEnd, wallets, type PendingHtlc } from './foreign-endings.ts';
import type { ForeignNode } from './foreign-node.ts';
import type { ForeignOffers } from './foreign-offers.ts';
import { claim, foreignPays, foreignPaysInvoice, hold, outcomeOf, runnelPays } from './foreign-payments.ts';
import { ForeignWorld, otherSide, type RunnelChannel, type Side } from './foreign-world.ts';
import type { ForeignProgram } from './programs.ts';

const WAIT_MS = 150_000;
const SIDES: readonly Side[] = ['runnel', 'foreign'];
const satPerKw = { runnel: USUAL_SAT_PER_KW, foreign: USUAL_SAT_PER_KW };
/** The forwards of the foreign node are large enough to be covered. */
const HTLCS: readonly PendingHtlc[] = [
  { from: 'runnel', amountMsat: 21_000_000n, isClaimed: true },
  { from: 'runnel', amountMsat: 22_000_000n, isClaimed: false },
  { from: 'foreign', amountMsat: 23_000_000n, isClaimed: true },
  { from: 'foreign', amountMsat: 24_000_000n, isClaimed: false },
];

export interface SignerPeer {
  /** The program's arguments for each kind of cooperative close. */
  readonly closeArgs: Readonly<Record<'legacy' | 'simple', readonly string[]>>;
  readonly offersOf?: (foreign: ForeignNode) => ForeignOffers;
}

export function signerFlows(program: ForeignProgram, { closeArgs, offersOf }: SignerPeer): void {
  const isMissing = program.path === undefined || bitcoind === undefined;
  const start = (args: readonly string[]): Promise<ForeignWorld> =>
    ForeignWorld.start(program, args, [], { hasSigner: true });

  describe.skipIf(isMissing)(`a node with a signer, and ${program.name}`, () => {
    let world: ForeignWorld;

    beforeAll(async () => {
      world = await start(closeArgs.legacy);
      await world.openBeyond('runnel', 'foreign');
    });
    afterAll(() => world?.stop());

    describe.each(SIDES)('in a channel that the %s node opens', (opener) => {
      let channel: RunnelChannel;

      it('pay each other, and forward for each other', async () => {
        const { runnel, ldks } = world;
        channel = await world.open(opener);
        await world.gossipArrives();
        for (const amountMsat of [1_000n, 25_000_001n]) {
          await runnelPays(world, amountMsat);
          await foreignPays(world, amountMsat);
          const paid = await runnel.client.pay({ invoice: await ldks.far.invoice({ amountMsat }) });
          const forwarded = await foreignPaysInvoice(world, await ldks.near.invoice({ amountMsat }));
          expect([paid, forwarded]).toMatchObject([{ status: 'succeeded' }, { status: 'succeeded' }]);
        }
        await world.balancesAgree(channel);
      });

      it.runIf(offersOf !== undefined)("pay each other's offers", async () => {
        const { runnel, foreign } = world;
        const [theirs, amountMsat] = [offersOf!(foreign), 12_345_678n];
        const invoice = await theirs.offer(amountMsat, foreign.nodeId);
        expect(await runnel.client.pay({ invoice })).toMatchObject({ status: 'succeeded' });
        await theirs.pay((await runnel.client.offer({ amountMsat, description: 'tea' })).offer, amountMsat);
        await world.balancesAgree(channel);
      });

      it('settle the HTLCs whose preimages arrive while the signer is killed', async () => {
        const held = [await hold(world, 'runnel', 31_000_000n), await hold(world, 'foreign', 32_000_000n)];
        await world.signer!.kill();
        for (const each of held) claim(world, each);
        await expect.poll(async () => (await world.runnel.client.getinfo()).signer?.numRequests).toBeGreaterThan(0);
        await world.signer!.restart();
        await waitUntil('both payments have succeeded', WAIT_MS, async () => {
          const outcomes = await Promise.all(held.map((each) => outcomeOf(world, each)));
          return outcomes.every((outcome) => outcome === 'succeeded') ? undefined : outcomes.join(', ');
        });
        await untilSigning(world.runnel.client);
        await world.balancesAgree(channel);
        for (const ldk of Object.values(world.ldks)) ldk.holdPayments(false);
      });

      it('close with closing_signed, which the other side begins', async () => {
        const rested = await atRest(world, channel.channelId, 0);
        const started = { channel: rested, underway: [], walletsBefore: await wallets(world) };
        if (opener === 'foreign') await world.runnel.client.close({ channel: channel.channelId });
        else await world.foreign.close(channel.fundingOutpoint!);
        await finishMutualEnd(world, started, { opener, satPerKw, expected: { isSimple: false, payer: opener } });
      });
    });

    it.each(SIDES)('resolve HTLCs on chain when the %s node force closes, and the signer is killed', (closer) =>
      playForcedEnd(world, { opener: closer, closer, htlcs: HTLCS, isKilled: true }),
    );

    it('have caused no refusal so far', async () => {
      expect((await world.signer!.report()).alarms).toEqual([]);
    });
  });

  describe.skipIf(isMissing)(`a node with a signer, and ${program.name} alone`, () => {
    let world: ForeignWorld;

    beforeAll(async () => void (world = await start(closeArgs.simple)));
    afterAll(() => world?.stop());

    it.each(SIDES)('close with option_simple_close, which the %s node begins and raises', (beginner) => {
      const raise = beginner === 'runnel' ? { bumpedSatPerKw: 5_000 } : { raisedSatPerVbyte: 20 };
      const expected = { isSimple: true, payer: beginner };
      return playMutualEnd(world, { opener: otherSide(beginner), beginner, satPerKw, ...raise, expected });
    });

    it.each(['node', 'signer'])('get their funds after the %s is restored from the channel backup', async (lost) => {
      const started = await begin(world, 'runnel');
      if (lost === 'node') await world.stopNode('runnel').then(() => world.restore('runnel'));
      else await world.signer!.restore(world.runnel.options.dataDir).then(() => world.signer!.restart());
      await intoBlock(world);
      await finish(world, started, commitmentDues(world, started, 'foreign'));
    });
  });
}
