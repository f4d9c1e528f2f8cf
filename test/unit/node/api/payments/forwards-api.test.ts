import { expect, it } from 'vitest';
import { forwardsApi } from '../../../../../src/api/answers/payments/forwards-api.ts';

const { forwards } = forwardsApi({
  payments: {
    listForwards: () => ({ total: 0, feeMsat: 9n, forwards: [], next: undefined }),
    forwardTotals: () => ({ earnedMsat: 9n, lostMsat: 0n }),
    earnedWithin: () => 5n,
  },
} as unknown as Parameters<typeof forwardsApi>[0]);

it('says what forwards earned within a time, but not in a list without them', async () => {
  expect(await forwards({ since: 1 })).toMatchObject({ feeMsat: 9n, limitedFeeMsat: 5n });
  expect(await forwards({ since: 1, status: 'settled' })).toMatchObject({ limitedFeeMsat: 5n });
  for (const status of ['failed', 'inFlight', 'lost'] as const)
    expect(await forwards({ since: 1, status })).not.toHaveProperty('limitedFeeMsat');
  expect(await forwards({})).not.toHaveProperty('limitedFeeMsat');
});
