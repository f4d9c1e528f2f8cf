import { expect, test } from 'vitest';
import { acceptedOffers } from '../../../../protocols/http402/accept-payment.ts';

const charge = { method: 'lightning', intent: 'charge' };
const session = { method: 'lightning', intent: 'session' };

test.each([
  ['lightning/charge', [charge]],
  ['tempo/charge, lightning/charge;q=0.5, lightning/session', [session, charge]],
  ['lightning/*', [charge, session]],
  ['*/session;q=0.3,*/*;q=0.8', [charge, session]],
  ['lightning/charge;q=0, */*', [session]],
  ['*/*;q=1 , lightning/charge ; q=0.000', [session]],
  ['tempo/charge', []],
  ['lightning', []],
  ['', []],
])('the header Accept-Payment: %s is parsed', (header, accepted) => {
  expect(acceptedOffers(header, [charge, session])).toEqual(accepted);
});
