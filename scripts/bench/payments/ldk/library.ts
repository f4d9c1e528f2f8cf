import { readFileSync } from 'node:fs';
import * as ldk from 'lightningdevkit';

export const loadLdk = (): Promise<void> =>
  ldk.initializeWasmFromBinary(readFileSync(new URL(import.meta.resolve('lightningdevkit/liblightningjs.wasm'))));

const kept: unknown[] = [];

/** Saves an object from the garbage collector, since the library holds it by a plain pointer. */
export function keep<Value>(value: Value): Value {
  kept.push(value);
  return value;
}

/** Returns the value of one of the library's results, or throws its error. */
export function unwrap<Value>(what: string, result: { is_ok(): boolean; res?: Value; err?: object }): Value {
  if (result.is_ok()) return result.res as Value;
  throw new Error(`LDK refuses ${what}`, { cause: result.err });
}

/** Returns the value of one of the library's options, which must have one. */
export const some = <Value>(option: object): Value => (option as { some: Value }).some;

export const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
export const nowSeconds = (): number => Math.floor(Date.now() / 1_000);
