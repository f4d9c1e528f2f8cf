import type { Receipt } from '../../../../protocols/http402/payment-scheme.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Holder } from './holder.ts';

/** Each paid answer has a receipt, so the time is written only once a second. */
let latest = { second: 0, text: '' };

function timestampOf(nowMs: number): string {
  const second = Math.floor(nowMs / 1_000);
  if (second !== latest.second) latest = { second, text: new Date(second * 1_000).toISOString() };
  return latest.text;
}

/** Writes the value of a `Payment-Receipt` header: what a request cost, and what is left. */
export function receiptOf(
  { account, receipt: { method, reference, challengeId, authorizedMsat } }: Pick<Holder, 'account' | 'receipt'>,
  clock: Pick<Clock, 'now'>,
  spentMsat: Msat,
  more: Pick<Receipt, 'unitType' | 'rateMsat' | 'refundSats' | 'refundStatus'> = {},
): string {
  const receipt: Receipt = {
    status: 'success',
    method,
    timestamp: timestampOf(clock.now()),
    reference,
    challengeId,
    spentMsat: String(spentMsat),
    leftMsat: String(account.leftMsat),
    authorizedMsat,
    ...more,
  };
  // Each paid answer has one. `formatReceipt` also runs in browsers, and takes four times as long.
  return Buffer.from(JSON.stringify(receipt)).toString('base64url');
}
