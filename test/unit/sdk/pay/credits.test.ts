// @module-tag long
import { describe, expect, it } from 'vitest';
import { payer } from '../../../../src/sdk/pay/payer.ts';
import { errorOf, market } from '../../../harness/pay/market.ts';

const QUOTE = 'https://api.example/quote';

describe('unused credit at a host', () => {
  it('is reported, and refunded on request', async () => {
    const { wallet, server, fetch, credits, refund } = market({ priceMsat: 250n }, { creditMsat: 5_000n });
    await fetch(QUOTE);
    expect(await credits()).toEqual([{ host: 'api.example', leftMsat: 4_750n }]);
    expect(await refund('https://API.example/')).toEqual({ refundedMsat: 4_750n });
    expect([await credits(), [...wallet.received.values()]]).toEqual([[], [4_750n]]);
    // A credit that was paid back is used no more.
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 5_000n });
    expect([...server.credits.values()]).toEqual([0n, 4_750n]);
  });

  it('comes back to a later program', async () => {
    const { wallet, server, fetch, close } = market({ priceMsat: 250n }, { creditMsat: 5_000n });
    await fetch(QUOTE);
    await close();
    expect(await payer({ node: wallet, fetch: server.fetch }).refund('api.example')).toEqual({ refundedMsat: 4_750n });
  });

  it('is zero if nothing was paid', async () => {
    const { refund, credits } = market({ priceMsat: 250n });
    expect([await credits(), await refund('api.example')]).toEqual([[], { refundedMsat: 0n }]);
  });

  it('is awaited only until a timeout', async () => {
    const { server, fetch, refund } = market({ priceMsat: 250n }, { creditMsat: 5_000n, timeoutSeconds: 1 });
    await fetch(QUOTE);
    server.disturb = ({ signal }) =>
      new Promise((_resolve, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));
    expect(await errorOf(refund('api.example'))).toMatchObject({ code: 'refund_failed' });
  });

  it('stays there if the server does not pay it back', async () => {
    const { server, fetch, credits, refund } = market({ priceMsat: 250n }, { creditMsat: 5_000n });
    await fetch(QUOTE);
    server.payBack = () => false;
    const error = await errorOf(refund('api.example'));
    expect(error.message).toMatch(/^api\.example did not refund the remaining credit: its payment failed\./);
    expect(await credits()).toEqual([{ host: 'api.example', leftMsat: 4_750n }]);
    expect((await fetch(QUOTE)).payment).toMatchObject({ paidMsat: 0n, leftMsat: 4_500n });
  });
});
