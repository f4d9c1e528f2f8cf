// @module-tag long
import { describe, expect, it } from 'vitest';
import type { MeshNode } from '../../../../src/devnet/testing/simulated/node.ts';
import { Market } from '../../../harness/liquidity/market.ts';

const AMOUNT = 50_000_000n;

const mishaps: Record<string, (provider: MeshNode, step: number) => void> = {
  'a crash': (provider, step) => provider.crashAfter(step),
  'a discarded turn': (provider, step) => provider.failCommit(step, 'storage_constraint'),
};

describe.each(['order', 'jit'])('a sale of the kind %s', (kind) => {
  it.each(Object.entries(mishaps))('opens once and is paid once after %s at any step', async (_, strike) => {
    for (let step = 1; ; step++) {
      const market = await Market.open();
      const { mesh, provider } = market;
      const client = await market.client();
      const invoice = kind === 'order' ? (await client.order()).invoice : await client.jitInvoice(AMOUNT);
      strike(provider, step);
      const statuses = await market.pay(invoice);
      mesh.mend();
      await mesh.runFor(30_000);
      if (provider.mishaps.crashes + provider.mishaps.failedCommits === 0) return expect(step).toBeGreaterThan(8);
      const { sales, pricesMsat } = await market.report();
      const gainMsat = [...provider.node.channels.all()].reduce(
        (sum, { data }) => sum + data.toLocalMsat - (data.isOpener ? data.fundingSatoshis * 1_000n : 0n),
        0n,
      );
      const states = sales.map(({ state }) => state).filter((state) => state !== 'failed');
      expect.soft({ step, statuses, states, fundings: market.fundings.length, gainMsat }).toEqual({
        step,
        statuses: ['succeeded'],
        states: ['leased'],
        fundings: 1,
        gainMsat: pricesMsat,
      });
      mesh.end();
    }
  });
});
