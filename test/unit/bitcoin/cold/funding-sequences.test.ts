import { opcodes, payments, script as bitcoinScript, type Psbt } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { readUnsigned, withFundingOutputs } from '../../../../src/bitcoin/cold/funding-psbt.ts';
import { ELSEWHERE } from '../../../harness/channel/splices.ts';
import { draftOf, MULTISIG_SCRIPT, OUTSIDE_SCRIPT } from '../../../harness/cold/cold-wallet.ts';
import { madeUp } from '../../../harness/dishonest/splicing.ts';

const NOT_REPLACEABLE = 0xffff_fffe;
const KEY = new Uint8Array(32).fill(7);
const TAPROOT = Uint8Array.of(0x51, 32, ...KEY);
const DELAYED = bitcoinScript.compile([KEY, opcodes.OP_CHECKSIGVERIFY, opcodes.OP_16, opcodes.OP_CHECKSEQUENCEVERIFY]);
const DELAYED_SCRIPT = payments.p2wsh({ redeem: { output: DELAYED } }).output!;

/** Returns the sequence in the funding that is made of a draft with such an input. */
function sequenceOf(script: Uint8Array, sequence: number, more: Psbt['data']['inputs'][number] = {}): number {
  const draft = draftOf(madeUp(script, 5_000_000n), [{ script: ELSEWHERE, amountSat: 1_000_000n }]);
  draft.setInputSequence(0, sequence);
  Object.assign(draft.data.inputs[0]!, more);
  const scripts = new Map([[1, Uint8Array.of(0, 32, ...new Uint8Array(32))]]);
  return withFundingOutputs(readUnsigned(draft.toBuffer()), scripts).transaction.ins[0]!.sequence;
}

describe('the funding that is made of a draft', () => {
  it.each([
    ['the usual sequence', 0xffff_fffd],
    ["the coin's age, as in BIP 326", 144],
    ['zero', 0],
  ])('does not invite the wallet to replace it (%s)', (_, sequence) => {
    for (const script of [OUTSIDE_SCRIPT, MULTISIG_SCRIPT, TAPROOT])
      expect(sequenceOf(script, sequence)).toBe(NOT_REPLACEABLE);
  });

  it('keeps a final sequence', () => {
    expect(sequenceOf(OUTSIDE_SCRIPT, 0xffff_ffff)).toBe(0xffff_ffff);
  });

  it('keeps a relative lock that a script may need', () => {
    const tapLeafScript = [{ leafVersion: 0xc0, script: DELAYED, controlBlock: Uint8Array.of(0xc0, ...KEY) }];
    expect(sequenceOf(DELAYED_SCRIPT, 16, { witnessScript: DELAYED })).toBe(16);
    expect(sequenceOf(DELAYED_SCRIPT, 16)).toBe(16);
    expect(sequenceOf(TAPROOT, 16, { tapLeafScript })).toBe(16);
    expect(sequenceOf(DELAYED_SCRIPT, 0xffff_fffd, { witnessScript: DELAYED })).toBe(NOT_REPLACEABLE);
  });
});
