/**
 * Offers go both ways between Runnel and Core Lightning or eclair. The line is ann – runnel – foreign – hidden, of which
 * only the foreign node is no Runnel.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import type { CoreLightning } from '../harness/foreign/core-lightning.ts';
import { coreLightningOffers, eclairOffers, type ForeignOffers } from '../harness/foreign/foreign-offers.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { coreLightning, eclair } from '../harness/foreign/programs.ts';
import { lightningAddress } from '../harness/ldk/nodes.ts';

const WAIT_MS = 90_000;
const AMOUNT = 12_345_678n;

const peers = [
  // Core Lightning hides only while it has no announced channel.
  { program: coreLightning, offersOf: coreLightningOffers, beginsUnannounced: true },
  // eclair's path over an unannounced channel has its own alias, which its peer does not forward by.
  { program: eclair, offersOf: eclairOffers, beginsUnannounced: false },
];

for (const { program, offersOf, beginsUnannounced } of peers)
  describe.skipIf(program.path === undefined || bitcoind === undefined)(`offers with ${program.name}`, () => {
    let world: ForeignWorld;
    let theirs: ForeignOffers;
    let ann: NodeProcess, hidden: NodeProcess;

    /** Opens a channel with money on both sides, and resolves when the opener can use it. */
    async function open(from: NodeProcess, nodeId: string, address: string, isPrivate: boolean): Promise<void> {
      await from.client.connect({ nodeId, address });
      const terms = { nodeId, amountSat: 1_000_000n, pushMsat: 400_000_000n, private: isPrivate };
      const { channelId } = await from.client.open(terms);
      await world.mine(8);
      await waitUntil('the channel is usable', WAIT_MS, async () => {
        const { state, policies } = await from.client.channel({ channel: channelId });
        return state === 'normal' && policies?.remote !== undefined ? undefined : `it is ${state}`;
      });
    }

    /** Waits until the foreign node and the Runnel nodes know so many announced channels, and each other's features. */
    async function gossipArrives(count: number, ...nodes: NodeProcess[]): Promise<void> {
      await waitUntil('all know the announced channels', WAIT_MS, async () => {
        for (const { client, name } of nodes) {
          const { channels, nodes: known } = await client.graph();
          if (channels.length < count || known.some(({ alias }) => alias === undefined)) return `${name} does not`;
          for (const { shortChannelId } of channels)
            if ((await world.foreign.policiesOf(shortChannelId)) < 2) return `${program.name} does not`;
        }
        return (await world.foreign.aliasOf(ann.id)) === undefined ? `${program.name} does not know ann` : undefined;
      });
    }

    /** Returns the nodes at which the blinded paths of a payment began. */
    async function pay(payer: NodeProcess, offer: string): Promise<(string | undefined)[]> {
      const { paymentHash, ...paid } = await payer.client.pay({ invoice: offer });
      expect(paid).toMatchObject({ status: 'succeeded', amountMsat: AMOUNT });
      const { attempts } = await payer.client.payment({ paymentHash });
      return attempts.map(({ route }) => route.hops.at(-1)?.nodeId);
    }

    async function isPaidByForeign(payee: NodeProcess, times: number): Promise<void> {
      const { offer, offerId } = await payee.client.offer({ amountMsat: AMOUNT, description: 'coffee' });
      for (let time = 0; time < times; time++) await theirs.pay(offer, AMOUNT);
      await waitUntil('the offer counts its payments', WAIT_MS, async () => {
        const { uses, receivedMsat } = (await payee.client.offers({ offerId })).offers[0]!;
        return uses === times && receivedMsat >= BigInt(times) * AMOUNT ? undefined : `${uses} of ${receivedMsat}`;
      });
    }

    beforeAll(async () => {
      world = await ForeignWorld.start(program);
      theirs = offersOf(world.foreign);
      [ann, hidden] = [await world.startRunnel('ann'), await world.startRunnel('hidden')];
      await world.runnel.client.withdraw({
        address: (await hidden.client.newaddress()).address,
        amountSat: 3_000_000n,
      });
      await open(world.runnel, ann.id, await lightningAddress(ann), false);
      await open(world.runnel, world.foreign.nodeId, world.foreign.address, beginsUnannounced);
      await gossipArrives(beginsUnannounced ? 1 : 2, world.runnel, ann);
    });
    afterAll(() => world?.stop());

    it('pays their offer again and again, over a blinded path through Runnel', async () => {
      const offer = await theirs.offer(AMOUNT, world.runnel.id);
      expect(await pay(ann, offer)).toEqual([world.runnel.id]);
      expect(await pay(ann, offer)).toEqual([world.runnel.id]);
      // The payer has the preimage before the forwarder's channels have dropped the HTLC.
      await expect.poll(async () => (await world.runnel.client.forwards({ status: 'settled' })).total).toBe(2);
      expect(await pay(world.runnel, offer)).toHaveLength(1);
    });

    it('is paid by them again and again, as their peer and further away', async () => {
      await isPaidByForeign(world.runnel, 2);
      await isPaidByForeign(ann, 2);
    });

    it.runIf(program === coreLightning)('gives and takes refunds', async () => {
      const foreign = world.foreign as CoreLightning;
      const terms = { amountMsat: AMOUNT, description: 'money back', signed: true };
      const { request } = await world.runnel.client.payout(terms);
      expect(await foreign.call('sendinvoice', { invreq: request, label: 'back' })).toMatchObject({ status: 'paid' });
      const asked = { amount: `${AMOUNT}msat`, description: 'money back' };
      const { bolt12 } = await foreign.call('invoicerequest', asked, z.object({ bolt12: z.string() }));
      expect(await world.runnel.client.sendinvoice({ request: bolt12 })).toMatchObject({ status: 'paid' });
    });

    describe('once they are announced', () => {
      beforeAll(async () => {
        if (beginsUnannounced) await open(world.runnel, world.foreign.nodeId, world.foreign.address, false);
        await open(hidden, world.foreign.nodeId, world.foreign.address, true);
        await gossipArrives(2, world.runnel, ann, hidden);
      });

      it('hides behind them, and is paid through them and by them', async () => {
        const { offer, blinded } = await hidden.client.offer({ amountMsat: AMOUNT, description: 'coffee' });
        expect(blinded).toBe(true);
        for (const first of await pay(ann, offer)) expect([world.foreign.nodeId, world.runnel.id]).toContain(first);
        await isPaidByForeign(hidden, 1);
      });

      // Of the two, only eclair has attribution data.
      it.runIf(program === eclair).each(['settleinvoice', 'cancelinvoice'] as const)(
        "reads their hold times, and Runnel's that they pass on, after %s",
        async (decide) => {
          const { invoice = '', paymentHash } = await hidden.client.holdinvoice({ amountMsat: AMOUNT });
          await world.runnel.client.pay({ invoice, timeoutSeconds: 1 });
          await waitUntil('the payment is held', WAIT_MS, async () => {
            const { status } = (await hidden.client.invoices({ paymentHash })).invoices[0]!;
            return status === 'accepted' ? undefined : status;
          });
          // The payee signs its time at once, and eclair gets the answer only when it runs again.
          process.kill(-world.foreign.process.pid!, 'SIGSTOP');
          try {
            await hidden.client[decide]({ paymentHash });
            await sleep(4_000);
          } finally {
            process.kill(-world.foreign.process.pid!, 'SIGCONT');
          }
          const ours = () => world.runnel.client.payment({ paymentHash });
          await waitUntil('the payment ends', WAIT_MS, async () =>
            (await ours()).status === 'inFlight' ? 'not yet' : undefined,
          );
          // Only a payer that could verify both times holds the delay against eclair's channel.
          const held = (await ours()).attempts.flatMap(({ learnt }) => learnt.filter(({ kind }) => kind === 'held'));
          expect(held).toMatchObject([
            { fromNodeId: world.foreign.nodeId, text: expect.stringContaining('later payments') },
          ]);
        },
      );
    });
  });
