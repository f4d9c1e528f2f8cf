/** Here the paywall and its node agree on how a stream channel is. */
import type { Voucher } from '../../../../machines/stream/terms.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { ApiError } from '../../../api/errors.ts';
import type { Output } from '../../../features/all/contract.ts';
import type { Seller } from '../admission/seller.ts';
import type { StreamRecord, StreamState } from '../credit/stream-account.ts';

export type NodeStream = Output<'acceptstream'>;

/** The money of the channel has gone where it belongs, or there never was any. */
export const ENDED = 'ended';

export function stateOf({ state, reason }: NodeStream): StreamState | typeof ENDED {
  if (state === 'settled' || state === 'refunded' || state === 'void') return ENDED;
  if (reason !== undefined) return 'closing';
  if (state === 'funding') return 'unconfirmed';
  return state === 'open' ? 'open' : 'closing';
}

/** The chain does not have the channel's output: not yet, or not any more. */
export const UNFUNDED = 'stream_unfunded';
/** With these errors the node judges the channel. All others concern this server. */
const VERDICTS: readonly string[] = [UNFUNDED, 'stream_terms', 'stream_signature', 'invalid_request'];

/**
 * Asks the node to take a channel. `served` is true for one that the node has forgotten, and by which this shop was paid:
 * the node takes it even shortly before its expiry. Resolves with an error if the node refuses the channel, and with
 * undefined if it cannot say now.
 */
export function offerStream(
  seller: Seller,
  shop: string,
  { channel, terms, payeeSalt }: Pick<StreamRecord, 'channel' | 'terms' | 'payeeSalt'>,
  { totalMsat, signature }: Voucher,
  served: boolean,
): Promise<NodeStream | ApiError | undefined> {
  const { capacitySat, expiryHeight, payerKey, refundKey } = terms;
  const input = {
    channel,
    capacitySat,
    expiryHeight,
    payerKey: hexOf(payerKey),
    refundKey: hexOf(refundKey),
    payeeSalt: hexOf(payeeSalt),
    totalMsat,
    signature: hexOf(signature),
    shop,
    ...(served && { served }),
  };
  return seller.ask('takes no stream channel', (client, signal) =>
    client.acceptstream(input, signal).catch((error: unknown) => {
      if (error instanceof ApiError && VERDICTS.includes(error.code)) return error;
      // The node hears of a new block right now.
      if (error instanceof ApiError && error.code === 'chain_moving') return undefined;
      throw error;
    }),
  );
}
