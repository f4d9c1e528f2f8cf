import type { z } from 'zod';
import { safeDecode, safeEncode } from '../../api/compiled.ts';
import { ApiError, ConnectionError } from '../../api/errors.ts';
import { eventSchema, type NodeEvent } from '../../api/events.ts';
import type { MethodSpec } from '../../api/method.ts';
import { fieldProblems } from '../../common/input/field-problems.ts';
import { contract, methodNames, type Input, type MethodName, type Output } from '../../features/all/contract.ts';
import type { ReadFeed } from './feed-types.ts';

export type Methods = {
  /**
   * Calls a method of the API. Amounts are bigint. Rejects with `ApiError`, or with its subclass `ConnectionError` if
   * no node answers.
   */
  [Name in MethodName]: Name extends 'feed'
    ? ReadFeed
    : Record<string, never> extends Input<Name>
      ? (input?: Input<Name>, signal?: AbortSignal) => Promise<Output<Name>>
      : (input: Input<Name>, signal?: AbortSignal) => Promise<Output<Name>>;
};

/** Carries the input of a call to the node and its output back, both as JSON. */
export type Carry = (
  name: MethodName,
  input: Record<string, unknown>,
  signal: AbortSignal | undefined,
) => Promise<unknown>;

export const readEvent = (json: unknown): NodeEvent | undefined =>
  eventSchema.safeDecode(json as z.input<typeof eventSchema>).data;

const problemsIn = (error: z.ZodError): string[] => fieldProblems(error).map(({ text }) => text);

/** Makes the typed methods of a client. An input that the node would refuse is not sent. */
export function typedMethods(url: string, carry: Carry): Methods {
  const call = async (name: MethodName, input: unknown, signal: AbortSignal | undefined): Promise<unknown> => {
    const spec: MethodSpec = contract[name];
    const encoded = safeEncode(spec.input, input);
    if (!encoded.success) throw new ApiError('invalid', 'invalid_request', problemsIn(encoded.error).join('\n'));
    const output = safeDecode(spec.output, await carry(name, encoded.data, signal));
    if (output.success) return output.data;
    throw new ConnectionError(
      'bad_answer',
      url,
      `the answer from ${url} is not that of a Runnel node of this version: ${problemsIn(output.error).join('; ')}`,
    );
  };
  return Object.fromEntries(
    methodNames.map((name) => [name, (input: unknown = {}, signal?: AbortSignal) => call(name, input, signal)]),
  ) as Methods;
}
