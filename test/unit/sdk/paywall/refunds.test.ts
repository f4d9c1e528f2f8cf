import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { ApiError } from '../../../../src/api/errors.ts';
import type { Client } from '../../../../src/sdk/client/client.ts';
import { exampleOutput } from '../../../harness/api/fake-node.ts';
import { sessionOf, type Session } from '../../../harness/paywall/session.ts';
import { receiptOf, Shop } from '../../../harness/paywall/shop.ts';

type RefundInput = Parameters<Client['refund']>[0];

/** The fee of each refund. */
const FEE = 30n;
let refund: (input: RefundInput) => Promise<Awaited<ReturnType<Client['refund']>>>;
let asked: RefundInput[];
const shop = new Shop({
  payment: async () => ({ ...payment, status: 'inFlight' }),
  refund: async (input) => {
    asked.push(input as RefundInput);
    return refund(input as RefundInput);
  },
});
let session: Session;

const payment = { ...exampleOutput('refund'), feeMsat: FEE };
const paysBack = async ({ amountMsat = 0n }: RefundInput) => ({ ...payment, amountMsat: amountMsat - FEE });

beforeAll(() => shop.startNode());
afterAll(() => shop.end());
beforeEach(async () => {
  asked = [];
  refund = paysBack;
  shop.open();
  session = sessionOf(shop, await ask());
  await ask(session.act('bearer'));
});
afterEach(() => shop.close());

function ask(authorization?: string): Promise<Response> {
  const quote = shop.pay.fetch({ msat: 250n, creditMsat: 5_000n }, () => new Response('quote'));
  return quote(new Request('http://localhost/', { headers: authorization === undefined ? {} : { authorization } }));
}

const close = async (returnInvoice = 'lnbcrt1mine') => receiptOf(await ask(session.act('close', { returnInvoice })));

describe('a credit that its payer closes', () => {
  it('is paid back once, however often the payer asks', async () => {
    const paidBack = { refundStatus: 'succeeded', refundSats: 4, leftMsat: '0' };
    const [first, second] = await Promise.all([close(), close()]);
    expect([first, second, await close()]).toMatchObject([paidBack, paidBack, paidBack]);
    expect(asked).toEqual([
      { paymentHash: session.sessionId, invoice: 'lnbcrt1mine', amountMsat: 4_750n, timeoutSeconds: 30 },
    ]);
    expect(await close('lnbcrt1other')).toMatchObject({ refundStatus: 'skipped', refundSats: 0 });
    expect((await ask(session.act('bearer'))).status).toBe(402);
  });

  it('loses nothing if its payer names an invoice that was already paid', async () => {
    await close('lnbcrt1first');
    const { credential, preimage } = sessionOf(shop, await ask());
    await ask(credential({ action: 'topUp', sessionId: session.sessionId, topUpPreimage: preimage }));
    expect(await close('lnbcrt1first')).toMatchObject({ refundStatus: 'succeeded', refundSats: 4, leftMsat: '5000' });
  });

  it('goes on as before if the refund fails or is not allowed', async () => {
    refund = async () => ({ ...payment, status: 'failed' });
    expect(await close()).toMatchObject({ refundStatus: 'failed', leftMsat: '4750' });
    refund = async () => {
      throw new ApiError('forbidden', 'token_lacks_right', 'the token may not refund');
    };
    expect(await close()).toMatchObject({ refundStatus: 'failed', leftMsat: '4750' });
    expect(shop.problems.map(({ message }) => message).join()).toContain('the token may not refund');
    expect((await ask(session.act('bearer'))).status).toBe(200);
  });

  it('cannot be spent while the outcome is unknown, and is settled after a crash', async () => {
    refund = async () => {
      // The event ends the server's wait as the timeout would: the payment is still in flight.
      setImmediate(() => shop.node.events.publish({ ...payment, type: 'payment', timeMs: 1, attempt: 1 }));
      return { ...payment, status: 'inFlight' };
    };
    const unknown = await close();
    expect(unknown).not.toHaveProperty('refundStatus');
    expect((await ask(session.act('bearer'))).status).toBe(402);

    refund = paysBack;
    await shop.crash();
    await expect.poll(() => close()).toMatchObject({ refundStatus: 'succeeded', leftMsat: '0' });
    expect(new Set(asked.map(({ invoice }) => invoice))).toEqual(new Set(['lnbcrt1mine']));
  });

  it('may have named its invoice when it was opened', async () => {
    const { preimage } = session;
    expect((await ask(session.act('close'))).status).toBe(400);
    await ask(session.credential({ action: 'open', preimage, returnInvoice: 'lnbcrt1first' }));
    expect(receiptOf(await ask(session.act('close')))).toMatchObject({ refundStatus: 'succeeded' });
    expect(asked).toMatchObject([{ invoice: 'lnbcrt1first', amountMsat: 4_500n }]);
  });

  it('goes to no other invoice than the first, since forwarding nodes know the preimage too', async () => {
    const { sessionId, preimage } = session;
    await ask(session.credential({ action: 'open', preimage, returnInvoice: 'lnbcrt1first' }));
    // Who knows the preimage gets a challenge for the same credit by asking for more than is left.
    const dear = shop.pay.fetch({ msat: 6_000n }, () => new Response('dear'));
    const headers = { authorization: session.act('bearer') };
    const thief = sessionOf(shop, await dear(new Request('http://localhost/', { headers })));
    await ask(thief.credential({ action: 'open', preimage: thief.preimage, returnInvoice: 'lnbcrt1thief' }));
    await ask(thief.credential({ action: 'close', sessionId, preimage, returnInvoice: 'lnbcrt1thief' }));
    expect(asked.map(({ invoice }) => invoice)).toEqual(['lnbcrt1first']);
  });
});
