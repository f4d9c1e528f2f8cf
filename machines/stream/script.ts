import { concat } from 'uint8arrays/concat';
import { sha256 } from '../../protocols/crypto/hash.ts';
import type { StreamTerms } from './terms.ts';

// We define the opcodes here instead of importing bitcoinjs-lib. That library is large, and this file also runs in
// payers' browsers.
const OP_1 = 0x51;
const OP_IF = 0x63;
const OP_ELSE = 0x67;
const OP_ENDIF = 0x68;
const OP_VERIFY = 0x69;
const OP_CHECKSIG = 0xac;
const OP_CHECKSIGVERIFY = 0xad;
const OP_CHECKLOCKTIMEVERIFY = 0xb1;
const OP_CHECKSEQUENCEVERIFY = 0xb2;

/**
 * Returns the witness script of a stream channel's funding output. It is BIP 65's payment channel script in miniscript
 * form, so that other wallets can claim the refund. `refundDescriptor` returns the matching descriptor.
 */
export function streamScript({ payeeKey, payerKey, refundKey, expiryHeight }: StreamKeys): Uint8Array {
  return concat([
    Uint8Array.of(OP_IF),
    push(payeeKey),
    Uint8Array.of(OP_CHECKSIGVERIFY),
    push(payerKey),
    Uint8Array.of(OP_ELSE),
    pushNumber(expiryHeight),
    Uint8Array.of(OP_CHECKLOCKTIMEVERIFY, OP_VERIFY),
    push(refundKey),
    Uint8Array.of(OP_ENDIF, OP_CHECKSIG),
  ]);
}

export type StreamKeys = Pick<StreamTerms, 'payeeKey' | 'payerKey' | 'refundKey' | 'expiryHeight'>;

/**
 * Returns the witness script of the payer's change output in the closing transaction. The script has a one-block CSV
 * delay, so the payer cannot pin the unconfirmed closing transaction by attaching a large, low-feerate child.
 */
export function returnScript(refundKey: Uint8Array): Uint8Array {
  return concat([push(refundKey), Uint8Array.of(OP_CHECKSIGVERIFY, OP_1, OP_CHECKSEQUENCEVERIFY)]);
}

/** Returns the script of an output that pays to the hash of a witness script (BIP 141, P2WSH). */
export const scriptHashOutput = (witnessScript: Uint8Array): Uint8Array =>
  concat([Uint8Array.of(0, 32), sha256(witnessScript)]);

const push = (bytes: Uint8Array): Uint8Array => concat([Uint8Array.of(bytes.length), bytes]);

/** Pushes a positive number in the minimal encoding of Bitcoin script. */
function pushNumber(value: number): Uint8Array {
  if (!Number.isInteger(value) || value < 1 || value >= 500_000_000) {
    throw new RangeError(`expected the height of a block, got ${value}`);
  }
  if (value <= 16) return Uint8Array.of(OP_1 - 1 + value);
  const bytes: number[] = [];
  for (let rest = value; rest > 0; rest = Math.floor(rest / 256)) bytes.push(rest % 256);
  // Script treats the highest bit as the sign. If that bit is set, append a zero byte to keep the number positive.
  if ((bytes.at(-1) ?? 0) >= 0x80) bytes.push(0);
  return push(Uint8Array.from(bytes));
}
