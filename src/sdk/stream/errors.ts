import { RunnelError } from '../../../protocols/errors.ts';

/**
 * Why a stream channel does not do what was asked of it:
 *
 * - `payment_malformed`: the bytes are no payment
 * - `payment_unsigned`: the payment has no signature of this channel's payer over its total
 * - `capacity_exceeded`: the channel has less money than was to be paid
 * - `closing_worthless`: the fee would take all that was paid
 */
export type StreamErrorCode = 'payment_malformed' | 'payment_unsigned' | 'capacity_exceeded' | 'closing_worthless';

export class StreamError extends RunnelError {
  declare readonly code: StreamErrorCode;
}
