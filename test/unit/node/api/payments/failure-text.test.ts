import { describe, expect, it } from 'vitest';
import type { PaymentFailure } from '../../../../../machines/payment/payment.ts';
import type { Route } from '../../../../../machines/payment/route.ts';
import { failureText } from '../../../../../src/api/answers/payments/failure-text.ts';
import type { AttemptRecord, PaymentRecord } from '../../../../../src/lightning/payments/records.ts';

const hops = ['bob', 'carol'].map((nodeId) => ({ nodeId }));
const route = { hops } as unknown as Route;
const attempt = (failure: PaymentFailure): AttemptRecord => ({ status: 'failed', route, failure, learnt: [] });
const text = (failure: PaymentFailure, ...attempts: AttemptRecord[]): string | undefined =>
  failureText({ failure, attempts } as unknown as PaymentRecord, (nodeId) => nodeId);
const said = (code: string, nodeId: string): PaymentFailure => ({ code, nodeId, message: `${nodeId} says ${code}` });

describe('the reason of a failed payment', () => {
  it.each([
    [
      said('channel_disabled', 'bob'),
      'bob could not forward the payment to carol: carol is offline, or forwarding over their channel is switched off',
    ],
    [
      said('unknown_next_peer', 'bob'),
      'bob could not forward the payment to carol: carol is offline, or their channel is closed',
    ],
    [
      said('temporary_channel_failure', 'bob'),
      "bob could not forward the payment to carol: their channel has too little balance on bob's side or too many payments in flight, or carol is offline",
    ],
    [
      said('fee_insufficient', 'bob'),
      'bob could not forward the payment to carol: bob wants a higher fee than this node knows from gossip',
    ],
    [said('temporary_node_failure', 'bob'), 'bob cannot forward payments now'],
    [said('unknown_failure_0x1234', 'bob'), 'bob could not forward the payment to carol (unknown_failure_0x1234)'],
    [
      said('incorrect_or_unknown_payment_details', 'carol'),
      'carol refused the payment: the payment hash is unknown, or the invoice was paid, has expired or was canceled',
    ],
  ])('names the nodes, and not the code: %j', (failure, expected) => {
    expect(text(failure, attempt(failure))?.split('. ', 1)).toEqual([expected]);
  });

  it('is that of the last attempt, and then says why there was no other', () => {
    const cause =
      'bob could not forward the payment to carol: carol is offline, or forwarding over their channel is switched off';
    const last = attempt(said('channel_disabled', 'bob'));
    const end = (code: string): PaymentFailure => ({ code, message: 'No route. Of 7 channel directions: 7 disabled.' });
    const advice = 'Try again when carol is online';
    expect(text(end('no_route'), last)).toBe(`${cause}. No other route is left. ${advice}`);
    expect(text(end('timeout'), last)).toBe(`${cause}. The payment timed out. ${advice}`);
    expect(text(end('attempts_exhausted'), last)).toBe(`${cause}. The limit on attempts (1) was reached. ${advice}`);
    expect(text({ ...end('no_route'), cause: 'of the fee', advice: 'Pay more' }, last)).toBe(
      `${cause}. No further attempt was made, because of the fee. Pay more`,
    );
  });

  it('is not that of a part which waited at the payee for the part that failed', () => {
    const [failed, waited] = [said('temporary_channel_failure', 'bob'), said('mpp_timeout', 'carol')];
    expect(text(failed, attempt(failed), attempt(waited))).toMatch(/^bob could not forward/);
    expect(text(waited, attempt(waited))).toMatch(/^carol did not receive all parts/);
  });

  it('is not that of a part which another part kept back', () => {
    const notSent = attempt({
      code: 'not_sent',
      message: 'another part of the payment failed permanently',
      isLocal: true,
    });
    expect(text(said('channel_disabled', 'bob'), attempt(said('channel_disabled', 'bob')), notSent)).toMatch(/^bob/);
  });

  it('leaves out the evidence of payments that an earlier version stored', () => {
    const message = 'No route for 1.000 sat: nothing connects us. Of 2 channel directions looked at: 2 disabled.';
    expect(text({ code: 'no_route', message })).toBe('No route for 1.000 sat: nothing connects us');
  });
});
