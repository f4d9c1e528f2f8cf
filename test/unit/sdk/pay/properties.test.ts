/** What holds whatever is lost, repeated or done at the same time: spent ≤ authorized ≤ budget. */
// @module-tag long
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { sumOf } from '../../../../protocols/units.ts';
import { ConnectionError } from '../../../../src/api/api-error.ts';
import { payer, PayError } from '../../../../src/sdk/pay/payer.ts';
import { FakeSeller } from '../../../harness/pay/fake-seller.ts';
import { FakeWallet } from '../../../harness/pay/fake-wallet.ts';

/** What happens to a message: it arrives, its answer is lost, or it is lost itself. */
const fate = fc.constantFrom('arrives', 'arrives', 'arrives', 'unanswered', 'lost');

const run = fc.record({
  priceMsat: fc.bigInt(1n, 3_000n),
  creditMsat: fc.option(fc.bigInt(1n, 20_000n), { nil: undefined }),
  perRequestMsat: fc.bigInt(1n, 4_000n),
  perDayMsat: fc.bigInt(0n, 30_000n),
  /** How many requests are sent at the same time, by programs that follow each other. */
  programs: fc.array(fc.array(fc.integer({ min: 1, max: 6 }), { maxLength: 3 }), { minLength: 1, maxLength: 2 }),
  fates: fc.iterator(fate, { minLength: Infinity }),
});

it('spends no more than it paid, and pays no more than the budgets allow', async () => {
  await fc.assert(
    fc.asyncProperty(run, async ({ priceMsat, creditMsat, perRequestMsat, perDayMsat, programs, fates }) => {
      const wallet = new FakeWallet();
      const seller = new FakeSeller({ priceMsat });
      const next = (): string => String(fates.next().value);
      wallet.disturb = (settle) => {
        const how = next();
        const payment = how === 'lost' ? undefined : settle();
        if (how === 'arrives' && payment !== undefined) return payment;
        throw new ConnectionError('unreachable', 'http://127.0.0.1:9737', 'the connection was lost');
      };
      seller.disturb = (_, answer) => {
        const how = next();
        const response = how === 'lost' ? undefined : answer();
        if (how === 'arrives' && response !== undefined) return response;
        throw new TypeError('fetch failed');
      };
      let answered = 0;
      for (const rounds of programs) {
        const { fetch } = payer({
          node: wallet,
          fetch: seller.fetch,
          budget: { perRequestMsat, perDayMsat },
          ...(creditMsat !== undefined && { creditMsat }),
          timeoutSeconds: 5,
        });
        for (const count of rounds) {
          const ends = await Promise.allSettled(
            Array.from({ length: count }, () => fetch('https://api.example/quote')),
          );
          for (const end of ends) {
            if (end.status === 'rejected') expect([PayError, TypeError]).toContain(end.reason.constructor);
            else answered++;
          }
        }
      }
      const leftMsat = sumOf([...seller.credits.values()]);
      const spentMsat = priceMsat * BigInt(seller.served);
      // What the server has not seen yet is authorized, and neither spent nor left.
      expect(spentMsat + leftMsat).toBeLessThanOrEqual(wallet.paidMsat);
      expect(wallet.paidMsat).toBeLessThanOrEqual(perDayMsat);
      expect(seller.served).toBeGreaterThanOrEqual(answered);
      for (const { amountMsat } of wallet.bought.values()) {
        const allowedMsat = creditMsat !== undefined && creditMsat > perRequestMsat ? creditMsat : perRequestMsat;
        expect(amountMsat).toBeLessThan(allowedMsat + 1_000n);
      }
      if (priceMsat > perRequestMsat) expect(wallet.paidMsat).toBe(0n);
    }),
    { numRuns: 40 },
  );
});
