import { Psbt } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { asVersion0 } from '../../../../src/bitcoin/cold/psbt-version-2.ts';
import { bytes } from '../../../harness/chain/fakes.ts';

const uint32 = (value: number) => [0, 8, 16, 24].map((shift) => (value >>> shift) & 0xff);
const field = (type: number, value: Iterable<number>) => [1, type, [...value].length, ...value];
const time = (value: number) => field(0x11, uint32(value));
const height = (value: number) => field(0x12, uint32(value));

/** Returns a PSBT with one output and the fallback lock time 7, whose inputs have these further fields (BIP 370). */
function psbtOf(inputs: number[][], { global = [] as number[], version = 2, end = [] as number[] } = {}) {
  const head = [
    field(0xfb, uint32(version)),
    field(2, uint32(2)),
    field(3, uint32(7)),
    field(4, [inputs.length]),
    field(5, [1]),
    field(6, [3]),
    global,
  ];
  const maps = [
    head.flat(),
    ...inputs.map((more, index) => [...field(0x0e, bytes(1)), ...field(0x0f, uint32(index)), ...more]),
    [...field(3, [9, ...bytes(0, 7)]), ...field(4, [])],
  ];
  return Uint8Array.of(0x70, 0x73, 0x62, 0x74, 0xff, ...maps.flatMap((map) => [...map, 0]), ...end);
}

describe('a PSBT of version 2', () => {
  it.each([
    ['the fallback if no input requires one', [[]], 7],
    ['the latest height', [height(499_999_999), [], height(1)], 499_999_999],
    ['a height if all inputs allow both kinds', [[...time(500_000_000), ...height(5)]], 5],
    ['the latest time if one allows only that', [[...time(500_000_001), ...height(5)], time(500_000_000)], 500_000_001],
  ])('has as its lock time %s', (_name, inputs, locktime) => {
    const psbt = Psbt.fromBuffer(asVersion0(psbtOf(inputs)));
    expect([psbt.locktime, psbt.txInputs.length, psbt.data.globalMap.unknownKeyVals]).toEqual([
      locktime,
      inputs.length,
      undefined,
    ]);
  });

  it.each([
    ['a height of 0', psbtOf([height(1), height(0)]), 'out of range'],
    ['a height that is a time', psbtOf([height(500_000_000)]), 'out of range'],
    ['a time that is a height', psbtOf([time(499_999_999)]), 'out of range'],
    ['a height beside a time', psbtOf([height(5), time(500_000_000)]), 'and another a time'],
    ['a key twice', psbtOf([[...height(5), ...height(5)]]), 'appears twice'],
    ['an unsigned transaction', psbtOf([[]], { global: field(0, [1]) }), 'must not have'],
    ['another version', psbtOf([[]], { version: 1 }), 'expected version 0 or 2'],
    ['a field that is too long', psbtOf([field(0x12, [5, 0, 0, 0, 0])]), /byte/],
    ['bytes after its end', psbtOf([[]], { end: [0] }), /byte/],
  ])('is refused with %s', (_name, psbt, words) => {
    expect(() => asVersion0(psbt)).toThrow(words);
  });
});
