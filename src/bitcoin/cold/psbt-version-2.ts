/**
 * Converts a version 2 PSBT (BIP 370) to version 0, the only version that bitcoinjs-lib reads. Version 0 stores the
 * unsigned transaction in one field, while version 2 spreads it across the input and output maps. All other fields have
 * the same meaning in both versions.
 */
import { Transaction } from 'bitcoinjs-lib';
import { blob, bytes, compactSize, rest, uint, uint64, type Field } from '../../../protocols/bitcoin/fields.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { Writer } from '../../../protocols/wire/writer.ts';

const MAGIC_LENGTH = 5;
/** Lock times from this value on are Unix timestamps. Lower values are block heights. */
const FIRST_TIME = 500_000_000;
const uint32 = uint(4);
const item = blob(Number.MAX_SAFE_INTEGER);

/** One of a PSBT's maps from keys to values (BIP 174, "Specification"). */
class PsbtMap {
  readonly #entries = new Map<string, readonly [key: Uint8Array, value: Uint8Array]>();

  constructor(reader: Reader) {
    for (let key = item.read(reader); key.length > 0; key = item.read(reader)) {
      if (this.#entries.has(hexOf(key))) throw new Error(`the key ${hexOf(key)} appears twice`);
      this.#entries.set(hexOf(key), [key, item.read(reader)]);
    }
  }

  /** Reads and removes the field whose key consists of `type` alone, without key data. */
  take<T>(type: number, field: Field<T>): T | undefined {
    const name = hexOf(Uint8Array.of(type));
    const [, value] = this.#entries.get(name) ?? [];
    if (value === undefined) return undefined;
    this.#entries.delete(name);
    const reader = new Reader(value);
    const read = field.read(reader);
    reader.expectEnd();
    return read;
  }

  require<T>(type: number, field: Field<T>, name: string): T {
    const value = this.take(type, field);
    if (value === undefined) throw new Error(`${name} is missing`);
    return value;
  }

  write(writer: Writer): void {
    for (const entry of this.#entries.values()) for (const each of entry) item.write(writer, each);
    writer.uint(0, 1);
  }
}

/** The minimum lock time that an input requires, as a timestamp, a block height, or both. */
interface Lock {
  readonly time: number | undefined;
  readonly height: number | undefined;
}

/** Converts a version 2 PSBT to version 0, and returns a version 0 PSBT unchanged. Throws for any other input. */
export function asVersion0(psbt: Uint8Array): Uint8Array {
  const reader = new Reader(psbt);
  const magic = reader.bytes(MAGIC_LENGTH);
  const global = new PsbtMap(reader);
  const version = global.take(0xfb, uint32) ?? 0;
  if (version === 0) return psbt;
  if (version !== 2) throw new Error(`expected version 0 or 2, got ${version}`);
  if (global.take(0x00, rest) !== undefined) throw new Error('version 2 must not have PSBT_GLOBAL_UNSIGNED_TX');

  const transaction = new Transaction();
  transaction.version = global.require(0x02, uint32, 'PSBT_GLOBAL_TX_VERSION');
  // Discard PSBT_GLOBAL_TX_MODIFIABLE, since nobody may add inputs or outputs to the converted PSBT.
  global.take(0x06, uint(1));
  const inputs = readMaps(reader, global.require(0x04, compactSize, 'PSBT_GLOBAL_INPUT_COUNT'));
  const outputs = readMaps(reader, global.require(0x05, compactSize, 'PSBT_GLOBAL_OUTPUT_COUNT'));
  reader.expectEnd();
  for (const input of inputs) {
    const hash = input.require(0x0e, bytes(32), 'PSBT_IN_PREVIOUS_TXID');
    const index = input.require(0x0f, uint32, 'PSBT_IN_OUTPUT_INDEX');
    transaction.addInput(hash, index, input.take(0x10, uint32) ?? Transaction.DEFAULT_SEQUENCE);
  }
  for (const output of outputs)
    transaction.addOutput(
      output.require(0x04, rest, 'PSBT_OUT_SCRIPT'),
      output.require(0x03, uint64, 'PSBT_OUT_AMOUNT'),
    );
  const locks = inputs.map((input): Lock => ({ time: input.take(0x11, uint32), height: input.take(0x12, uint32) }));
  transaction.locktime = lockTime(locks, global.take(0x03, uint32) ?? 0);

  const writer = new Writer();
  writer.bytes(magic);
  item.write(writer, Uint8Array.of(0x00));
  item.write(writer, transaction.toBuffer());
  for (const map of [global, ...inputs, ...outputs]) map.write(writer);
  return writer.finish();
}

function readMaps(reader: Reader, count: bigint): PsbtMap[] {
  // Reject a `count` that cannot fit in the remaining bytes. Every valid map takes at least 15 bytes, which is the size
  // of an output map with an amount and an empty script.
  if (count * 15n > reader.remaining) throw new Error(`expected ${count} more inputs or outputs`);
  return Array.from({ length: Number(count) }, () => new PsbtMap(reader));
}

/**
 * BIP 370, "Determining Lock Time": choose the kind of lock time (height or timestamp) that all inputs support, and
 * prefer height if both work. Returns the highest value that any input requires.
 */
function lockTime(all: readonly Lock[], fallback: number): number {
  const locks = all.filter(({ time, height }) => time !== undefined || height !== undefined);
  if (locks.length === 0) return fallback;
  if (locks.some(({ time = FIRST_TIME, height = 1 }) => time < FIRST_TIME || height < 1 || height >= FIRST_TIME))
    throw new Error('an input requires a lock time that is out of range');
  const kind = (['height', 'time'] as const).find((each) => locks.every((lock) => lock[each] !== undefined));
  if (kind === undefined) throw new Error('one input requires a height as the lock time, and another a time');
  return locks.reduce((latest, lock) => Math.max(latest, lock[kind] ?? 0), 0);
}
