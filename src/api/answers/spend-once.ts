/** Lets a caller whose answer was lost repeat a withdrawal, an opening, a splice or an order, without spending twice. */
import { z } from 'zod';
import { RunnelError } from '../../../protocols/errors.ts';
import type { KeyedCall, SpendingKeys } from '../../bitcoin/wallet/spending-keys.ts';
import { coreContract, type NodeApi } from '../contract.ts';
import { ApiError } from '../errors.ts';
import type { Token } from '../tokens/token.ts';

type Spend<Input, Output> = (input: Input, caller?: Token) => Promise<Output>;

/** The calls that are under way, by their keys. All methods of a node share the keys. */
const underWay = new WeakMap<SpendingKeys, Map<string, Promise<unknown>>>();

/**
 * Writes a call's idempotency key before the call begins, so that no crash lets a key spend a second time. `direction`
 * tells methods apart that can have the same fields.
 */
export function spendingOnce<Input extends { readonly idempotencyKey?: string | undefined }, Output>(
  keys: SpendingKeys,
  spend: Spend<Input, Output>,
  output: z.ZodType<Output>,
  direction?: 'in' | 'out',
): Spend<Input, Output> {
  const running = underWay.get(keys) ?? new Map<string, Promise<unknown>>();
  underWay.set(keys, running);
  return async (input, caller) => {
    const { idempotencyKey } = input;
    if (idempotencyKey === undefined) return spend(input, caller);
    // Each token has keys of its own.
    const key = caller === undefined ? idempotencyKey : `${caller.id}\n${idempotencyKey}`;
    const terms = termsOf({ direction, ...input });
    const earlier = keys.get(key);
    if (earlier !== undefined) {
      if (earlier.terms !== terms) {
        const message = `the idempotency key ${JSON.stringify(idempotencyKey)} was used for a call with different parameters`;
        throw new ApiError('conflict', 'idempotency_key_taken', message);
      }
      return (running.get(key) as Promise<Output> | undefined) ?? z.decode(output, answerOf(earlier));
    }
    keys.begin(key, terms);
    const call = spend(input, caller).then(
      (answer) => {
        keys.end(key, { answer: JSON.stringify(z.encode(output, answer)) });
        return answer;
      },
      (error: unknown) => {
        // A splice that is being signed goes on after the next start, so a stop is no failure.
        if (error instanceof RunnelError && error.code !== 'node_stopping') keys.end(key, { failure: error.message });
        throw error;
      },
    );
    running.set(key, call);
    return call.finally(() => running.delete(key));
  };
}

export const withSpendingKeys = <Methods extends Pick<NodeApi, 'withdraw' | 'open' | 'spliceIn' | 'spliceOut'>>(
  keys: SpendingKeys,
  api: Methods,
): Methods => ({
  ...api,
  withdraw: spendingOnce(keys, api.withdraw, coreContract.withdraw.output),
  open: spendingOnce(keys, api.open, coreContract.open.output),
  spliceIn: spendingOnce(keys, api.spliceIn, coreContract.spliceIn.output, 'in'),
  spliceOut: spendingOnce(keys, api.spliceOut, coreContract.spliceOut.output, 'out'),
});

const termsOf = (input: object): string =>
  JSON.stringify(
    Object.entries(input)
      .flatMap(([field, value]) => (value === undefined ? [] : `${field}=${textOf(value)}`))
      .sort(),
  );

/** Stored keys rely on the text of plain values and of their lists. An object, such as a recipient, has no text of its own. */
const textOf = (value: unknown): string =>
  Array.isArray(value)
    ? value.map(textOf).join()
    : typeof value === 'object' && value !== null
      ? termsOf(value)
      : String(value);

function answerOf({ answer, failure }: KeyedCall): unknown {
  if (answer !== null) return JSON.parse(answer);
  if (failure !== null) {
    throw new ApiError('conflict', 'first_call_failed', `the first call with this key failed: ${failure}`, {
      hint: 'use a new idempotency key to try again',
    });
  }
  throw new ApiError('conflict', 'first_call_interrupted', 'the first call with this key was interrupted', {
    hint:
      'check whether it spent anything with `runnel transactions` (for a splice: `runnel channel <channel>`; for an ' +
      'order: `runnel liquidity list`); use a new idempotency key to try again',
  });
}
