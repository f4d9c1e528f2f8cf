import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { toSatCeil, type Msat, type Sat } from '../../../protocols/units.ts';

/** Signs the payments of one stream channel with the payer's key, and verifies signatures made with that key. */
export class VoucherSigner {
  readonly #hashes: VoucherHashes;
  readonly payerKey: Uint8Array;
  readonly #secret: Uint8Array;
  /**
   * The most recent signature, cached. A signature commits to the total rounded up to whole satoshis, so we can reuse
   * it for sub-satoshi payments until the rounded total changes.
   */
  #latest: { readonly totalSat: Sat; readonly signature: Uint8Array } | undefined;

  /** `secret` is the payer's private key. */
  constructor(terms: StreamTerms, secret: Uint8Array) {
    this.#hashes = new VoucherHashes(terms);
    this.payerKey = terms.payerKey;
    this.#secret = secret;
  }

  /** Signs a voucher that lets the payee claim `totalMsat`. Throws `RangeError` if that exceeds the channel's funds. */
  sign(totalMsat: Msat): Voucher {
    const totalSat = toSatCeil(totalMsat);
    if (this.#latest?.totalSat !== totalSat) {
      this.#latest = { totalSat, signature: secp256k1.sign(this.#hashes.of(totalMsat), this.#secret) };
    }
    return { totalMsat, signature: this.#latest.signature };
  }

  /**
   * Returns whether the voucher has a valid signature by the payer's key. The signature may come from another program
   * that holds the same key.
   */
  hasSigned({ totalMsat, signature }: Voucher): boolean {
    return isSignedBy(this.payerKey, this.#hashes, { totalMsat, signature });
  }
}

/** Verifies the payer's signature on a voucher. A total that exceeds the channel's funds is always invalid. */
export function isSignedBy(payerKey: Uint8Array, hashes: VoucherHashes, { totalMsat, signature }: Voucher): boolean {
  try {
    return secp256k1.verify(signature, hashes.of(totalMsat), payerKey);
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}
