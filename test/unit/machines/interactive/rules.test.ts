// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { newConstruction } from '../../../../machines/interactive/construction.ts';
import { changeFault, completionFault } from '../../../../machines/interactive/rules.ts';
import { signsAll } from '../../../../machines/interactive/witnesses.ts';

const scriptOf = (version, length, fill = 0) => Uint8Array.of(version, length, ...new Uint8Array(length).fill(fill));
const [P2WPKH, FUNDING] = [scriptOf(0, 20), scriptOf(0, 32, 1)];
const P2PKH = Uint8Array.of(0x76, 0xa9, 20, ...new Uint8Array(20), 0x88, 0xac);
const P2SH = Uint8Array.of(0xa9, 20, ...new Uint8Array(20), 0x87);
const MAX_SAT = 2_100_000_000_000_000n;
function previous(script = P2WPKH, amountSat = 10_000n) {
  const transaction = new Transaction();
  transaction.addInput(new Uint8Array(32).fill(1), 0);
  transaction.addOutput(script, 1n);
  transaction.outs[0].value = amountSat;
  return transaction;
}
const sharedInput = { txid: previous(FUNDING).getHash(), outputIndex: 0, amountSat: 100_000n, script: FUNDING };
const sharedOutput = { amountSat: 105_000n, script: FUNDING };
/** The peer is the initiator of a splice, and adds 5,000 sat. */
const empty = newConstruction(
  {
    channelId: new Uint8Array(32),
    isInitiator: false,
    feeratePerKw: 1_000,
    dustLimitSatoshis: 354n,
    sharedInput,
    sharedOutput,
    remoteContributionSat: 5_000n,
  },
  [],
  [],
);
const input = (more, ...paid) => ({
  type: 'tx_add_input',
  serialId: 0n,
  prevtx: previous(...paid).toBuffer(),
  prevtxVout: 0,
  sequence: 0xfffffffd,
  ...more,
});
const output = (script, sats = 546n) => ({ type: 'tx_add_output', serialId: 0n, script, sats });
const shared = { prevtx: new Uint8Array(), sharedInputTxid: sharedInput.txid };
const received = (more) => ({ received: { ...empty.received, ...more } });
const others = (length, more = {}) =>
  Array.from({ length }, (_, at) => ({
    serialId: 1n,
    txid: new Uint8Array(32),
    outputIndex: at,
    script: P2WPKH,
    amountSat: 0n,
    ...more,
  }));

it.each([
  ['the wrong parity', {}, input({ serialId: 1n }), 'wrong parity'],
  ['a serial_id of an output for an input', { outputs: [{ serialId: 0n }] }, input(), 'fine'],
  ['a repeated serial_id', { outputs: [{ serialId: 0n }, { serialId: 2n }] }, output(P2WPKH), 'repeats'],
  ['the removal of an input', { inputs: [{ serialId: 0n }] }, { type: 'tx_remove_input', serialId: 0n }, 'fine'],
  [
    'the removal of an unknown output',
    { inputs: [{ serialId: 0n }] },
    { type: 'tx_remove_output', serialId: 0n },
    'not in the transaction',
  ],
  ['message 4,095', received({ inputs: 4_094 }), input(), 'fine'],
  ['message 4,096', received({ inputs: 4_095 }), input(), 'fewer than 4096'],
  ['input 252', { inputs: others(251) }, input(), 'fine'],
  ['input 253', { inputs: others(252) }, input(), 'at most 252 inputs'],
  ['a final sequence', {}, input({ sequence: 0xfffffffe }), 'replaceability'],
  ['the shared input', {}, input(shared), 'fine'],
  ['the shared input with prevtx', {}, input({ sharedInputTxid: sharedInput.txid }), 'without prevtx'],
  ['the shared input of the responder', { isInitiator: true }, input({ ...shared, serialId: 1n }), 'initiator only'],
  ['another shared input', {}, input({ ...shared, prevtxVout: 1 }), 'not the funding output'],
  ['the funding output with prevtx', {}, input({}, FUNDING), 'as the shared input only'],
  ['a missing output', {}, input({ prevtxVout: 1 }), 'no transaction with that output'],
  ['a million bytes of prevtx', received({ prevtxBytes: 1_000_000 - previous().byteLength() }), input(), 'fine'],
  ['one byte more', received({ prevtxBytes: 1_000_001 - previous().byteLength() }), input(), 'at most 1000000 bytes'],
  ['a repeated input', { inputs: others(2, { txid: previous().getHash() }) }, input(), 'already'],
  ['an input of nothing', {}, input({}, P2WPKH, 0n), 'fine'],
  ['a negative input', {}, input({}, P2WPKH, -1n), 'no output can hold'],
  ['an input of all bitcoin', {}, input({}, P2WPKH, MAX_SAT), 'fine'],
  ['an input of more', {}, input({}, P2WPKH, MAX_SAT + 1n), 'no output can hold'],
  ['a legacy input', {}, input({}, P2PKH), 'segwit'],
  ['an output at the dust limit', {}, output(P2WPKH, 354n), 'fine'],
  ['an output below it', {}, output(P2WPKH, 353n), 'at least 354'],
  ['a legacy output below 546 sat', {}, output(P2SH, 545n), 'at least 546'],
  ['an output of all bitcoin', {}, output(P2WPKH, MAX_SAT), 'fine'],
  ['an output of more', {}, output(P2WPKH, MAX_SAT + 1n), 'no output can hold'],
])('judges %s', (_, change, message, verdict) => {
  expect(changeFault({ ...empty, ...change }, message) ?? 'fine').toContain(verdict);
});

