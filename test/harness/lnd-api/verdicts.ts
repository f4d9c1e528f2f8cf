/** Sends the variations of every subject's request to a node, and notes which of them it accepts. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fromJson, type DescMethod, type JsonObject, type Message } from '@bufbuild/protobuf';
import { WireType } from '@bufbuild/protobuf/wire';
import { Lightning } from 'lightning/generated/lightning_pb.js';
import { calls } from '../../../src/features/lnd/calls.ts';
import { GrpcError } from './client.ts';
import type { Pair } from './pairs.ts';
import { Stage } from './stage.ts';
import { subjectsOf, type Subject } from './subjects.ts';
import { variationsOf, type Variation } from './variations.ts';

export interface Verdict {
  readonly method: DescMethod;
  /** The subject's name, such as `SendPaymentV2 by keysend`. */
  readonly subject: string;
  readonly variation: string;
  /** Undefined if the node did what the request asks for. */
  readonly refusal: string | undefined;
}

const UNKNOWN_FIELD = { no: 1_999, wireType: WireType.Varint, data: Uint8Array.of(1) };

export async function verdictsOf(pair: Pair): Promise<Verdict[]> {
  const stage = new Stage(pair);
  const verdicts: Verdict[] = [];
  try {
    for await (const subject of subjectsOf(stage)) verdicts.push(...(await tryAll(stage, subject)));
    return verdicts;
  } finally {
    await pair.stop();
  }
}

async function tryAll(stage: Stage, subject: Subject): Promise<Verdict[]> {
  const { method, title, request = {}, kept = [], more = {}, afterwards } = subject;
  const verdicts: Verdict[] = [];
  const fresh = async (): Promise<JsonObject> => (typeof request === 'function' ? request() : request);
  let valid = await fresh();
  async function note(variation: string, send: () => Promise<string | undefined>): Promise<void> {
    const refusal = await send();
    verdicts.push({ method, subject: title ? `${method.name} ${title}` : method.name, variation, refusal });
    if (refusal === undefined) await afterwards?.();
    if (refusal === undefined || subject.hasSucceeded) valid = await fresh();
  }
  const variations: Variation[] = [
    { name: 'unchanged', apply: (json) => json },
    ...variationsOf(method.input, valid, kept),
    ...Object.entries(more).map(([name, fields]) => ({ name, apply: (json: JsonObject) => ({ ...json, ...fields }) })),
  ];
  for (const { name, apply } of variations)
    await note(name, () => overGrpc(stage, subject, fromJson(method.input, apply(valid))));
  await note('an unknown field', () =>
    overGrpc(stage, subject, { ...fromJson(method.input, valid), $unknown: [UNKNOWN_FIELD] }),
  );
  const route = calls.find((each) => each.method === method)?.route;
  if (route?.startsWith('GET') && method.methodKind === 'unary')
    await note('an unknown query parameter', () => overRest(stage, route.split(' ')[1]!, valid));
  return verdicts;
}

async function overGrpc({ alice, pair }: Stage, subject: Subject, request: Message): Promise<string | undefined> {
  const { method, hasSucceeded, isSilent } = subject;
  const stream = alice.stream(method, request);
  /** A subscription may have nothing to say. Its refusal would come before the responses to later calls. */
  async function silence(): Promise<void> {
    await alice.call(Lightning.method.getInfo);
    await pair.wait(300);
    await alice.call(Lightning.method.getInfo);
  }
  try {
    if (hasSucceeded) return hasSucceeded((await stream.all()).at(-1) as never) ? undefined : 'it has failed';
    await Promise.race([stream.next(), ...(isSilent ? [silence()] : [])]);
    return undefined;
  } catch (error) {
    if (error instanceof GrpcError) return error.message;
    throw error;
  } finally {
    stream.cancel();
  }
}

async function overRest({ alice }: Stage, template: string, request: JsonObject): Promise<string | undefined> {
  const valueAt = (path: string) => path.split('.').reduce((json, name) => json[name] as JsonObject, request);
  const path = template.replaceAll(/\{([\w.]+)\}/g, (_, name: string) => `${valueAt(name) as unknown as string}`);
  const query = Object.entries({ ...request, unified: true })
    .filter(([name, value]) => !new RegExp(`\\{${name}[.}]`).test(template) && value !== null)
    .flatMap(([name, value]): [string, string][] =>
      typeof value === 'object'
        ? Object.entries(value).map(([key, each]) => [Array.isArray(value) ? name : `${name}[${key}]`, `${each}`])
        : [[name, `${value}`]],
    );
  const { status, text } = await alice.rest(`GET ${path}?${new URLSearchParams(query)}`);
  return status === 200 ? undefined : text;
}

export const VERDICTS_PATH = join(import.meta.dirname, 'verdicts.json');

/** The names of the variations by their subjects. */
export type Recorded = Record<string, { readonly accepted: string[]; readonly refused: string[] }>;

export const recordedVerdicts = (): Recorded => JSON.parse(readFileSync(VERDICTS_PATH, 'utf8'));

export function recordOf(verdicts: readonly Verdict[]): Recorded {
  const record: Recorded = {};
  for (const { subject, variation, refusal } of verdicts)
    (record[subject] ??= { accepted: [], refused: [] })[refusal === undefined ? 'accepted' : 'refused'].push(variation);
  return record;
}
