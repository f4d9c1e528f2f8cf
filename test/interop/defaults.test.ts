/**
 * lnd and Core Lightning run with their default settings here, and pay each other through Runnel. Runnel has two
 * channels with each, and nothing to send in the larger one.
 */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { sumOf } from '../../protocols/units.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { forEachLimited } from '../../src/devnet/cluster/wait.ts';
import type { Output } from '../../src/sdk/client/client.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { askedCases } from '../harness/effort.ts';
import { CoreLightning } from '../harness/foreign/core-lightning.ts';
import { foreignPaysInvoice } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld, type RunnelChannel } from '../harness/foreign/foreign-world.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import * as programs from '../harness/foreign/programs.ts';

/** So many payments go each way. */
const PAYMENTS = askedCases ?? 40;
const AT_ONCE = 8;
const TIMEOUT_MS = 400_000 + 2_000 * PAYMENTS;
const PATIENCE = { timeout: 150_000, interval: 500 };
/** What 2,000 payments bring to Runnel's side stays below the reserve of this channel, so it stays drained. */
const DRAINED = { fundingSat: 16_000_000n, pushMsat: 0n };
const FULL_SAT = 1_000_000n;

/** Every twentieth payment is above dust. */
const amountOf = (index: number): bigint => (index % 20 === 0 ? 600_000n : 1_000n + BigInt((index * 7_919) % 49_000));

/** Does what `expect.poll` does, which hooks cannot use. */
const eventually = (check: () => Promise<void>): Promise<void> => vi.waitFor(check, PATIENCE);

const isThere = [programs.lnd.path, programs.coreLightning.path, bitcoind].every((path) => path !== undefined);

