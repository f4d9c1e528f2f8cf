/** Runnel and lnd have two channels with each other, and lnd has a third with an LDK node. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { sumOf } from '../../protocols/units.ts';
import { Traffic } from '../../scripts/bench/splice/traffic.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { eventually } from '../harness/foreign/eventually.ts';
import { atRest, commitmentDues, finish, intoBlock, wallets } from '../harness/foreign/foreign-endings.ts';
import { foreignPays, foreignPaysInvoice, outcomeOf, runnelPays } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld, type RunnelChannel, type Side } from '../harness/foreign/foreign-world.ts';
import { hashOf } from '../harness/foreign/invoice-hash.ts';
import { balancedBooks, balancesOf, TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { lnd as program } from '../harness/foreign/programs.ts';
import { holdAt } from '../harness/foreign/zero-fee-peers.ts';

const SIDES: readonly Side[] = ['runnel', 'foreign'];
const AMOUNT_MSAT = 2_000_123n;

describe.skipIf(program.path === undefined || bitcoind === undefined)(
  'payments with lnd',
  { timeout: TIMEOUT_MS },
  () => {
    let world: ForeignWorld;
    let lnd: Lnd;
    const channels: RunnelChannel[] = [];

    beforeAll(async () => {
      world = await ForeignWorld.start(program);
      lnd = world.foreign as Lnd;
      await world.openBeyond('foreign');
      for (const opener of SIDES) channels.push(await world.open(opener));
      await world.gossipArrives();
    }, TIMEOUT_MS);
    afterAll(() => world?.stop(), TIMEOUT_MS);

    /** Resolves with Runnel's balance in both channels, once lnd agrees. */
    async function balanceMsat(): Promise<bigint> {
      for (const channel of channels) await world.balancesAgree(channel);
      return sumOf(await balancesOf(world.runnel.client));
    }

    it('succeed in both directions by MPP, if no single channel can carry them', async () => {
      const beforeMsat = await balanceMsat();
      await runnelPays(world, 800_000_000n);
      await balanceMsat();
      await foreignPays(world, 1_200_000_000n);
      expect(await balanceMsat()).toBe(beforeMsat + 400_000_000n);
    });

    it.each(SIDES.flatMap((from) => [true, false].map((isSettled) => ({ from, isSettled }))))(
      'of the $from node wait at a hold invoice until its payee decides (settled: $isSettled)',
      async ({ from, isSettled }) => {
        const { client } = world.runnel;
        const beforeMsat = await balanceMsat();
        const { invoice, isHeld, settle, cancel } = await (from === 'runnel'
          ? lnd.hold(AMOUNT_MSAT)
          : holdAt(client, AMOUNT_MSAT));
        const outcome = () => outcomeOf(world, { from, amountMsat: AMOUNT_MSAT, hash: hashOf(invoice) });
        await (from === 'runnel' ? client.pay({ invoice, timeoutSeconds: 1 }) : lnd.pay(invoice));
        await expect.poll(isHeld).toBe(true);
        expect(await outcome()).toBe('inFlight');
        await (isSettled ? settle() : cancel());
        await expect.poll(outcome).toBe(isSettled ? 'succeeded' : 'failed');
        const paidMsat = isSettled ? AMOUNT_MSAT : 0n;
        expect(await balanceMsat()).toBe(beforeMsat + (from === 'runnel' ? -paidMsat : paidMsat));
      },
    );

    it('under load leave exact balances after two kills and a stop of Runnel, and a kill of lnd', async () => {
      const { runnel } = world;
      const beforeMsat = await balanceMsat();
      const hashes: Record<Side, string[]> = { runnel: [], foreign: [] };
      async function pay(from: Side): Promise<undefined> {
        const amountMsat = AMOUNT_MSAT;
        const invoice =
          from === 'runnel' ? await lnd.invoice(amountMsat) : (await runnel.client.invoice({ amountMsat })).invoice;
        hashes[from].push(hashOf(invoice));
        await (from === 'runnel' ? runnel.client.pay({ invoice }) : foreignPaysInvoice(world, invoice));
      }
      for (const [side, end] of [
        ['runnel', () => runnel.kill()],
        ['runnel', () => runnel.stop()],
        ['foreign', () => lnd.process.kill()],
        ['runnel', () => runnel.kill()],
      ] as const) {
        const traffic = new Traffic([...SIDES, ...SIDES, ...SIDES].map((from) => () => pay(from)));
        await traffic.pass(30);
        expect(traffic.failures).toEqual([]);
        await end();
        const stopped = traffic.stop();
        await world.startNode(side);
        await world.linked();
        await stopped;
      }
      const afterMsat = await balanceMsat();
      let numNet = 0n;
      for (const paymentHash of hashes.foreign) {
        const isPaid = (await runnel.client.invoices({ paymentHash })).invoices[0]!.status === 'paid';
        if (isPaid) expect((await lnd.payment(paymentHash)).status).toBe('succeeded');
        numNet += BigInt(isPaid);
      }
      for (const paymentHash of hashes.runnel) {
        const { state } = (await lnd.call('GET', `/v1/invoice/${paymentHash}`)) as { state: string };
        if (state === 'SETTLED') expect((await runnel.client.payment({ paymentHash })).status).toBe('succeeded');
        numNet -= BigInt(state === 'SETTLED');
      }
      expect(afterMsat - beforeMsat).toBe(numNet * AMOUNT_MSAT);
      await balancedBooks(runnel.client);
    });

    it('are kept if Runnel starts from an old copy of its folder, since it lets lnd close', async () => {
      const { channelId } = channels.pop()!;
      const [other] = channels;
      await world.runnel.client.close({ channel: other!.channelId });
      await intoBlock(world);
      await world.stopNode('runnel');
      world.keepData('runnel');
      await world.startNode('runnel');
      await eventually(() => foreignPays(world, 50_000_000n));
      await world.balancesAgree({ channelId });
      const started = { channel: await atRest(world, channelId, 0), underway: [], walletsBefore: await wallets(world) };
      await world.stopNode('runnel');
      world.goBackToKeptData('runnel');
      await world.startNode('runnel');
      await intoBlock(world);
      await finish(world, started, commitmentDues(world, started, 'foreign'));
    });
  },
);
