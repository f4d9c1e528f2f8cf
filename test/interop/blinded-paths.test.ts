/** Three Runnel nodes and a foreign one stand in a ring, and pay each other over blinded paths. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { z } from 'zod';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { parseScid } from '../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../protocols/hex.ts';
import { decodeInvoice } from '../../protocols/invoice/decode.ts';
import { encodeInvoice } from '../../protocols/invoice/encode.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { foreignOutcome, foreignPaysInvoice } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld } from '../harness/foreign/foreign-world.ts';
import { hashOf } from '../harness/foreign/invoice-hash.ts';
import type { Lnd } from '../harness/foreign/lnd.ts';
import { coreLightning, lnd } from '../harness/foreign/programs.ts';

const WAIT_MS = 150_000;
const AMOUNT = 12_345_678n;

/** Returns the invoice with one of its paths alone. Any key may sign it. */
function withPath(text: string, index: number): string {
  const { payeeNodeId, blindedPaths = [], ...fields } = decodeInvoice(text);
  const only = { ...fields, blindedPaths: blindedPaths.slice(index, index + 1) };
  return encodeInvoice(only, (hash) => secp256k1.signRecoverable(hash, sha256(payeeNodeId)));
}

const firstNodes = (text: string): string[] =>
  (decodeInvoice(text).blindedPaths ?? []).map(({ path }) => hexOf(path.firstNode as Uint8Array));

for (const program of [lnd, coreLightning]) {
  describe.skipIf(program.path === undefined || bitcoind === undefined)(`blinded paths with ${program.name}`, () => {
    let world: ForeignWorld;
    /** The ring is: the foreign node, `a`, `b`, `c`. */
    let a: NodeProcess, b: NodeProcess, c: NodeProcess;

    async function another(name: string): Promise<NodeProcess> {
      const node = await world.startRunnel(name);
      await world.chain.mine(1, (await node.client.newaddress()).address);
      return node;
    }

    beforeAll(async () => {
      world = await ForeignWorld.start(program);
      const { foreign } = world;
      a = world.runnel;
      [b, c] = [await another('b'), await another('c')];
      await world.mine(100);
      await world.connect();
      const links = [
        [a, b.id, b.address, 1_000_000n],
        [b, c.id, c.address, 1_000_000n],
        [c, foreign.nodeId, foreign.address, 2_000_000n],
      ] as const;
      for (const [node, nodeId, address, amountSat] of links) {
        const height = await world.chain.height();
        await waitUntil('the coin is ripe', WAIT_MS, async () =>
          (await node.client.getinfo()).blockHeight >= height ? undefined : 'blocks are missing',
        );
        await node.client.connect({ nodeId, address });
        await node.client.open({ nodeId, amountSat, pushMsat: amountSat * 500n });
      }
      await world.open('runnel', { fundingSat: 2_000_000n, pushMsat: 1_000_000_000n });
      await waitUntil('all know the ring', WAIT_MS, async () => {
        for (const node of [a, b, c]) {
          const { channels, nodes } = await node.client.graph();
          const whole = channels.filter(({ policy1, policy2 }) => policy1 && policy2);
          const named = nodes.filter(({ features }) => features !== undefined);
          if (whole.length < 4 || named.length < 4) return `${node.name} knows ${whole.length} and ${named.length}`;
          if (program !== lnd) continue;
          const known = await Promise.all(whole.map(({ shortChannelId }) => foreign.policiesOf(shortChannelId)));
          if (known.join() !== '2,2,2,2' || !(await foreign.aliasOf(node.id))) return `lnd knows ${known.join()}`;
        }
        return undefined;
      });
    });
    afterAll(() => world?.stop());

    /** The paths of `c` are: from the foreign node; from `a` over `b`; from `a` over the foreign node. */
    async function invoiceOfC(index: number): Promise<string> {
      const { invoice = '' } = await c.client.invoice({ amountMsat: AMOUNT, blind: true });
      expect(firstNodes(invoice)).toEqual([world.foreign.nodeId, a.id, a.id]);
      return withPath(invoice, index);
    }

    async function expectPaid(payee: NodeProcess, invoice: string, amountMsat = AMOUNT): Promise<void> {
      const [paid] = (await payee.client.invoices({ paymentHash: hashOf(invoice) })).invoices;
      expect(paid).toMatchObject({ status: 'paid', blind: true, hidden: true });
      expect(paid?.receivedMsat).toBeGreaterThanOrEqual(amountMsat);
    }

    describe.each([
      ['begins', 0],
      ['is inside', 2],
    ])("the foreign node %s Runnel's path", (_, index) => {
      it('and forwards a payment', async () => {
        const invoice = await invoiceOfC(index);
        expect(await a.client.pay({ invoice })).toMatchObject({ status: 'succeeded', attempts: [{}] });
        await expectPaid(c, invoice);
      });

      it('and passes a failure back', async () => {
        const invoice = await invoiceOfC(index);
        await c.client.cancelinvoice({ paymentHash: hashOf(invoice) });
        const { attempts } = await a.client.pay({ invoice });
        expect(attempts[0]).toMatchObject({ failure: { code: 'invalid_onion_blinding' } });
      });
    });

    describe.runIf(program === lnd)('lnd', () => {
      it('pays over a path of three Runnel nodes', async () => {
        const invoice = await invoiceOfC(1);
        expect(await foreignPaysInvoice(world, invoice)).toMatchObject({ status: 'succeeded' });
        await expectPaid(c, invoice);
      });

      it.each([
        ['whole', AMOUNT],
        ['in parts', 600_000_000n],
      ])('pays an invoice %s, though it begins one of the paths itself', async (_, amountMsat) => {
        const { invoice = '' } = await b.client.invoice({ amountMsat, blind: true });
        expect(firstNodes(invoice)).toContain(world.foreign.nodeId);
        await world.foreign.pay(invoice, amountMsat / 100n);
        expect(await foreignOutcome(world, hashOf(invoice))).toMatchObject({ status: 'succeeded' });
        await expectPaid(b, invoice, amountMsat);
      });

      it('is paid over a path of its own that has two Runnel nodes', async () => {
        const { channels } = await a.client.channels();
        const last = channels.find(({ nodeId }) => nodeId === world.foreign.nodeId)?.shortChannelId ?? '';
        const config = { min_num_real_hops: 2, num_hops: 2, incoming_channel_list: [`${parseScid(last)}`] };
        const asked = { value_msat: `${AMOUNT}`, is_blinded: true, blinded_path_config: config };
        const answer = await (world.foreign as Lnd).call('POST', '/v1/invoices', asked);
        const invoice = z.object({ payment_request: z.string() }).parse(answer).payment_request;
        expect(firstNodes(invoice)).toEqual([b.id]);
        expect(await c.client.pay({ invoice })).toMatchObject({ status: 'succeeded', attempts: [{}] });
        for (const node of [b, a]) {
          const { forwards } = await node.client.forwards();
          expect(forwards.map(({ paymentHash }) => paymentHash)).toContain(hashOf(invoice));
        }
      });
    });
  });
}
