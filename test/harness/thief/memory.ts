/** Remembers each key, outpoint, script, signature, secret and hash that the thief has seen, to use it elsewhere. */
import type { Outpoint } from '../../../machines/onchain/claim.ts';
import { hexOf } from '../../../protocols/hex.ts';

interface Values {
  point: Uint8Array;
  signature: Uint8Array;
  secret: Uint8Array;
  hash: Uint8Array;
  script: Uint8Array;
  outpoint: Outpoint;
}
export type Kind = keyof Values;
export type Party = 'thief' | 'signer';

/** A value that the thief can remember, and the property names that lead to it. */
export interface Field {
  readonly kind: Kind;
  readonly path: readonly string[];
  readonly value: Values[Kind];
}

function kindOf(name: string, value: object): Kind | undefined {
  if (!(value instanceof Uint8Array)) return 'txid' in value && 'outputIndex' in value ? 'outpoint' : undefined;
  if (/script/i.test(name)) return 'script';
  if (/secret|preimage/i.test(name)) return 'secret';
  if (/hash/i.test(name)) return 'hash';
  return value.length === 33 ? 'point' : value.length === 64 ? 'signature' : undefined;
}

/** Lists the values in a request or a message, at any depth. */
export function fieldsIn(value: unknown, path: readonly string[] = []): Field[] {
  if (typeof value !== 'object' || value === null) return [];
  const kind = kindOf(path.at(-1) ?? '', value);
  if (kind !== undefined) return [{ kind, path, value: value as Values[Kind] }];
  if (value instanceof Uint8Array) return [];
  return Object.entries(value).flatMap(([name, each]) => fieldsIn(each, [...path, name]));
}

const keyOf = ({ kind, value }: Field): string =>
  `${kind} ${value instanceof Uint8Array ? hexOf(value) : `${hexOf(value.txid)}:${value.outputIndex}`}`;

export class Memory {
  readonly #values: { [K in Kind]: Values[K][] } = {
    point: [],
    signature: [],
    secret: [],
    hash: [],
    script: [],
    outpoint: [],
  };
  /** The party that has shown each value first. */
  readonly #origins = new Map<string, Party>();

  note(origin: Party, data: unknown): void {
    for (const field of fieldsIn(data)) {
      const key = keyOf(field);
      if (this.#origins.has(key)) continue;
      this.#origins.set(key, origin);
      (this.#values[field.kind] as unknown[]).push(field.value);
    }
  }

  all<K extends Kind>(kind: K): readonly Values[K][] {
    return this.#values[kind];
  }

  recall<K extends Kind>(kind: K, back: number): Values[K] | undefined {
    return fromNewest(this.all(kind), back);
  }

  /** Lists the values in a request that have come from the signer. */
  signersIn(request: unknown): Field[] {
    return fieldsIn(request).filter((field) => this.#origins.get(keyOf(field)) === 'signer');
  }
}

/** Counts from the newest item, so that a move keeps its meaning when an earlier move is left out. */
export const fromNewest = <Item>(items: readonly Item[], back: number): Item | undefined =>
  items.at(-1 - (back % items.length));
