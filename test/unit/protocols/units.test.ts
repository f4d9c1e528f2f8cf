import * as fc from 'fast-check';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { bytesOf, displayTxid, hexOf, txidOf } from '../../../protocols/hex.ts';
import '../../harness/property-seed.ts';
import {
  MAX_MSAT,
  MAX_SATOSHIS,
  toMsat,
  toSatCeil,
  toSatFloor,
  type DisplayTxid,
  type Msat,
  type NodeId,
  type Sat,
  type Txid,
} from '../../../protocols/units.ts';

const sat = fc.bigInt({ min: 0n, max: MAX_SATOSHIS });
const msat = fc.bigInt({ min: 0n, max: MAX_MSAT });
const txid = fc.uint8Array({ minLength: 32, maxLength: 32 });

describe('amounts', () => {
  test('are the same after a conversion from sat to msat and back', async () => {
    await fc.assert(
      fc.property(sat, (amountSat) => {
        expect(toSatFloor(toMsat(amountSat))).toBe(amountSat);
        expect(toSatCeil(toMsat(amountSat))).toBe(amountSat);
      }),
    );
  });

  test('in msat lie between the sat rounded down and the sat rounded up, which differ by one at most', async () => {
    await fc.assert(
      fc.property(msat, (amountMsat) => {
        const [floor, ceil] = [toSatFloor(amountMsat), toSatCeil(amountMsat)];
        expect(toMsat(floor) <= amountMsat && amountMsat <= toMsat(ceil)).toBe(true);
        expect(ceil - floor).toBe(amountMsat % 1000n === 0n ? 0n : 1n);
      }),
    );
  });

  test('below zero lose what is no whole sat, too', async () => {
    await fc.assert(
      fc.property(msat, (amountMsat) => {
        expect(toSatFloor(-amountMsat)).toBe(-toSatFloor(amountMsat));
      }),
    );
  });
});

describe('ids', () => {
  test('are the same after a conversion to hex and back', async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        expect(bytesOf(hexOf(bytes))).toEqual(bytes);
      }),
    );
  });

  test('of transactions are displayed in reverse, and left as they were', async () => {
    await fc.assert(
      fc.property(txid, (bytes) => {
        const before = hexOf(bytes);
        expect(displayTxid(bytes)).toBe(hexOf(bytes.toReversed()));
        expect(txidOf(displayTxid(bytes))).toEqual(bytes);
        expect(hexOf(bytes)).toBe(before);
      }),
    );
  });
});

test('the compiler takes plain values for all of them, and no kind for another', () => {
  expectTypeOf<bigint>().toExtend<Msat>();
  expectTypeOf<Msat>().toExtend<bigint>();
  expectTypeOf<Sat>().not.toExtend<Msat>();
  expectTypeOf<Msat>().not.toExtend<Sat>();
  expectTypeOf<Uint8Array>().toExtend<Txid>();
  expectTypeOf<string>().toExtend<DisplayTxid>();
  expectTypeOf<DisplayTxid>().not.toExtend<NodeId>();
  expectTypeOf<Txid>().not.toExtend<DisplayTxid>();
});
