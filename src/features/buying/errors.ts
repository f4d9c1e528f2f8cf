import { RunnelError } from '../../../protocols/errors.ts';

/** No channel can be bought as asked, and nothing was paid. */
export class BuyingError extends RunnelError {
  declare readonly code: 'liquidity_unavailable' | 'liquidity_too_expensive' | 'liquidity_invalid' | 'liquidity_busy';
}

export const NOT_NEEDED = 'the channels have enough room again';

export const unavailable = (message: string): BuyingError => new BuyingError('liquidity_unavailable', message);

/** Returns the words of a refusal. Any other error is a fault of this program, and is thrown again. */
export function reasonOf(error: unknown): string {
  if (error instanceof RunnelError) return error.message;
  throw error;
}
