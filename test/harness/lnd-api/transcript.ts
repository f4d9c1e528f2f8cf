/** Records what lnd's API answers, in a form that does not depend on keys, times and heights, and compares two records. */
import type { DescMethod, Message, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import { jsonOf } from '../../../src/features/lnd/serving/rest-mapping.ts';
import { GrpcError, type LndClient } from './client.ts';

/** The answers by the names of their steps. Each name begins with the call, such as `AddInvoice: without an amount`. */
export type Steps = Record<string, unknown>;

const TIME = /(^|_)(date|timestamp|time_stamp|last_update)$|_ns$|^(accept|resolve)_time$/;
const HEIGHT = /^(.*_height|height|total_time_lock|.*_timelock)$/;
const isZero = (value: unknown): boolean => [undefined, null, false, 0, '', '0'].includes(value as never);

export class Transcript {
  readonly steps: Steps = {};
  /** Heights are recorded relative to this one. */
  baseHeight = 0;
  readonly #names = new Map<string, string>();

  /** Records this value by a name from now on, in hex, in base64 and with its bytes reversed. */
  name(value: string | bigint | Uint8Array, name: string): void {
    const bytes =
      value instanceof Uint8Array
        ? Buffer.from(value)
        : /^([\da-f]{2}){32,}$/.test(`${value}`) && Buffer.from(`${value}`, 'hex');
    if (bytes === false) return void this.#names.set(`${value}`, `<${name}>`);
    for (const encoding of ['hex', 'base64'] as const) {
      this.#names.set(Buffer.from(bytes).reverse().toString(encoding), `<${name} reversed>`);
      this.#names.set(bytes.toString(encoding), `<${name}>`);
    }
  }

  /** Names apply to earlier steps too, so values are kept as they are until `finished`. */
  add(step: string, json: unknown): void {
    if (step in this.steps) throw new Error(`the step ${step} stands twice`);
    this.steps[step] = json;
  }

  note(method: DescMethod, title: string, messages: readonly Message[], error?: unknown): void {
    if (error !== undefined && !(error instanceof GrpcError)) throw error;
    const all = messages.map((message) => jsonOf(method.output, message));
    const status = error && { code: error.code, message: error.message };
    this.add(
      `${method.name}: ${title}`,
      method.methodKind === 'unary' ? (status ? { status } : all[0]) : { messages: all, status },
    );
  }

  /** Makes a call, records all its messages or its error, and returns the last message. */
  async call<Method extends DescMethod>(
    client: LndClient,
    method: Method,
    title: string,
    request?: MessageInitShape<Method['input']>,
  ): Promise<MessageShape<Method['output']>> {
    const messages: MessageShape<Method['output']>[] = [];
    const read = async (): Promise<undefined> => {
      for await (const message of client.stream(method, request)) messages.push(message);
    };
    this.note(method, title, messages, await read().catch((error: unknown) => error));
    return messages.at(-1)!;
  }

  /** Returns the steps without the fields that have their default value. */
  finished(): Steps {
    const known = [...this.#names].sort(([a], [b]) => b.length - a.length);
    const plain = (value: unknown, path: readonly string[]): unknown => {
      const key = path.at(-1) ?? '';
      // The outputs of a funding transaction are in the order of their scripts or amounts.
      if (key === 'output_index' && path.some((each) => each.startsWith('chan_'))) return undefined;
      // These count seconds, so they depend on how long the script takes.
      if (key === 'lifetime' || key === 'uptime') return undefined;
      if (key === 'pk_script' || key === 'raw_tx_hex') return value === '' ? undefined : '<bytes>';
      if (isZero(value)) return Array.isArray(value) || key === '' ? value : undefined;
      if (Array.isArray(value)) return value.length === 0 ? undefined : value.map((each) => plain(each, path) ?? {});
      if (typeof value === 'object')
        return Object.fromEntries(Object.entries(value!).map(([name, each]) => [name, plain(each, [...path, name])]));
      if (TIME.test(key)) return '<time>';
      if (HEIGHT.test(key) || (key === 'expiry' && path.includes('hops')))
        return `<height ${Number(value) - this.baseHeight}>`;
      if (typeof value !== 'string') return value;
      return known
        .reduce((text, [long, name]) => text.replaceAll(long, name), value)
        .replace(/(?<=<[\w ]*funding>:)\d$/, '<output>')
        .replace(/\blnbcrt\w{100,}/g, '<invoice>')
        .replace(/\bbcrt1\w+/g, '<address>')
        .replace(/\b(?!0{64})[\da-f]{44,}\b/g, '<hex>')
        .replace(/^[\w+/]{42,}={0,2}$/, (text) => (/^0+$|^A+=$/.test(text) ? text : '<bytes>'))
        .replace(/\d{4}-\d\d-\d\d[ T][\d:.]+( \+0000 UTC|Z)/, '<time>');
    };
    return JSON.parse(JSON.stringify(plain(this.steps, [])));
  }
}

export interface Difference {
  readonly step: string;
  /** Such as `channels.local_balance`, without the indexes of lists. */
  readonly field: string;
  readonly lnd: unknown;
  readonly runnel: unknown;
}

export function differences(lnd: Steps, runnel: Steps): Difference[] {
  function compare(step: string, path: readonly string[], a: unknown, b: unknown): Difference[] {
    const areAlike = [a, b].every((each) => typeof each === 'object' && Array.isArray(each) === Array.isArray(a));
    if (!areAlike || (Array.isArray(a) && a.length !== (b as unknown[]).length))
      return a === b ? [] : [{ step, field: path.join('.'), lnd: a, runnel: b }];
    const [left, right] = [a, b] as Record<string, unknown>[];
    return Object.keys({ ...left, ...right }).flatMap((key) =>
      compare(step, Array.isArray(a) ? path : [...path, key], left![key], right![key]),
    );
  }
  return Object.keys({ ...lnd, ...runnel }).flatMap((step) => compare(step, [], lnd[step], runnel[step]));
}
