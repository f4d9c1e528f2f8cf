/** Runnel pays the invoices in which lnd hides behind blinded paths. Both have a channel with an LDK node too. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { parseScid } from '../../protocols/gossip/short-channel-id.ts';
import { decodeInvoice } from '../../protocols/invoice/decode.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { ForeignWorld, type RunnelChannel } from '../harness/foreign/foreign-world.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { lnd as program } from '../harness/foreign/programs.ts';

const WAIT_MS = 150_000;
const AMOUNT = 12_345_678n;

describe.skipIf(program.path === undefined || bitcoind === undefined)("Runnel pays lnd's blinded invoices", () => {
  let world: ForeignWorld;
  let lnd: Lnd;
  let direct: RunnelChannel;
  /** These short channel ids are in decimal, as lnd wants them. */
  let fromRunnel: string, fromLdk: string;

  beforeAll(async () => {
    world = await ForeignWorld.start(program);
    lnd = world.foreign as Lnd;
    const { near } = world.ldks;
    direct = await world.open('runnel');
    await lnd.connect(near.nodeId, near.address);
    await lnd.open({ nodeId: near.nodeId, fundingSat: 1_000_000n, pushMsat: 500_000_000n });
    await world.openBeyond('runnel');
    await waitUntil('lnd knows the policies of both channels that lead to it', WAIT_MS, async () => {
      const { channels } = await world.runnel.client.graph();
      const idWith = (peer: string) =>
        channels.find(({ node1, node2 }) => [lnd.nodeId, peer].every((id) => id === node1 || id === node2))
          ?.shortChannelId;
      const ids = [idWith(world.runnel.id), idWith(near.nodeId)].filter((id) => id !== undefined);
      [fromRunnel = '', fromLdk = ''] = ids.map((id) => `${parseScid(id)}`);
      const known = await Promise.all(ids.map((id) => lnd.policiesOf(id)));
      return known.join() === '2,2' ? undefined : `it knows ${known.join()}`;
    });
  });
  afterAll(() => world?.stop());

  /** Makes an invoice whose path has so many hops after its first node, and comes over that channel, if any. */
  async function blinded(hops: number, channel?: string, more: object = {}): Promise<string> {
    const real = channel === undefined ? { min_num_real_hops: 0 } : { incoming_channel_list: [channel] };
    const omitted = channel === undefined ? [world.runnel.id, world.ldks.near.nodeId] : [];
    const config = {
      num_hops: hops,
      max_num_paths: 1,
      node_omission_list: omitted.map((id) => Buffer.from(id, 'hex').toString('base64')),
      ...real,
    };
    const asked = { value_msat: `${AMOUNT}`, is_blinded: true, blinded_path_config: config, ...more };
    return z.object({ payment_request: z.string() }).parse(await lnd.call('POST', '/v1/invoices', asked))
      .payment_request;
  }

  /** Pays, and checks that lnd has at least the amount: it keeps the fees of its padding hops. */
  async function pay(invoice: string) {
    const payment = await world.runnel.client.pay({ invoice });
    expect(payment.failure).toBeUndefined();
    expect(payment).toMatchObject({ status: 'succeeded', blinded: true, amountMsat: AMOUNT });
    const seen = z
      .object({ state: z.string(), amt_paid_msat: z.string().transform(BigInt) })
      .parse(await lnd.call('GET', `/v1/invoice/${payment.paymentHash}`));
    expect(seen.state).toBe('SETTLED');
    expect(seen.amt_paid_msat).toBeGreaterThanOrEqual(AMOUNT);
    await world.balancesAgree(direct);
    const { route } = payment.attempts.at(-1)!;
    return { feeMsat: payment.feeMsat, nodes: route.hops.map(({ nodeId }) => nodeId), ...route.blindedPath };
  }

  function feeOfPath(invoice: string): bigint {
    const { feeBaseMsat, feeProportionalMillionths } = decodeInvoice(invoice).blindedPaths![0]!.payInfo;
    return feeBaseMsat + (AMOUNT * BigInt(feeProportionalMillionths)) / 1_000_000n;
  }

  it('over a path of lnd alone', async () => {
    expect(await pay(await blinded(0))).toEqual({ feeMsat: 0n, nodes: [lnd.nodeId], index: 0, hiddenHops: 0 });
  });

  it('over a path that lnd begins and pads, of an invoice that expires within a block', async () => {
    const invoice = await blinded(2, undefined, { expiry: '120' });
    expect(await pay(invoice)).toEqual({ feeMsat: feeOfPath(invoice), nodes: [lnd.nodeId], index: 0, hiddenHops: 2 });
  });

  it('next to the introduction node', async () => {
    const invoice = await blinded(1, fromLdk);
    const nodes = [world.ldks.near.nodeId];
    expect(await pay(invoice)).toEqual({ feeMsat: feeOfPath(invoice), nodes, index: 0, hiddenHops: 1 });
  });

  it('as the introduction node, without a fee', async () => {
    const paid = await pay(await blinded(1, fromRunnel));
    expect(paid).toEqual({ feeMsat: 0n, nodes: [lnd.nodeId], index: 0, hiddenHops: 0 });
  });

  it('as the introduction node of a padded path, for what the padding asks', async () => {
    const invoice = await blinded(3, fromRunnel);
    const paid = await pay(invoice);
    expect(paid).toMatchObject({ nodes: [lnd.nodeId], hiddenHops: 2 });
    expect(paid.feeMsat).toBeLessThan(feeOfPath(invoice));
  });

  it.each([
    ['next to', () => fromLdk],
    ['as', () => fromRunnel],
  ])('and blames no channel for a canceled invoice, %s the introduction node', async (_, channel) => {
    const invoice = await blinded(1, channel());
    const hash = Buffer.from(decodeInvoice(invoice).paymentHash).toString('base64');
    await lnd.call('POST', '/v2/invoices/cancel', { payment_hash: hash });
    expect(await world.runnel.client.pay({ invoice })).toMatchObject({
      status: 'failed',
      attempts: [{ failure: { code: 'invalid_onion_blinding' }, learnt: [{ kind: 'excluded', blindedPath: 0 }] }],
    });
  });
});
