import type { StreamTerms } from '../../../machines/stream/terms.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { txidOf } from '../../../protocols/hex.ts';
import type { PurseContent } from '../../../protocols/stream/purse.ts';

/** Returns the terms of the channel whose key a purse holds. */
export function termsOfPurse({
  channel,
  capacitySat,
  expiryHeight,
  payeeKey,
  refundKey,
  payerSecret,
}: PurseContent): StreamTerms {
  const [txid = '', outputIndex] = channel.split(':');
  return {
    outpoint: { txid: txidOf(txid), outputIndex: Number(outputIndex) },
    capacitySat,
    expiryHeight,
    payeeKey,
    payerKey: secp256k1.publicKey(payerSecret),
    refundKey,
  };
}
