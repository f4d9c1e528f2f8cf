/** Makes sure that no verb reports a failure while its money may have left. A user would then spend it again. */
import { randomUUID } from 'node:crypto';
import { shellWord } from '../adapters/process/shell.ts';
import { ApiError, ConnectionError } from '../api/errors.ts';
import { kindOf } from '../common/input/payment-code.ts';
import type { MethodName } from '../features/all/contract.ts';
import type { Client, Input } from '../sdk/client/client.ts';
import { wasNeverSent } from '../sdk/client/transport.ts';
import { exitStatus, NotDoneError } from './exit.ts';

/** An invoice has a payment hash, by which the node pays it once. Any other code gives a new invoice each time. */
export const isInvoice = (code: string): boolean => ['bolt11', 'bolt12Invoice'].includes(kindOf(code) ?? '');

/** What may have happened, and how the user finds out. */
interface Doubt {
  readonly what: string;
  readonly hint: string;
  /** What the node has begun goes on after its next start. */
  readonly survivesStop?: true;
}

const PAID = 'the payment was made';
const REPEAT = 'repeat the command as it is: that pays only if this one did not';
const lookAt = (what: string, verb: string): Doubt => ({
  what,
  hint: `do not repeat the command before \`runnel ${verb}\` shows that it was not done`,
});

const SPLICED: Doubt = { ...lookAt('the channel was spliced', 'channel <channel>'), survivesStop: true };

/** Beside `pay`, these methods spend money or promise it. */
const SPENDING: Readonly<Partial<Record<MethodName, Doubt>>> = {
  refund: { what: PAID, hint: REPEAT },
  keysend: lookAt(PAID, 'payments'),
  rebalance: lookAt(PAID, 'payments'),
  tip: lookAt('the tip was noted', 'tips` or `runnel payments'),
  payout: lookAt('the payout was made', 'payouts'),
  withdraw: lookAt('the transaction was sent', 'transactions'),
  open: lookAt('the channel was funded', 'channels'),
  openmany: lookAt('the channels were funded', 'channels'),
  spliceIn: SPLICED,
  spliceOut: SPLICED,
  liquidityBuy: lookAt('the channel was ordered', 'liquidity list'),
  openstream: lookAt('the stream channel was funded', 'streams'),
  fundstream: lookAt('the stream channel was funded', 'streams'),
  paystream: lookAt(PAID, 'streams'),
};

type Call = (input: unknown, signal?: AbortSignal) => Promise<unknown>;

/**
 * Returns a client whose spending methods throw `NotDoneError` with the status "not known yet" if the answer is lost or
 * is a fault of the node, and after Ctrl-C. A code that gives a new invoice each time is paid with an idempotency key,
 * which that error names.
 */
export function spendingOnce(client: Client): Client {
  const guarded = Object.entries(SPENDING).map(([name, doubt]): [string, Call] => [
    name,
    (input) => unlessInDoubt(client[name as MethodName] as Call, input, doubt),
  ]);
  const pay = (input: Input<'pay'>): Promise<unknown> => {
    if (isInvoice(input.invoice)) return unlessInDoubt(client.pay as Call, input, { what: PAID, hint: REPEAT });
    const { idempotencyKey = randomUUID() } = input;
    const hint = `repeat the command with --idempotency-key ${shellWord(idempotencyKey)}: that pays only if this one did not`;
    return unlessInDoubt(client.pay as Call, { ...input, idempotencyKey }, { what: PAID, hint });
  };
  return { ...client, ...Object.fromEntries(guarded), pay } as Client;
}

async function unlessInDoubt(call: Call, input: unknown, { what, hint, survivesStop }: Doubt): Promise<unknown> {
  const inDoubt = (why: string): NotDoneError =>
    new NotDoneError(exitStatus.inFlight, 'payment_in_doubt', `it is not known whether ${what}: ${why}`, hint);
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

/** Waits for channels that are funded or spliced. If the node is lost meanwhile, the error says that this is done. */
export async function whileFunded<T>(wait: Promise<T>, by: 'funding' | 'splice' = 'funding'): Promise<T> {
  try {
    return await wait;
  } catch (error) {
    if (!(error instanceof ConnectionError)) throw error;
    const hint = `do not repeat the command: \`runnel channels\` shows how the ${by === 'funding' ? 'opening' : by} goes on`;
    throw new NotDoneError(exitStatus.unreachable, error.code, `the ${by} is sent, but ${error.message}`, hint);
  }
}
