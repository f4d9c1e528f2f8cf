/** Made by a model. A client without a channel or coins asks an LSP for channels, and reads the refusals. */
// @module-tag long
import { expect, it } from 'vitest';
import { Market } from '../harness/liquidity/market.ts';

/** Returns the largest amount that is not refused with this text, to within 1,000 sat. */
async function thresholdOf(ask: (sat: bigint) => Promise<unknown>, text: string): Promise<bigint> {
  let [low, high] = [200_000n, 5_000_000n];
  while (high - low > 1_000n) {
    const middle = (low + high) / 2n;
    const refusal = await ask(middle).then(() => '', String);
    if (refusal.includes(text)) high = middle;
    else low = middle;
  }
  return low;
}

it("does not tell a stranger the provider's on-chain balance", { timeout: 120_000 }, async () => {
  const found: bigint[] = [];
  for (const walletSat of [1_500_000n, 2_734_000n]) {
    const market = await Market.open({ coinsSat: [walletSat] });
    const client = await market.client();
    found.push(await thresholdOf((sat) => client.order({ lsp_balance_sat: sat }), 'wallet has too few coins'));
  }
  expect(Number(found[1]! - found[0]!), `the limits were ${found.join(' and ')}`).not.toBeCloseTo(1_234_000, -4);
});
