/** A light node stands between two lnd nodes, and reads the chain over Bitcoin's P2P protocol. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { eventually } from '../harness/foreign/eventually.ts';
import { foreignOutcome } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { hashOf } from '../harness/foreign/invoice-hash.ts';
import { balancedBooks, TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { lnd } from '../harness/foreign/programs.ts';

describe.skipIf(lnd.path === undefined || bitcoind === undefined)(
  'a light node and lnd',
  { timeout: TIMEOUT_MS },
  () => {
    let world: ForeignWorld;
    let payee: Lnd;

    beforeAll(async () => {
      world = await ForeignWorld.start(lnd, [], [], { isLight: true });
      const { runnel, foreign, chain } = world;
      payee = (await world.startForeign({ ...lnd, name: 'payee' })) as Lnd;
      const { nodeId, address } = payee;
      await world.connect();
      await eventually(async () => expect(await payee.height()).toBe(await chain.height()));
      await runnel.client.connect({ nodeId, address });
      const { channelId, fundingTxid } = await runnel.client.open({ nodeId, amountSat: 1_000_000n });
      await eventually(async () => expect(await chain.mempool()).toContain(fundingTxid));
      await world.open('foreign');
      await eventually(async () => {
        const { shortChannelId } = await runnel.client.channel({ channel: channelId });
        expect(await foreign.policiesOf(shortChannelId!)).toBe(2);
      });
    }, TIMEOUT_MS);
    afterAll(() => world?.stop(), TIMEOUT_MS);

    it.each(['full', 'light'])('a new %s node learns the graph of three nodes from one lnd', async (kind) => {
      const {
        foreign,
        bitcoind: { ofLightNode, ofRunnel },
      } = world;
      const newcomer = await world.startRunnel(kind, kind === 'light' ? ofLightNode : ofRunnel.chain);
      await newcomer.client.connect({ nodeId: foreign.nodeId, address: foreign.address });
      const channel = { policy1: { disabled: false }, policy2: { disabled: false } };
      await eventually(async () => expect((await newcomer.client.graph()).channels).toMatchObject([channel, channel]));
      await newcomer.stop();
    });

    it('the light node forwards a payment that is settled while it is down after a kill', async () => {
      const { runnel, foreign } = world;
      const { invoice, isHeld, settle } = await payee.hold(10_000_000n);
      await foreign.pay(invoice);
      await eventually(async () => expect(await isHeld()).toBe(true));
      await runnel.kill();
      await settle();
      await runnel.restart();
      expect(await foreignOutcome(world, hashOf(invoice))).toMatchObject({ status: 'succeeded', feeMsat: 2_000n });
      await expect.poll(async () => (await runnel.client.forwards({ status: 'settled' })).total).toBe(1);
      await balancedBooks(runnel.client);
    });
  },
);
