/** Numbers values, so that a state of the whole world is a few integers, and a hundred million of them fit into memory. */
import { hexOf } from '../../protocols/hex.ts';

type Parts = Readonly<Record<string, unknown>>;

function mixed(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/** Gives equal plain data one number and one shared copy. A missing property and an undefined one are equal. */
export class Values {
  readonly #list: unknown[] = [];
  readonly #plain = new Map<unknown, number>();
  readonly #copies = new Map<unknown, number>();
  readonly #bytes = new Map<string, number>();
  /** The last array or object with a hash leads to those before it. */
  readonly #lastWithHash = new Map<number, number>();
  readonly #sameHash = new Map<number, number>();

  at<T>(id: number): T {
    return this.#list[id] as T;
  }

  shared<T>(value: T): T {
    return this.at(this.idOf(value));
  }

  idOf(value: unknown): number {
    if (typeof value !== 'object' || value === null) return this.#plain.get(value) ?? this.#add(this.#plain, value);
    const known = this.#copies.get(value);
    if (known !== undefined) return known;
    if (!(value instanceof Uint8Array)) return this.#idOfParts(value as Parts);
    const hex = hexOf(value);
    if (!this.#bytes.has(hex)) this.#bytes.set(hex, this.#add(this.#copies, value));
    return this.#bytes.get(hex)!;
  }

  #idOfParts(value: Parts): number {
    const isArray = Array.isArray(value);
    const names = Object.keys(value).filter((name) => isArray || value[name] !== undefined);
    let hash = Number(isArray);
    const parts = names.map((name) => {
      const id = this.idOf(value[name]);
      hash = (hash + mixed(mixed(0, this.idOf(name)), id)) & 0x3fffffff;
      return this.#list[id];
    });
    const last = this.#lastWithHash.get(hash);
    for (let id = last; id !== undefined; id = this.#sameHash.get(id)) {
      const copy = this.at<Parts>(id);
      const isAlike = Array.isArray(copy) === isArray && Object.keys(copy).length === names.length;
      if (isAlike && names.every((name, at) => copy[name] === parts[at])) return id;
    }
    const id = this.#add(
      this.#copies,
      isArray ? parts : Object.fromEntries(names.map((name, at) => [name, parts[at]])),
    );
    this.#lastWithHash.set(hash, id);
    if (last !== undefined) this.#sameHash.set(id, last);
    return id;
  }

  #add(ids: Map<unknown, number>, value: unknown): number {
    ids.set(value, this.#list.length);
    return this.#list.push(value) - 1;
  }
}

/** Numbers tuples of integers in the order of their arrival. Each may have further columns, which begin as -1. */
export class Tuples {
  size = 0;
  /** The caller writes a tuple here before it calls `find` or `add`. */
  readonly key: Int32Array;
  readonly #width: number;
  #rows: Int32Array;
  /** Each slot has a tuple's number plus one, or zero. */
  #slots = new Int32Array(1_024);

  constructor(keys: number, more: number) {
    this.key = new Int32Array(keys);
    this.#width = keys + more;
    this.#rows = new Int32Array(512 * this.#width).fill(-1);
  }

  get(number: number, column: number): number {
    return this.#rows[number * this.#width + column]!;
  }

  set(number: number, column: number, value: number): void {
    this.#rows[number * this.#width + column] = value;
  }

  /** Returns -1 if the tuple is new. */
  find(): number {
    return this.#slots[this.#slotOf(this.key, 0)]! - 1;
  }

  add(): number {
    const slot = this.#slotOf(this.key, 0);
    if (this.#slots[slot] !== 0) return this.#slots[slot]! - 1;
    const at = this.size * this.#width;
    if (at === this.#rows.length) {
      const rows = new Int32Array(Math.ceil(1.5 * this.size) * this.#width).fill(-1, at);
      rows.set(this.#rows);
      this.#rows = rows;
    }
    for (let column = 0; column < this.key.length; column++) this.#rows[at + column] = this.key[column]!;
    this.#slots[slot] = ++this.size;
    if (2 * this.size > this.#slots.length) {
      this.#slots = new Int32Array(2 * this.#slots.length);
      for (let each = 0; each < this.size; each++) this.#slots[this.#slotOf(this.#rows, each * this.#width)] = each + 1;
    }
    return this.size - 1;
  }

  pair(first: number, second: number): number {
    this.key[0] = first;
    this.key[1] = second;
    return this.add();
  }

  /** Tuples are compared whole, so two states are never taken for one. */
  #slotOf(source: Int32Array, from: number): number {
    const [keys, rows, slots] = [this.key.length, this.#rows, this.#slots];
    let hash = 0;
    for (let column = 0; column < keys; column++) hash = mixed(hash, source[from + column]!);
    for (let slot = hash & (slots.length - 1); ; slot = (slot + 1) & (slots.length - 1)) {
      if (slots[slot] === 0) return slot;
      const at = (slots[slot]! - 1) * this.#width;
      let column = 0;
      while (column < keys && rows[at + column] === source[from + column]) column++;
      if (column === keys) return slot;
    }
  }
}

export const EMPTY = -2;

/** Numbers lists of numbers, such as the messages that are on their way in one direction. */
export class Queues {
  readonly #cells = new Tuples(2, 0);
  readonly #joined = new Tuples(2, 1);

  of(items: readonly number[]): number {
    return items.reduceRight((rest, first) => this.#cells.pair(first, rest), EMPTY);
  }

  first(queue: number): number {
    return this.#cells.get(queue, 0);
  }

  rest(queue: number): number {
    return this.#cells.get(queue, 1);
  }

  join(queue: number, more: number): number {
    if (queue === EMPTY || more === EMPTY) return queue === EMPTY ? more : queue;
    const row = this.#joined.pair(queue, more);
    if (this.#joined.get(row, 2) === -1)
      this.#joined.set(row, 2, this.#cells.pair(this.first(queue), this.join(this.rest(queue), more)));
    return this.#joined.get(row, 2);
  }
}
