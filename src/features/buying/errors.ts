import { RunnelError } from '../../../protocols/errors.ts';
import { ApiError } from '../../api/api-error.ts';

const ADVICE = {
  liquidity_unavailable: ['conflict', 'nothing was paid; `runnel liquidity quotes <sat>` shows what LSPs offer'],
  liquidity_too_expensive: ['conflict', 'nothing was paid; to accept this price, use --max-price <sat>'],
  liquidity_busy: ['conflict', '`runnel liquidity list` shows the orders'],
  liquidity_invalid: ['invalid', undefined],
} as const;

/** No channel can be bought as asked, and nothing was paid. */
export class BuyingError extends ApiError {
  constructor(code: keyof typeof ADVICE, message: string, details?: Readonly<Record<string, unknown>>) {
    const [kind, hint] = ADVICE[code];
    super(kind, code, message, { details, hint });
  }
}

export const NOT_NEEDED = 'the channels have enough inbound liquidity again';

export const unavailable = (message: string): BuyingError => new BuyingError('liquidity_unavailable', message);

/** Returns the words of a refusal. Any other error is a fault of this program, and is thrown again. */
export function reasonOf(error: unknown): string {
  if (error instanceof RunnelError) return error.message;
  throw error;
}
