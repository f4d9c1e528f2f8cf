import { hexOf } from '../../protocols/hex.ts';
import type { StreamKeys } from './script.ts';

/**
 * Returns the output descriptor of a stream channel (BIPs 380 to 382, with miniscript). Given this descriptor and the
 * payer's seed, another wallet can claim the refund once the channel has expired. `refundKey` is a descriptor key
 * expression that includes the derivation path.
 */
export function refundDescriptor(
  { payeeKey, payerKey, expiryHeight }: Omit<StreamKeys, 'refundKey'>,
  refundKey: string,
): string {
  const closing = `and_v(v:pk(${hexOf(payeeKey)}),pk_k(${hexOf(payerKey)}))`;
  return `wsh(c:or_i(${closing},and_v(v:after(${expiryHeight}),pk_k(${refundKey}))))`;
}
