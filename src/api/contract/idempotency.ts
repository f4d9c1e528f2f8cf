/** Defines the fields by which a call that spends money can be repeated after its answer was lost. */
import { label } from './labels.ts';

export const paymentKey = label.optional().meta({
  description: 'Your name for this one payment. A call that repeats it pays nothing, unless the payment has failed',
});

export const spendingKey = label.optional().meta({
  description: 'Your name for this one call. A call that repeats it spends nothing, and says how the first one ended',
});

export const keyFlag = { idempotencyKey: '--idempotency-key <key>' };
