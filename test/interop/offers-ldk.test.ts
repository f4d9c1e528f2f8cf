/**
 * Offers go both ways between Runnel and LDK, and each is the other's introduction node. LDK hides only behind a node
 * with three announced channels, so the hub has that many:
 *
 *     ann ══ hub ── ldk ── hidden        `inner` is a second LDK node, with an unannounced channel to the hub
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseScid } from '../../protocols/gossip/short-channel-id.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import type { LdkNode } from '../harness/ldk/node.ts';
import { Interop } from '../harness/ldk/nodes.ts';

const WAIT_MS = 60_000;
const AMOUNT = 12_345_678n;

describe('offers with LDK', () => {
  let interop: Interop;
  let hub: NodeProcess, ann: NodeProcess, hidden: NodeProcess;
  let ldk: LdkNode, inner: LdkNode;

  beforeAll(async () => {
    interop = await Interop.start({
      runnels: 3,
      edges: [{ opener: 1, accepter: 0, capacitySat: 1_000_000n }],
      ldks: 2,
    });
    [hub, ann, hidden] = interop.cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
    [ldk, inner] = interop.ldks as [LdkNode, LdkNode];
    await hub.client.open({ nodeId: ann.id, amountSat: 1_000_000n });
    await interop.openFromRunnel(hub, ldk);
    await interop.openFromRunnel(hub, inner, { announce: false });
    await interop.openFromRunnel(hidden, ldk, { announce: false });
    ldk.announceNode();
    await waitUntil('all know the announced channels', WAIT_MS, async () => {
      for (const { client, name } of [hub, ann, hidden]) {
        const { channels, nodes } = await client.graph();
        if (channels.length < 3 || nodes.some(({ alias }) => alias === undefined)) return `${name} does not`;
        const ids = channels.map(({ shortChannelId }) => parseScid(shortChannelId));
        if ([ldk, inner].some((node) => ids.some((id) => node.policiesOf(id) < 2))) return 'LDK does not';
      }
      return undefined;
    });
  });
  afterAll(() => interop?.stop());

  /** Returns the nodes at which the blinded paths of a payment began. */
  async function pay(payer: NodeProcess, offer: string): Promise<(string | undefined)[]> {
    const { paymentHash, ...paid } = await payer.client.pay({ invoice: offer, amountMsat: AMOUNT });
    expect(paid).toMatchObject({ status: 'succeeded', amountMsat: AMOUNT });
    return (await payer.client.payment({ paymentHash })).attempts.map(({ route }) => route.hops.at(-1)?.nodeId);
  }

  it('pays its offer again and again, over a blinded path through Runnel', async () => {
    const offer = inner.payments.offer();
    expect(await pay(ann, offer)).toEqual([hub.id]);
    expect(await pay(ann, offer)).toEqual([hub.id]);
    await inner.until('LDK has both payments', () => inner.payments.received.length === 2);
  });

  it('is paid by it, with its note', async () => {
    const { offer } = await hub.client.offer({ amountMsat: AMOUNT, description: 'coffee' });
    const paid = await inner.payments.payOffer(offer, AMOUNT);
    expect(paid).toMatchObject({ status: 'paid' });
    const { invoices } = await hub.client.invoices({ paymentHash: (paid as { hash: string }).hash });
    expect(invoices).toMatchObject([{ receivedMsat: AMOUNT, payerNote: 'thanks' }]);
  });

  it('hides behind it, and is paid through it and by it', async () => {
    const { offer, blinded } = await hidden.client.offer({ amountMsat: AMOUNT, description: 'coffee' });
    expect(blinded).toBe(true);
    await pay(ann, offer);
    await ldk.until('LDK has forwarded the payment', () => ldk.forwarded.length === 1);
    expect(await ldk.payments.payOffer(offer, AMOUNT)).toMatchObject({ status: 'paid' });
  });

  it('gives and takes refunds', async () => {
    // LDK 0.1 names its channel by the real id in a refund's path, which BOLT 4 allows only if it is announced.
    const { request, paid } = ldk.payments.refund(AMOUNT);
    expect(await hub.client.sendinvoice({ request })).toMatchObject({ status: 'paid', receivedMsat: AMOUNT });
    expect(await paid).toMatchObject({ status: 'paid' });

    const payout = await hub.client.payout({ amountMsat: AMOUNT, description: 'money back' });
    inner.payments.takeRefund(payout.request!);
    await waitUntil('the payout is paid', WAIT_MS, async () => {
      const { status } = (await hub.client.payouts({ payoutId: payout.payoutId })).payouts[0]!;
      return status === 'paid' ? undefined : status;
    });
  });
});
