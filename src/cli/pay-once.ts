import { randomUUID } from 'node:crypto';
import type { Client, Input, Output } from '../api/client.ts';
import { ApiError, ConnectionError } from '../api/errors.ts';
import { kindOf } from '../input/payment-code.ts';
import { shellWord } from '../input/shell.ts';
import { exitStatus, NotDoneError } from './exit.ts';

/** An invoice has a payment hash, by which the node pays it once. Any other code gives a new invoice each time. */
export const isInvoice = (code: string): boolean => ['bolt11', 'bolt12Invoice'].includes(kindOf(code) ?? '');

/**
 * Pays a code that gives a new invoice each time. If the node's answer is lost or is a fault, or after Ctrl-C, the error names the
 * idempotency key with which the user can ask again.
 */
export async function payOnce(client: Client, input: Input<'pay'>): Promise<Output<'pay'>> {
  const { idempotencyKey = randomUUID() } = input;
  // This call fails if no node is there at all. Then nothing is in doubt.
  await client.showtoken();
  const inDoubt = (why: string): NotDoneError =>
    new NotDoneError(
      exitStatus.inFlight,
      'payment_in_doubt',
      `it is not known whether the payment was made: ${why}`,
      `repeat the command with --idempotency-key ${shellWord(idempotencyKey)}: that pays only if this one did not`,
    );
  const waiting = new AbortController();
  const interrupt = (): void => waiting.abort();
  process.once('SIGINT', interrupt);
  try {
    return await client.pay({ ...input, idempotencyKey }, waiting.signal);
  } catch (error) {
    if (waiting.signal.aborted) throw inDoubt('Ctrl-C does not stop the node from paying');
    if (!(error instanceof ConnectionError || (error instanceof ApiError && error.kind === 'internal'))) throw error;
    throw inDoubt(error.message);
  } finally {
    process.off('SIGINT', interrupt);
  }
}