it('pays only to standard scripts', () => {
  const isTaken = (script) => changeFault(empty, output(script)) === undefined;
  const standard = [P2PKH, P2SH, P2WPKH, FUNDING, scriptOf(0x51, 2), scriptOf(0x60, 40)];
  const other = [
    scriptOf(0, 21),
    scriptOf(0x50, 32),
    scriptOf(0x61, 32),
    scriptOf(0x51, 1),
    scriptOf(0x51, 41),
    P2WPKH.slice(0, -1),
    Uint8Array.of(0xa9, 20, 0x87),
    Uint8Array.of(...P2SH.slice(0, -1), 0x88),
  ];
  expect([standard.filter((script) => !isTaken(script)), other.filter(isTaken)]).toEqual([[], []]);
});

describe('the complete transaction', () => {
  // The peer pays for 42 common weight units, 382 of the shared input, 271 of its own, and 172 of the funding output.
  const coin = (amountSat) => ({
    serialId: 2n,
    txid: new Uint8Array(32).fill(2),
    outputIndex: 0,
    script: P2WPKH,
    amountSat,
  });
  const inputs = [{ ...sharedInput, serialId: 0n }, coin(5_867n)];
  const outputs = [{ ...sharedOutput, serialId: 4n }];

  it.each([
    ['the exact fee', {}, 'fine'],
    ['a satoshi less', { inputs: [inputs[0], coin(5_866n)] }, 'at least 867 sat'],
    [
      'change that is not paid for',
      { outputs: [...outputs, { serialId: 6n, script: P2WPKH, amountSat: 0n }] },
      'at least 991 sat',
    ],
    ['252 inputs', { inputs: [...inputs, ...others(250)] }, 'fine'],
    ['253 inputs', { inputs: [...inputs, ...others(251)] }, 'at most 252'],
    ['253 outputs', { outputs: [...outputs, ...others(252)] }, 'at most 252'],
    ['no shared input', { inputs: [inputs[1]] }, 'does not spend'],
    ['an input of both sides', { inputs: [...inputs, { ...inputs[1], serialId: 1n }] }, 'the same input'],
    ['no funding output', { outputs: [] }, 'exactly one'],
    ['two funding outputs', { outputs: [...outputs, ...outputs] }, 'exactly one'],
    ["the responder's funding output", { outputs: [{ ...sharedOutput, serialId: 1n }] }, 'exactly one'],
    ['another capacity', { outputs: [{ ...outputs[0], amountSat: 1n }] }, 'of 105000 sat'],
  ])('is judged with %s', (_, change, verdict) => {
    expect(completionFault({ ...empty, inputs, outputs, ...change }) ?? 'fine').toContain(verdict);
  });
});

it('takes a taproot signature only if it covers the whole transaction', () => {
  const schnorr = (...type) => Uint8Array.of(...new Uint8Array(64), ...type);
  expect([[schnorr()], [schnorr(1)], [schnorr(3)], [schnorr(), schnorr(3)]].map(signsAll)).toEqual([
    true,
    true,
    false,
    true,
  ]);
});
