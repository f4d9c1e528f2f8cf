// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { buildFilter, filterHasAll, filterMatches } from '../../../protocols/bitcoin/block-filter.ts';
import { blob, compactSize } from '../../../protocols/bitcoin/fields.ts';
import { readHeader, workOf } from '../../../protocols/bitcoin/header.ts';
import { TransactionScanner } from '../../../protocols/bitcoin/transaction-layout.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { Writer } from '../../../protocols/wire/writer.ts';

describe('the layout of a transaction', () => {
  it.each([
    ['fc', 0xfc],
    ['fdfd00', 0xfd],
    ['fdffff', 0xffff],
    ['fe00000100', 0x1_0000],
  ])('has the count %s', (hex, count) => {
    expect(new TransactionScanner(bytesOf(hex)).count()).toBe(count);
  });

  it.each(['fdfc00', 'feffff0000', 'ff0000010000000000'])('has no count with needless bytes, such as %s', (hex) => {
    expect(() => new TransactionScanner(bytesOf(hex)).count()).toThrow('needless bytes');
  });

  it('has an input', () => {
    expect(() => new TransactionScanner(bytesOf('02000000000000000000')).transaction()).toThrow('no input');
  });

  it('shows where the witnesses begin, and ends with the lock time', () => {
    const transaction = new Transaction();
    transaction.addInput(new Uint8Array(32).fill(1), 0);
    transaction.setWitness(0, [Uint8Array.of(1), new Uint8Array()]);
    const bytes = transaction.toBuffer();
    const scanner = new TransactionScanner(Uint8Array.of(9, ...bytes), 1);
    expect([scanner.transaction(), scanner.isAtEnd]).toEqual([
      { bytes: Uint8Array.from(bytes), witnessesAt: 49, numWitnessItems: 2 },
      true,
    ]);
    expect(() => new TransactionScanner(bytes.subarray(0, -1)).transaction()).toThrow('cut short');
  });
});

describe("Bitcoin's fields", () => {
  it.each([
    [0xfcn, 'fc'],
    [0xfdn, 'fdfd00'],
    [0xffffn, 'fdffff'],
    [0x1_0000n, 'fe00000100'],
    [0xffff_ffffn, 'feffffffff'],
    [0x1_0000_0000n, 'ff0000000001000000'],
  ])('write %i as the CompactSize %s', (value, hex) => {
    const writer = new Writer();
    compactSize.write(writer, value);
    expect([hexOf(writer.finish()), compactSize.read(new Reader(bytesOf(hex)))]).toEqual([hex, value]);
  });

  it('take a length up to their limit', () => {
    expect(blob(1).read(new Reader(bytesOf('0107')))).toHaveLength(1);
    expect(() => blob(1).read(new Reader(bytesOf('020707')))).toThrow('at most 1');
  });

  it('take a header of exactly 80 bytes', () => {
    expect(() => readHeader(new Uint8Array(79))).toThrow(expect.objectContaining({ code: 'wire_truncated' }));
    expect(() => readHeader(new Uint8Array(81))).toThrow(expect.objectContaining({ code: 'wire_trailing_bytes' }));
  });

  it('prove no work with a negative or overflowing target', () => {
    expect([0x1d00ffff, 0x1d80ffff, 0x2200ffff].map(workOf)).toEqual([0x1_0001_0001n, 0n, 0n]);
    expect(workOf(0x207fffff)).toBe(2n);
  });
});

describe('a block filter', () => {
  const hash = '07'.repeat(32);
  const scripts = Array.from({ length: 253 }, (_, at) => Uint8Array.of(0x51, at));

  it.each([
    [252, 'fc'],
    [253, 'fdfd00'],
  ])('counts %i scripts as a CompactSize, and has each of them', (count, head) => {
    const filter = buildFilter(hash, scripts.slice(0, count));
    expect(hexOf(filter).startsWith(head)).toBe(true);
    expect([filterHasAll(filter, hash, scripts), filterHasAll(filter, hash, scripts.slice(0, count))]).toEqual([
      count === 253,
      true,
    ]);
    expect(() => filterMatches(filter.subarray(0, -1), hash, [])).toThrow('ends before');
    expect(() => filterMatches(Uint8Array.of(...filter, 0), hash, [])).toThrow('bytes follow');
  });

  it.each([
    ['0000', 'bytes follow'],
    ['fdfc00', 'possible number'],
    ['fdffff', 'ends before'],
    ['fe40420f00', 'ends before'],
    ['fe41420f00', 'possible number'],
  ])('is malformed as %s', (hex, message) => {
    expect(() => filterMatches(bytesOf(hex), hash, [])).toThrow(message);
  });
});