describe.skipIf(!isThere)('lnd and Core Lightning at their defaults', { timeout: TIMEOUT_MS }, () => {
  let world: ForeignWorld;
  let lnd: Lnd;
  let cln: CoreLightning;
  let between: NodeProcess;
  let drainedToLnd: RunnelChannel;

  beforeAll(async () => {
    world = await ForeignWorld.start(programs.lnd);
    lnd = world.foreign as Lnd;
    await world.connect();
    await world.startForeign({
      ...programs.coreLightning,
      start: async (options) => (cln = await CoreLightning.start(options, [])),
    });
    between = await world.startRunnel('between');
    // These coins can be spent 100 blocks later.
    await world.chain.mine(1, (await between.client.newaddress()).address);
    await world.chain.mine(1, await cln.newAddress());
    await mine(100);
  }, TIMEOUT_MS);
  afterAll(() => world?.stop(), TIMEOUT_MS);

  async function mine(blocks: number): Promise<void> {
    await world.mine(blocks);
    await eventually(async () => expect(await cln.height()).toBe(await world.chain.height()));
  }

  async function confirm(txid: string, blocks: number): Promise<void> {
    await eventually(async () => expect(await world.chain.mempool()).toContain(txid));
    await mine(blocks);
  }

  async function allForwards(): Promise<Output<'forwards'>['forwards']> {
    const all: Output<'forwards'>['forwards'] = [];
    let cursor: string | undefined;
    do {
      const { forwards, next } = await world.runnel.client.forwards({ limit: 1_000, cursor });
      all.push(...forwards);
      cursor = next;
    } while (cursor !== undefined);
    return all;
  }

  it('lnd pays the blinded invoice of a private node, through a peer that is private too', async () => {
    const hidden = await world.startRunnel('hidden');
    await between.client.connect({ nodeId: lnd.nodeId, address: lnd.address });
    const asked = { node_pubkey: Buffer.from(between.id, 'hex').toString('base64'), local_funding_amount: '100000' };
    await lnd.call('POST', '/v1/channels', { ...asked, private: true, sat_per_vbyte: '2' });
    await between.client.connect({ nodeId: hidden.id, address: `127.0.0.1:${hidden.options.lightningPort}` });
    await between.client.open({ nodeId: hidden.id, amountSat: 100_000n, private: true });
    await expect.poll(() => world.chain.mempool(), PATIENCE).toHaveLength(2);
    await mine(6);
    const blinded = () => hidden.client.invoice({ amountMsat: 100_000n, blind: true });
    await expect.poll(async () => (await blinded()).hidden, PATIENCE).toBe(true);
    await expect.poll(async () => (await lnd.channels()).map(({ isUsable }) => isUsable), PATIENCE).toEqual([true]);
    expect(await foreignPaysInvoice(world, (await blinded()).invoice!)).toMatchObject({ status: 'succeeded' });
    await Promise.all([hidden.stop(), between.stop()]);
  });

  it("nodes that are connected to lnd alone learn Runnel's policy", async () => {
    drainedToLnd = await world.open('foreign', DRAINED);
    const observer = await world.startRunnel('observer');
    await observer.client.connect({ nodeId: lnd.nodeId, address: lnd.address });
    await cln.connect(lnd.nodeId, lnd.address);
    const heard = async () => (await observer.client.graph()).channels.filter((each) => each.policy1 && each.policy2);
    await expect.poll(heard, PATIENCE).toHaveLength(1);
    await expect.poll(() => cln.policiesOf(drainedToLnd.shortChannelId!), PATIENCE).toBe(2);
    expect((await observer.client.peers()).peers.map(({ nodeId }) => nodeId)).toEqual([lnd.nodeId]);
    await observer.stop();
  });

  describe('with a drained channel beside a full one', () => {
    let withLnd: RunnelChannel[];
    let withCln: RunnelChannel[];

    beforeAll(async () => {
      const { client, id } = world.runnel;
      await client.connect({ nodeId: cln.nodeId, address: cln.address });
      // Core Lightning cannot know this channel, so it names the drained one.
      const { fundingTxid } = await client.open({ nodeId: lnd.nodeId, amountSat: FULL_SAT, private: true });
      await confirm(fundingTxid, 1);
      await confirm(await cln.open({ nodeId: id, ...DRAINED }), 1);
      await confirm((await client.open({ nodeId: cln.nodeId, amountSat: FULL_SAT })).fundingTxid, 6);
      withLnd = [drainedToLnd, await world.usable(fundingTxid)];
      const channels = async () => (await client.channels({ nodeId: cln.nodeId })).channels;
      await eventually(async () => expect(await channels()).toMatchObject([{ state: 'normal' }, { state: 'normal' }]));
      const ordered = (await channels()).sort((a, b) => Number(b.capacitySat - a.capacitySat));
      withCln = await Promise.all(ordered.map(({ channelId }) => client.channel({ channel: channelId })));
      // Of two channels, lnd names the dearer one.
      await client.setpolicy({ channel: withCln[0]!.channelId, feeBaseMsat: 1_001n });
      for (const { shortChannelId } of withCln)
        await eventually(async () => expect(await lnd.policiesOf(shortChannelId!)).toBe(2));
    }, TIMEOUT_MS);

    /** Makes the payments, and checks that no attempt failed although some named the drained channel. */
    async function payAll([drained, full]: readonly RunnelChannel[], pay: (amountMsat: bigint) => Promise<void>) {
      const amounts = Array.from({ length: PAYMENTS }, (_, index) => amountOf(index));
      await forEachLimited(amounts, AT_ONCE, pay);
      await expect
        .poll(async () => (await world.runnel.client.forwards({ status: 'inFlight' })).total, PATIENCE)
        .toBe(0);
      const forwards = await allForwards();
      expect(forwards.filter(({ status }) => status !== 'settled')).toEqual([]);
      const sent = forwards.map(({ outgoing }) => outgoing).filter(({ channelId }) => channelId === full!.channelId);
      expect(sumOf(sent.map(({ amountMsat }) => amountMsat))).toBe(sumOf(amounts));
      expect(sent.map(({ requestedShortChannelId }) => requestedShortChannelId)).toContain(drained!.shortChannelId);
      expect((await world.runnel.client.books({})).isBalanced).toBe(true);
      const moved = sent.filter(({ requestedShortChannelId }) => requestedShortChannelId !== undefined);
      return `${amounts.length} payments in ${sent.length} forwards, of which ${moved.length} named the drained channel`;
    }

    it(`lnd pays Core Lightning ${PAYMENTS} times without a failure`, async ({ annotate }) => {
      const ended = z.object({ status: z.string(), failure_reason: z.string() });
      const terms = { timeout_seconds: 60, fee_limit_msat: '5000', no_inflight_updates: true };
      const summary = await payAll(withCln, async (amountMsat) => {
        const asked = { payment_request: await cln.invoice(amountMsat), ...terms };
        const result = ended.parse(await lnd.call('POST', '/v2/router/send', asked));
        expect(result).toEqual({ status: 'SUCCEEDED', failure_reason: 'FAILURE_REASON_NONE' });
      });
      await annotate(summary);
    });

    it(`Core Lightning pays lnd ${PAYMENTS} times without a failure`, async ({ annotate }) => {
      const summary = await payAll(withLnd, async (amountMsat) => {
        const paid = await cln.call('pay', { bolt11: await lnd.invoice(amountMsat) }, z.object({ status: z.string() }));
        expect(paid).toEqual({ status: 'complete' });
      });
      await annotate(summary);
    });
  });
});
