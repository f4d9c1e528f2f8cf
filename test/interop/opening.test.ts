/** Runnel and each foreign node open large, promised, private and zero-conf channels with each other. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { coreLightningOpenings, eclairOpenings, lndOpenings, type Kind } from '../harness/foreign/foreign-openings.ts';
import { foreignPays, foreignPaysInvoice, runnelPays } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld, type RunnelChannel, type Side } from '../harness/foreign/foreign-world.ts';
import { coreLightning, eclair, lnd } from '../harness/foreign/programs.ts';

const WAIT_MS = 40_000;
const SIDES: readonly Side[] = ['runnel', 'foreign'];

for (const [program, openings] of [
  [lnd, lndOpenings],
  [coreLightning, coreLightningOpenings],
  [eclair, eclairOpenings],
] as const) {
  describe.skipIf(program.path === undefined || bitcoind === undefined)(`channels with ${program.name}`, () => {
    let world: ForeignWorld;

    async function configure(settings: string): Promise<void> {
      const { runnel } = world;
      await runnel.stop();
      writeFileSync(
        join(runnel.options.dataDir, 'runneld.toml'),
        `[channel]\nmax_funding_sat = 100000000\n${settings}`,
      );
      await runnel.restart();
    }

    beforeAll(async () => {
      world = await ForeignWorld.start(program, openings.args);
      await configure('');
      await world.openBeyond('runnel', 'foreign');
    });
    afterAll(() => world?.stop());

    async function fund(opener: Side, kind: Kind, closeTo?: string): Promise<string> {
      const { runnel, foreign, chain } = world;
      await world.connect();
      const terms = { amountSat: kind.fundingSat, pushMsat: kind.fundingSat * 400n, ...(closeTo && { closeTo }) };
      const flags = { private: kind.isPrivate === true, zeroConf: kind.isZeroConf === true };
      const txid =
        opener === 'foreign'
          ? await openings.open(world, kind)
          : (await runnel.client.open({ nodeId: foreign.nodeId, ...terms, ...flags })).fundingTxid;
      await waitUntil('bitcoind has the funding', WAIT_MS, async () =>
        (await chain.mempool()).includes(txid) ? undefined : 'not yet',
      );
      return txid;
    }

    async function open(opener: Side, kind: Kind, closeTo?: string): Promise<RunnelChannel> {
      const txid = await fund(opener, kind, closeTo);
      if (kind.isZeroConf !== true) await world.mine(8);
      const channel = await world.usable(txid);
      // lnd calls a channel active a moment before its router can use it.
      await waitUntil('the foreign node can pay', WAIT_MS, async () => {
        const { invoice = '' } = await world.runnel.client.invoice({ amountMsat: 1_000_000n, description: '' });
        return (await foreignPaysInvoice(world, invoice)).failure;
      });
      return channel;
    }

    /** Closes the channel together, and resolves with the addresses that a block pays for it. */
    async function close(channel: RunnelChannel): Promise<string[]> {
      const { runnel, chain } = world;
      const id = { channel: channel.channelId };
      await world.balancesAgree(channel);
      await runnel.client.close(id);
      await waitUntil('a block has the close', WAIT_MS, async () => {
        const { state, closingTxid } = await runnel.client.channel(id);
        if (state === 'closing' && closingTxid === undefined) await world.mine(1);
        return closingTxid === undefined ? state : undefined;
      });
      const { closingTxid = '', closing } = await runnel.client.channel(id);
      expect(closing?.kind).toBe('mutual');
      const output = z.object({ scriptPubKey: z.object({ address: z.string() }) }).nullable();
      const outputs = await Promise.all([0, 1].map((index) => chain.rpc.call('gettxout', [closingTxid, index])));
      return outputs.flatMap((each) => output.parse(each)?.scriptPubKey.address ?? []);
    }

    /** Each side forwards to the other by the alias in the other's invoice. */
    async function forwardByAliases({ channelId }: RunnelChannel): Promise<void> {
      const { runnel, ldks } = world;
      const { localScidAlias, remoteScidAlias } = await runnel.client.channel({ channel: channelId });
      const hinted = async (make: () => Promise<string>, alias: string | undefined): Promise<string> => {
        let invoice = '';
        await waitUntil(`an invoice names ${alias}`, WAIT_MS, async () => {
          invoice = await make();
          const { routeHints } = await runnel.client.decode({ invoice });
          const ids = routeHints.flat().map(({ shortChannelId }) => shortChannelId);
          return ids.includes(alias ?? '') ? undefined : `it names [${ids.join()}]`;
        });
        return invoice;
      };
      const ours = async () => (await runnel.client.invoice({ amountMsat: 3_000_000n, description: '' })).invoice ?? '';
      expect(await ldks.far.pay(await hinted(ours, remoteScidAlias))).toMatchObject({ status: 'paid' });
      const theirs = await hinted(() => openings.hintedInvoice(world, 2_000_000n), localScidAlias);
      expect(await ldks.near.pay(theirs)).toMatchObject({ status: 'paid' });
    }

    it.each(SIDES)('go by aliases if the %s node opens a private one', async (opener) => {
      const channel = await open(opener, { fundingSat: 1_000_000n, isPrivate: true });
      expect(channel.channelType).toContain('option_scid_alias');
      await forwardByAliases(channel);
      await close(channel);
    });

    it.each(SIDES)('are large and keep the address that the %s node promises', async (opener) => {
      const closeTo = opener === 'runnel' ? await world.foreign.newAddress() : undefined;
      const channel = await open(opener, { fundingSat: 50_000_000n, promises: true }, closeTo);
      await runnelPays(world, 2n ** 32n + 1n);
      await foreignPays(world, 2n ** 32n + 2n);
      expect(await close(channel)).toContain(closeTo ?? channel.closeTo?.remote);
    });

    it('are zero-conf only once each side trusts the other', async () => {
      const kind = { fundingSat: 1_000_000n, isZeroConf: true };
      await expect(fund('runnel', kind)).rejects.toThrow();
      await openings.trustRunnel(world);
      await expect(fund('foreign', kind)).rejects.toThrow('zero_conf_peers');
      await configure(`zero_conf_peers = ["${world.foreign.nodeId}"]`);
      for (const ldk of Object.values(world.ldks))
        await ldk.until('its channel is back', () => ldk.channels().every(({ isUsable }) => isUsable));
    });

    it.each(SIDES)('are used before any block if the %s node opens them so', async (opener) => {
      // lnd has no hints for a channel that is to be announced.
      const isPrivate = opener === 'runnel';
      const channel = await open(opener, { fundingSat: 1_000_000n, isZeroConf: true, isPrivate });
      expect(channel).toMatchObject({ zeroConf: 'unconfirmed', fundingConfirmations: 0 });
      // Core Lightning 26.06 aborts at the first confirmation if it has less than it was pushed (`channel_record_open`).
      await runnelPays(world, 10_000_000n);
      if (isPrivate) await forwardByAliases(channel);
      await world.mine(8);
      await waitUntil('the channel has its place', WAIT_MS, async () => {
        const { stateValue } = await world.runnel.client.channel({ channel: channel.channelId });
        return JSON.stringify(stateValue).includes(isPrivate ? '"shallow"' : '"announced"')
          ? undefined
          : JSON.stringify(stateValue);
      });
      await runnelPays(world, 1_000_000n);
      await close(channel);
    });
  });
}
