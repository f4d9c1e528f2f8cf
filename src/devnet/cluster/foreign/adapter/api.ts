import { ApiError } from '../../../../api/errors.ts';
/** Answers the core of Runnel's API for a node of another implementation, and refuses the rest by name. */
import { methodNames, type Api, type MethodName } from '../../../../features/all/contract.ts';
import type { Adapter, Methods } from './adapter.ts';
import { channelMethods } from './channel-methods.ts';
import { nodeMethods } from './node-methods.ts';
import { paymentMethods } from './payment-methods.ts';

interface AnyMethod {
  readonly takes: readonly string[];
  readonly answer: (input: never) => Promise<unknown>;
}

export function adapterApi(adapter: Adapter): Api {
  const { alias, title, commandPath } = adapter;
  const methods: Methods = { ...nodeMethods(adapter), ...channelMethods(adapter), ...paymentMethods(adapter) };
  const refusal = (what: string, offered: string): ApiError =>
    new ApiError('refused', 'not_offered', `${alias} runs ${title}, for which Runnel does not offer ${what}`, {
      hint: `${offered}; for more, use ${title}'s own command line: ${commandPath}`,
    });
  const answerOf = (name: MethodName) => async (input: object) => {
    const method = methods[name] as AnyMethod | undefined;
    if (method === undefined) throw refusal(`\`${name}\``, `it offers ${Object.keys(methods).sort().join(', ')}`);
    const given = Object.entries(input).flatMap(([field, value]) => (value === undefined ? [] : [field]));
    const unknown = given.filter((field) => !method.takes.includes(field));
    if (unknown.length > 0) throw refusal(`\`${name}\` with ${unknown.join(', ')}`, 'leave that out');
    return method.answer(input as never);
  };
  return Object.fromEntries(methodNames.map((name) => [name, answerOf(name)])) as unknown as Api;
}
