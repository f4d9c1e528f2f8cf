/** Defines the fields by which a call that spends money can be repeated after its answer was lost. */
import { label } from './labels.ts';

export const paymentKey = label.optional().meta({
  description:
    'Unique key of your choice. Another call with the same key does not pay again, unless the first payment failed',
});

export const spendingKey = label.optional().meta({
  description:
    'Unique key of your choice. Another call with the same key spends nothing, and returns the outcome of the first ' +
    'call',
});

export const keyFlag = { idempotencyKey: '--idempotency-key <key>' };
