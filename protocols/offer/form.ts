import { decode, encode } from '../wire/codec.ts';
import { WireError } from '../wire/errors.ts';
import { rawTlvStream, tlvStream, type RawRecord, type TlvRecord } from '../wire/tlv.ts';
import { OfferError } from './errors.ts';
import type { Having, ValuesOf } from './fields.ts';
import { MAX_BYTES, MAX_RECORDS } from './limits.ts';

/** Each range names its first and its last TLV type. */
export type TypeRanges = readonly (readonly [bigint, bigint])[];

export const isIn = (ranges: TypeRanges, type: bigint): boolean =>
  ranges.some(([first, last]) => type >= first && type <= last);

/**
 * A form is one of BOLT 12's TLV streams. Reading and writing it gives the same bytes again, so a signature can be
 * checked on the values.
 */
export class Form<Table extends Readonly<Record<string, TlvRecord<unknown>>>> {
  /** Errors call the form by this name. */
  readonly noun: string;
  readonly #table: Table;
  readonly #known: ReturnType<typeof tlvStream<Record<string, unknown>>>;
  readonly #types: ReadonlySet<bigint>;
  readonly #allowed: TypeRanges;

  constructor(noun: string, table: Table, allowed: TypeRanges = [[0n, 2n ** 64n]]) {
    this.noun = noun;
    this.#table = table;
    this.#known = tlvStream<Record<string, unknown>>(table);
    this.#types = new Set(Object.values(table).map(({ type }) => type));
    this.#allowed = allowed;
  }

  decode(bytes: Uint8Array): ValuesOf<Table> {
    return this.#translated(() => {
      const records = this.#records(bytes);
      const values = decode(this.#known, bytes);
      const unknownRecords = records.filter(({ type }) => !this.#types.has(type));
      return (unknownRecords.length === 0 ? values : { unknownRecords, ...values }) as ValuesOf<Table>;
    });
  }

  /** Writes the fields of this form. Those of a later form are left out, so an invoice gives its offer's bytes. */
  encode(values: ValuesOf<Table>): Uint8Array {
    return this.#translated(() => {
      const bytes = encode(rawTlvStream, this.records(values));
      this.#records(bytes);
      return bytes;
    });
  }

  /** Returns the records that `encode` writes, in their order. */
  records(values: ValuesOf<Table>): RawRecord[] {
    const known = this.#translated(() => decode(rawTlvStream, encode(this.#known, values)));
    const unknown = (values.unknownRecords ?? []).filter(({ type }) => isIn(this.#allowed, type));
    return [...known, ...unknown].sort((a, b) => (a.type < b.type ? -1 : 1));
  }

  /** Returns the values of some of this form's records. */
  fromRecords(records: readonly RawRecord[]): ValuesOf<Table> {
    return this.decode(this.#translated(() => encode(rawTlvStream, records)));
  }

  /** Returns the values if all named fields are among them. */
  having<Name extends keyof Table & string>(values: ValuesOf<Table>, ...names: Name[]): Having<ValuesOf<Table>, Name> {
    const missing = names.find((name) => values[name] === undefined);
    if (missing === undefined) return values as Having<ValuesOf<Table>, Name>;
    throw new OfferError('bolt12_missing_field', `The ${this.noun} has no ${specName(missing)}.`, this.#table[missing]);
  }

  #records(bytes: Uint8Array): readonly RawRecord[] {
    if (bytes.length > MAX_BYTES) throw this.#tooLong(bytes.length, MAX_BYTES, 'bytes');
    const records = decode(rawTlvStream, bytes);
    if (records.length > MAX_RECORDS) throw this.#tooLong(records.length, MAX_RECORDS, 'records');
    const stray = records.find(({ type }) => !isIn(this.#allowed, type));
    if (stray === undefined) return records;
    throw new OfferError('bolt12_malformed', `The ${this.noun} must not have a field of type ${stray.type}.`, stray);
  }

  #tooLong(count: number, limit: number, unit: string): OfferError {
    return new OfferError('bolt12_too_long', `The ${this.noun} has ${count} ${unit}. The limit is ${limit}.`);
  }

  #translated<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      const fault = error.code === 'wire_truncated' ? 'cut off' : 'malformed';
      const message = `The ${this.noun} is ${fault} (${error.message}).`;
      throw new OfferError('bolt12_malformed', message, undefined, { cause: error });
    }
  }
}

/** Returns a field's name as BOLT 12 writes it. */
const specName = (name: string): string =>
  name
    .replace(/Msat$/, '')
    .replace('BlindedPay', 'Blindedpay')
    .replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
