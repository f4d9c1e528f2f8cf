import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { bitcoind } from '../harness/chain/bitcoind.ts';
import { CONTRIBUTING, OPENER_SAT } from '../harness/foreign/dual-world.ts';
import { foreignPays, runnelPays } from '../harness/foreign/foreign-payments.ts';
import { ForeignWorld, type Side } from '../harness/foreign/foreign-world.ts';
import { TIMEOUT_MS } from '../harness/foreign/liquidity.ts';
import { lnd } from '../harness/foreign/programs.ts';

describe.skipIf(lnd.path === undefined || bitcoind === undefined)('Runnel with dual funding, and lnd without', () => {
  let world: ForeignWorld;
  beforeAll(async () => void (world = await ForeignWorld.start(lnd, [], CONTRIBUTING)), TIMEOUT_MS);
  afterAll(() => world?.stop(), TIMEOUT_MS);

  it.each<Side>(['runnel', 'foreign'])(
    'open a channel that the %s node funds alone',
    { timeout: TIMEOUT_MS },
    async (opener) => {
      const channel = await world.open(opener, { fundingSat: OPENER_SAT, pushMsat: 0n });
      expect(channel.capacitySat).toBe(OPENER_SAT);
      await (opener === 'runnel' ? runnelPays : foreignPays)(world, 10_000_000n);
      await world.balancesAgree(channel);
    },
  );
});
