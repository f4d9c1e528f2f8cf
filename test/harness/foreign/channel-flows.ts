/** Channels between Runnel and a foreign node are opened by either side here, and used over lost links and crashes. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { USUAL_SAT_PER_KW } from './foreign-bitcoind.ts';
import { intoBlock } from './foreign-endings.ts';
import {
  claim,
  foreignOutcome,
  foreignPays,
  foreignPaysInvoice,
  hold,
  outcomeOf,
  runnelPays,
  type HeldPayment,
} from './foreign-payments.ts';
import { ForeignWorld, type RunnelChannel, type Side } from './foreign-world.ts';
import type { ForeignProgram } from './programs.ts';

const WAIT_MS = 150_000;
/** Each side has so many in flight. */
const HTLCS = 5;
const AT_ONCE = 40;
/** With anchors a commitment needs no more than 10 sat a virtual byte, whatever the estimate. */
const MAX_COMMITMENT_SAT_PER_KW = 2_500;

export function channelFlows(program: ForeignProgram): void {
  describe('channels that are open', () => {
    let world: ForeignWorld;
    const channels: RunnelChannel[] = [];

    beforeAll(async () => {
      world = await ForeignWorld.start(program, program.keysendArgs);
      await world.openBeyond('runnel', 'foreign');
    });
    afterAll(() => world?.stop());

    describe.each<Side>(['runnel', 'foreign'])('with one that the %s node opens', (opener) => {
      it('are usable, and told to all', async () => {
        channels.push(await world.open(opener));
        await world.gossipArrives();
      });

      it('carry payments both ways, of dust and more, with and without an invoice', async () => {
        for (const amountMsat of [1_000n, 353_999n, 354_000n, 546_000n, 25_000_001n]) {
          await runnelPays(world, amountMsat);
          await foreignPays(world, amountMsat);
        }
        const { runnel, foreign } = world;
        expect(await runnel.client.keysend({ nodeId: foreign.nodeId, amountMsat: 1_234_567n })).toMatchObject({
          status: 'succeeded',
        });
        expect(await foreignOutcome(world, await foreign.keysend(runnel.id, 2_345_678n))).toMatchObject({
          status: 'succeeded',
        });
        for (const channel of channels) await world.balancesAgree(channel);
      });
    });

    it('carry what either forwards for the other', async () => {
      const { runnel, ldks } = world;
      const { near, far } = ldks;
      expect(await runnel.client.pay({ invoice: await far.invoice({ amountMsat: 20_000_000n }) })).toMatchObject({
        status: 'succeeded',
      });
      // Runnel takes 1,000 msat and 100 millionths.
      expect(await foreignPaysInvoice(world, await near.invoice({ amountMsat: 10_000_000n }))).toMatchObject({
        status: 'succeeded',
        feeMsat: 2_000n,
      });
      const { foreign } = world;
      const beyondRunnel = foreign.relaysFirstUpdate
        ? await far.invoice({ amountMsat: 5_000_000n })
        : await foreign.invoice(5_000_000n);
      for (const payment of [
        await near.pay(beyondRunnel),
        await far.pay(await near.invoice({ amountMsat: 5_000_000n })),
      ]) {
        expect(payment.status === 'failed' ? [payment.reason, ...payment.failures] : []).toEqual([]);
      }
      for (const channel of channels) await world.balancesAgree(channel);
    });

    it('pass payments on again as soon as the next peer is back', async () => {
      const {
        runnel,
        ldks: { near },
      } = world;
      const [invoice, again] = [
        await near.invoice({ amountMsat: 3_000_000n }),
        await near.invoice({ amountMsat: 3_000_000n }),
      ];
      await near.stop();
      await waitUntil('Runnel misses the peer', WAIT_MS, async () => {
        const { peers } = await runnel.client.peers();
        return peers.some(({ nodeId, connected }) => nodeId === near.nodeId && connected)
          ? 'it is connected'
          : undefined;
      });
      expect(await foreignPaysInvoice(world, invoice)).toMatchObject({ status: 'failed' });
      expect((await runnel.client.forwards({ status: 'failed', limit: 1 })).forwards).toMatchObject([
        { failureCode: 'channel_disabled' },
      ]);
      await near.restart();
      await world.linked();
      await waitUntil('the payee is paid', WAIT_MS, async () => {
        const { status, failure } = await foreignPaysInvoice(world, again);
        return status === 'succeeded' ? undefined : failure;
      });
      await world.gossipArrives();
    });

    it(`carry ${AT_ONCE} payments each way at once`, async () => {
      const amounts = Array.from({ length: AT_ONCE }, (_, i) => 100_000n + BigInt(i) * 10_001n);
      await Promise.all(
        amounts.flatMap((amountMsat) => [runnelPays(world, amountMsat), foreignPays(world, amountMsat)]),
      );
      for (const channel of channels) await world.balancesAgree(channel);
    });

    it('carry payments when fees rise a hundredfold', async () => {
      await world.setFeerates({ runnel: 100 * USUAL_SAT_PER_KW, foreign: 100 * USUAL_SAT_PER_KW });
      try {
        await runnelPays(world, 5_000_000n);
        await foreignPays(world, 5_000_000n);
        for (const channel of channels) {
          await world.balancesAgree(channel);
          const { opener, feeratePerKw } = await world.runnel.client.channel({ channel: channel.channelId });
          if (opener === 'local') expect(feeratePerKw).toBeLessThanOrEqual(MAX_COMMITMENT_SAT_PER_KW);
        }
      } finally {
        await world.setFeerates({ runnel: USUAL_SAT_PER_KW, foreign: USUAL_SAT_PER_KW });
      }
    });

    it.each([
      ['a lost link', () => world.runnel.client.disconnect({ nodeId: world.foreign.nodeId, force: true })],
      ['a kill -9 of Runnel', () => world.runnel.kill().then(() => world.runnel.restart())],
      ['a kill -9 of the foreign node', () => world.foreign.process.kill().then(() => world.foreign.start())],
    ])('settle the HTLCs of both sides after %s', async (_, interrupt) => {
      const held: HeldPayment[] = [];
      for (let i = 0; i < HTLCS; i++) {
        held.push(await hold(world, 'runnel', 1_000_000n + BigInt(i) * 777_777n));
        held.push(await hold(world, 'foreign', 2_000_000n + BigInt(i) * 777_777n));
      }
      for (const each of held.slice(0, HTLCS)) claim(world, each);
      await interrupt();
      await world.linked();
      for (const each of held.slice(HTLCS)) claim(world, each);
      await waitUntil('all payments have ended', WAIT_MS, async () => {
        const outcomes = await Promise.all(held.map((each) => outcomeOf(world, each)));
        return outcomes.every((outcome) => outcome === 'succeeded') ? undefined : outcomes.join(', ');
      });
      for (const channel of channels) await world.balancesAgree(channel);
    });

    it('carry payments over a new connection while the end of another channel is fresh', async () => {
      const { runnel, foreign } = world;
      const { channelId } = await world.open('runnel');
      await runnel.client.close({ channel: channelId });
      await intoBlock(world);
      await runnel.client.disconnect({ nodeId: foreign.nodeId, force: true });
      for (const { fundingOutpoint = '' } of channels) await world.usable(fundingOutpoint);
      await runnelPays(world, 1_000_000n);
      await foreignPays(world, 1_000_000n);
      // Core Lightning and eclair answer with an error to whoever speaks of the closed channel.
      const { entries } = await runnel.client.journal({ channel: channelId });
      expect(entries.map(({ event }) => event)).not.toContain('error');
      for (const channel of channels) await world.balancesAgree(channel);
    });
  });
}
