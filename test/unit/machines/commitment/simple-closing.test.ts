// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { expect, it } from 'vitest';
import { replaces } from '../../../../machines/channel/simple-close/closes.ts';
import {
  isDust,
  isOpReturnScript,
  isRelayed,
  relayFeeOf,
  simpleOutputs,
} from '../../../../machines/commitment/simple-closing-transaction.ts';
import { bytesOf } from '../../../../protocols/hex.ts';

const scriptOf = (length, ...head) => Uint8Array.of(...head, ...new Uint8Array(length));

it.each([
  ['P2PKH', Uint8Array.of(...scriptOf(20, 0x76, 0xa9, 20), 0x88, 0xac), 546n],
  ['P2SH', Uint8Array.of(...scriptOf(20, 0xa9, 20), 0x87), 540n],
  ['P2WPKH', scriptOf(20, 0, 20), 294n],
  ['P2WSH', scriptOf(32, 0, 32), 330n],
  ['P2A', bytesOf('51024e73'), 240n],
  ['version 2 with the program of P2A', bytesOf('52024e73'), 354n],
  ['a longer program than that of P2A', bytesOf('51034e7300'), 354n],
  ['another first byte than that of P2A', bytesOf('51024f73'), 354n],
  ['another last byte than that of P2A', bytesOf('51024e74'), 354n],
  ['OP_RETURN', scriptOf(6, 0x6a, 6), 0n],
])('has the dust limit of BOLT 3 for %s', (_, scriptPubkey, limitSat) => {
  expect([limitSat - 1n, limitSat].map((amountSat) => isDust({ amountSat, scriptPubkey }))).toEqual([true, false]);
});

it('takes an OP_RETURN with one minimal push of 6 to 80 bytes', () => {
  const valid = [scriptOf(6, 0x6a, 6), scriptOf(75, 0x6a, 75), scriptOf(76, 0x6a, 76, 76), scriptOf(80, 0x6a, 76, 80)];
  const invalid = [
    scriptOf(5, 0x6a, 5),
    scriptOf(7, 0x6a, 6),
    scriptOf(77, 0x6a, 77),
    scriptOf(75, 0x6a, 76, 75),
    scriptOf(81, 0x6a, 76, 81),
    scriptOf(77, 0x6a, 76, 76),
    scriptOf(6, 0x51, 6),
  ];
  expect([valid.filter(isOpReturnScript), invalid.filter(isOpReturnScript)]).toEqual([valid, []]);
});

it('lets the closer pay its whole balance as the fee, and no more', () => {
  const terms = { closer: 'remote', closerScriptpubkey: scriptOf(20, 0, 20), closeeScriptpubkey: scriptOf(20, 0, 20) };
  const outputsAt = (feeSatoshis) =>
    simpleOutputs({ localMsat: 9_000n, remoteMsat: 5_999n }, { ...terms, feeSatoshis });
  expect(outputsAt(5n)).toMatchObject({
    closer: { payee: 'remote', amountSat: 0n },
    closee: { payee: 'local', amountSat: 9n },
  });
  expect(() => outputsAt(6n)).toThrow("the closer's 5 sat");
});

it('is relayed from the relay fee on, without dust, and replaces another for that fee more', () => {
  const outputs = [{ amountSat: 294n, scriptPubkey: scriptOf(20, 0, 20) }];
  const relaySat = relayFeeOf({ outputs });
  const at = (feeSatoshis) => ({ outputs, feeSatoshis });
  const dusty = { outputs: [...outputs, { ...outputs[0], amountSat: 293n }], feeSatoshis: 9_000n };
  expect([at(relaySat - 1n), at(relaySat), dusty].map(isRelayed)).toEqual([false, true, false]);
  expect([at(500n + relaySat - 1n), at(500n + relaySat), dusty].map((next) => replaces(next, at(500n)))).toEqual([
    false,
    true,
    false,
  ]);
  expect(replaces(at(relaySat), dusty)).toBe(true);
});
