import { RunnelError } from '../../protocols/errors.ts';
import { WalletError } from '../bitcoin/wallet/errors.ts';
import { ApiError, kindOf } from './errors.ts';
/**
 * The cause of a failure may name balances, UTXOs and channels. A token without the `read` permission must not learn
 * those, so it gets a fixed text for the failure's code.
 */
import type { NodeEvent } from './events.ts';

const TEXTS: Readonly<Record<string, string>> = {
  incorrect_or_unknown_payment_details:
    'the payee refused the payment: the payment hash is unknown, or the invoice was paid, has expired or was canceled',
  insufficient_balance: "the node's channels cannot send this much",
  insufficient_funds: "the node's wallet cannot spend this much",
  no_route: 'no route to the payee was found',
};

export const textOfCode = (code: string): string => TEXTS[code] ?? code.replaceAll('_', ' ');

type Fields = Readonly<Record<string, unknown>>;

const isPlain = (value: unknown): value is Fields => (value as Fields | undefined)?.constructor === Object;

/** Replaces the causes in an output, wherever it has payments, their attempts, probes, payouts or withdraw links. */
export function outputWithoutFunds(output: unknown): unknown {
  if (Array.isArray(output)) return output.map(outputWithoutFunds);
  if (!isPlain(output)) return output;
  const shown = Object.fromEntries(Object.entries(output).map(([name, value]) => [name, outputWithoutFunds(value)]));
  if (isPlain(output.failure)) {
    const { why: _why, ...failure } = output.failure;
    const message = textOfCode(String(failure.code));
    shown.failure = { ...failure, message };
    if (output.text !== undefined && failure.nodeId === undefined) shown.text = `failed: ${message}`;
  }
  if ((output.payoutId ?? output.linkId) !== undefined && output.problem !== undefined)
    shown.problem = 'the payment failed';
  return shown;
}

export const eventWithoutFunds = (event: NodeEvent): NodeEvent =>
  event.type === 'payment' || event.type === 'probe' ? { ...event, message: undefined } : event;

export function errorWithoutFunds(error: unknown): unknown {
  const namesFunds =
    error instanceof WalletError ||
    (error instanceof RunnelError && (error.details.receivableMsat ?? error.details.unspendable) !== undefined);
  if (!namesFunds) return error;
  const hint = 'a token with the `read` permission is told the full cause';
  return new ApiError(kindOf(error), error.code, textOfCode(error.code), { hint });
}
