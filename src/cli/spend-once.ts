/** Makes sure that no verb reports a failure while its money may have left. A user would then spend it again. */
import { shellWord } from '../adapters/process/shell.ts';
import { ApiError, ConnectionError } from '../api/errors.ts';
import type { Spending } from '../api/method.ts';
import { isInvoice } from '../common/input/payment-code.ts';
import type { Client, Input } from '../sdk/client/client.ts';
import { wasNeverSent } from '../sdk/client/transport.ts';
import { eachMethod, type CallMethod } from './client.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import { methods } from './schemas/methods.ts';

const hintOf = ({ shownBy }: Spending): string =>
  shownBy === undefined
    ? 'repeat the command as it is: it will not pay twice'
    : `do not repeat the command before ${shownBy} shows that it was not done`;

/**
 * Returns a client whose spending methods throw `NotDoneError` with the status "not known yet" if the answer is lost or
 * is a fault of the node, and after Ctrl-C. A code that gives a new invoice each time is paid with an idempotency key,
 * which that error names.
 */
export function spendingOnce(client: Client): Client {
  const guarded = eachMethod((name, input, signal) => {
    const { spends } = methods[name];
    const call = client[name] as CallMethod;
    if (spends === undefined) return call(input, signal);
    const { invoice, again } = input as Input<'pay'>;
    if (name !== 'pay' || (isInvoice(invoice) && again !== true)) return unlessInDoubt(call, input, spends);
    const { idempotencyKey = crypto.randomUUID() } = input as Input<'pay'>;
    const hint = `repeat the command with --idempotency-key ${shellWord(idempotencyKey)}: it will not pay twice`;
    return unlessInDoubt(call, { ...(input as Input<'pay'>), idempotencyKey }, spends, hint);
  });
  return { ...client, ...guarded };
}

async function unlessInDoubt(
  call: CallMethod,
  input: unknown,
  spends: Spending,
  hint = hintOf(spends),
): Promise<unknown> {
  const { done, survivesStop } = spends;
  const inDoubt = (why: string): NotDoneError =>
    new NotDoneError(exitStatus.inFlight, 'payment_in_doubt', `it is not known whether ${done}: ${why}`, hint);
  const waiting = new AbortController();
  const interrupt = (): void => waiting.abort();
  process.once('SIGINT', interrupt);
  try {
    return await call(input, waiting.signal);
  } catch (error) {
    if (waiting.signal.aborted) throw inDoubt('Ctrl-C does not stop the node');
    if (!(error instanceof ApiError)) throw error;
    throw mayBeDone(error) || (survivesStop && error.code === 'node_stopping') ? inDoubt(error.message) : error;
  } finally {
    process.off('SIGINT', interrupt);
  }
}

/** Tells whether the node may have acted on a call that ended with this error. */
function mayBeDone(error: ApiError): boolean {
  if (error instanceof ConnectionError) return !wasNeverSent(error);
  return error.kind === 'internal' || ['leadership_lost', 'storage_failed'].includes(error.code);
}
