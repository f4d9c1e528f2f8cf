/** The sender's side of AMP, lnd's atomic multi-path payments: each part has a share of the root, and its own hash. */
import { outstanding } from '../../../../machines/payment/payment.machine.ts';
import type { PaymentData, PaymentPart } from '../../../../machines/payment/payment.ts';
import { combineShares, deriveChild } from '../../../../protocols/onion/amp.ts';
import { sumOf } from '../../../../protocols/units.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';

export interface AmpChildOfPart {
  readonly rootShare: Uint8Array;
  readonly paymentHash: Uint8Array;
}

/** The secrets of an AMP payment. The payment's own hash is its set id, and a part's number is its child index. */
export interface AmpShares {
  readonly root: Uint8Array;
  /** By part number. A part that was never sent has no entry. */
  readonly children: Readonly<Record<number, AmpChildOfPart>>;
}

/**
 * Adds the share of a part that is about to be sent. The share is random, unless the part completes the amount. In that
 * case it completes the root too, so the payee learns the preimages when the whole amount has arrived.
 */
export function withShare(amp: AmpShares, data: PaymentData, part: PaymentPart, randomBytes: RandomBytes): AmpShares {
  const sent = outstanding(data).filter(({ number }) => amp.children[number] !== undefined);
  const isLast = sumOf([...sent, part].map(({ route }) => route.amountMsat)) >= data.amountMsat;
  const rootShare = isLast
    ? combineShares([amp.root, ...sent.flatMap(({ number }) => amp.children[number]?.rootShare ?? [])])
    : randomBytes(32);
  const { paymentHash } = deriveChild(amp.root, { rootShare, childIndex: part.number });
  return { ...amp, children: { ...amp.children, [part.number]: { rootShare, paymentHash } } };
}
