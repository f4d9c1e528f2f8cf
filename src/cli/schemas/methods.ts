/**
 * Describes the API's methods and events as plain data. The build computes these exports (`scripts/bundling/precomputed.ts`),
 * so that a command loads neither the contract nor zod.
 */
import { eventSchema } from '../../api/events.ts';
import type { MethodSpec } from '../../api/method.ts';
import type { Field } from '../../api/text-field.ts';
import { fieldOf } from '../../api/text-input.ts';
import { contract, methodNames, type MethodName } from '../../features/all/contract.ts';
import { plainSchemaOf } from './from-zod.ts';
import type { PlainSchema } from './plain-schema.ts';

export interface PlainMethod extends Pick<MethodSpec, 'summary' | 'description' | 'http' | 'spends'> {
  readonly cli?: Omit<NonNullable<MethodSpec['cli']>, 'qr'> & { readonly hasQr: boolean };
  readonly fields: Readonly<Record<string, Field>>;
  readonly input: PlainSchema;
  readonly output: PlainSchema;
}

function plainMethodOf({ summary, description, http, spends, cli, input, output }: MethodSpec): PlainMethod {
  const plainCli = ({ qr, ...rest }: NonNullable<MethodSpec['cli']>) => ({ ...rest, hasQr: qr !== undefined });
  return {
    summary,
    description,
    http,
    spends,
    cli: cli && plainCli(cli),
    fields: Object.fromEntries(Object.entries(input.shape).map(([key, schema]) => [key, fieldOf(schema)])),
    input: plainSchemaOf(input),
    output: plainSchemaOf(output, { isResponse: true }),
  };
}

export const methods = Object.fromEntries(methodNames.map((name) => [name, plainMethodOf(contract[name])])) as Readonly<
  Record<MethodName, PlainMethod>
>;

export const streams: { readonly events: PlainSchema } = { events: plainSchemaOf(eventSchema, { isResponse: true }) };
