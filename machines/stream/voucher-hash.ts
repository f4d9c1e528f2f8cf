import { concat } from 'uint8arrays/concat';
import { hash256 } from '../../protocols/crypto/hash.ts';
import { toSatCeil, type Msat, type Sat } from '../../protocols/units.ts';
import { uint64 } from '../commitment/transaction-hash.ts';
import { returnScript, scriptHashOutput, streamScript } from './script.ts';
import { spendableMsat, type StreamTerms } from './terms.ts';

const SIGHASH_SINGLE_ANYONECANPAY = 0x83;
/**
 * The `nSequence` of the closing transaction's input. It signals RBF (BIP 125), so that the transaction can be
 * fee-bumped.
 */
export const CLOSING_SEQUENCE = 0xfffffffd;
const NONE = new Uint8Array(32);
/**
 * The offset of `hashOutputs` from the end of the BIP 143 preimage. The preimage ends with `hashOutputs`, the lock time
 * and the sighash type.
 */
const OUTPUT_HASH_FROM_END = 32 + 4 + 4;

/**
 * Computes the sighashes that the payer signs for one channel. The sighash type is SIGHASH_SINGLE|ANYONECANPAY (BIP
 * 143), so a signature covers only the channel's input and the payer's change output. The payee chooses the rest of the
 * transaction.
 *
 * Only the change amount differs from one payment to the next, so we serialize everything else just once. That saving
 * matters at thousands of payments per second.
 */
export class VoucherHashes {
  readonly #terms: StreamTerms;
  /** The payer's serialized change output. Its first 8 bytes are the amount. */
  readonly #output: Uint8Array;
  readonly #amount: DataView;
  readonly #preimage: Uint8Array;

  constructor(terms: StreamTerms) {
    const { outpoint, capacitySat, refundKey } = terms;
    const witnessScript = streamScript(terms);
    const outputScript = scriptHashOutput(returnScript(refundKey));
    this.#terms = terms;
    this.#output = concat([uint64(0n), Uint8Array.of(outputScript.length), outputScript]);
    this.#amount = new DataView(this.#output.buffer, this.#output.byteOffset, 8);
    this.#preimage = concat([
      uint32(2),
      NONE,
      NONE,
      outpoint.txid,
      uint32(outpoint.outputIndex),
      Uint8Array.of(witnessScript.length),
      witnessScript,
      uint64(capacitySat),
      uint32(CLOSING_SEQUENCE),
      NONE,
      uint32(0),
      uint32(SIGHASH_SINGLE_ANYONECANPAY),
    ]);
  }

  /**
   * Returns the sighash that the payer signs to pay `totalMsat` in total. Two totals have the same sighash if they
   * round up to the same number of satoshis.
   */
  of(totalMsat: Msat): Uint8Array {
    this.#amount.setBigUint64(0, this.returnSat(totalMsat), true);
    this.#preimage.set(hash256(this.#output), this.#preimage.length - OUTPUT_HASH_FROM_END);
    return hash256(this.#preimage);
  }

  /** Returns the amount of the payer's change output if the payee closes the stream channel and claims `totalMsat`. */
  returnSat(totalMsat: Msat): Sat {
    if (totalMsat < 0n || totalMsat > spendableMsat(this.#terms)) {
      throw new RangeError(`expected a total of 0 to ${spendableMsat(this.#terms)} msat, got ${totalMsat}`);
    }
    return this.#terms.capacitySat - toSatCeil(totalMsat);
  }
}

function uint32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value, true);
  return bytes;
}
