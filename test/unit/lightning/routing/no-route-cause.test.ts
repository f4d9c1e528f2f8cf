import { describe, expect, it } from 'vitest';
import { causeOf, ConstraintTally, type Constraint } from '../../../../src/lightning/routing/no-route.ts';
import type { RouteRequest } from '../../../../src/lightning/routing/route-request.ts';

const request = { payee: 'p', amountMsat: 1n, blockHeight: 1, maxFeeMsat: 5_000n } as unknown as RouteRequest;
const cause = (reason: 'constrained' | 'limited', ...ruledOut: Constraint[]): string => {
  const tally = new ConstraintTally();
  for (const constraint of ruledOut) tally.ruleOut(constraint);
  return causeOf(reason, tally.counts(), request);
};

describe('the cause of a missing route', () => {
  it('is our own channel where all behind it would carry the amount', () => {
    expect(cause('constrained', 'local_balance', 'disabled')).toContain(
      'too little balance on our side, above the channel reserve',
    );
    expect(cause('constrained', 'local_offline', 'disabled')).toContain('are offline');
    expect(cause('constrained', 'local_offline', 'local_balance')).toContain('some are offline, and the others');
  });

  it('is named only where one thing explains it all', () => {
    expect(cause('constrained', 'disabled')).toContain('the payee is offline');
    expect(cause('constrained', 'no_update')).toMatch(/^no channel_update has been received/);
    expect(cause('constrained', 'disabled', 'no_update')).toContain(
      'some are offline, and no channel_update has been received',
    );
    expect(cause('constrained', 'capacity')).toContain('too small');
    expect(cause('constrained', 'capacity', 'disabled')).toBe('no path to the payee can carry this amount now');
  });

  it('names the one limit that every route breaks', () => {
    expect(cause('limited', 'fee_limit')).toBe('every route costs more than the fee limit, 5 sat');
    expect(cause('limited', 'hop_limit')).toBe('every route has more than 20 hops, the limit');
    expect(cause('limited', 'fee_limit', 'cltv_limit')).toBe('every route breaks a limit on fees, time lock or hops');
  });
});
