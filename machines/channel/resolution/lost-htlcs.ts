import { maxOf, toSatFloor } from '../../../protocols/units.ts';
import type { ChannelContext } from '../context.ts';

/**
 * Says how certain it is that we cannot claim a received HTLC. The loss is `unconfirmed` until a commitment transaction
 * confirms, and `confirmed` afterwards.
 */
export type HtlcLoss = 'confirmed' | 'unconfirmed';

/**
 * Returns an `HtlcLoss` if we can no longer claim a received HTLC even with its preimage, and undefined otherwise.
 * After a channel has failed, HTLCs can be claimed only on chain, so the amount of a dust HTLC is lost to the miners
 * (BOLT 5, "HTLC Output Handling"). If a revoked commitment confirmed, no HTLC counts as lost, because we claim every
 * output of that commitment.
 */
export function lossOf({ data, htlcs }: Pick<ChannelContext, 'data' | 'htlcs'>, id: bigint): HtlcLoss | undefined {
  if (data.failure === undefined) return undefined;
  if (data.ending !== undefined && data.fundingSpend !== undefined) {
    const row = data.outputs.find(({ htlc }) => htlc?.direction === 'received' && htlc.id === id);
    return row?.kind === 'no_output' && data.ending.perCommitmentSecret === undefined ? 'confirmed' : undefined;
  }
  const amountMsat = htlcs.get('received', id)?.details.amountMsat ?? 0n;
  // We cannot know whose commitment will confirm, so we use the higher of the two dust limits.
  const isDust = toSatFloor(amountMsat) < maxOf(data.local.dustLimitSatoshis, data.remote?.dustLimitSatoshis ?? 0n);
  // After data loss, even a non-dust HTLC is lost. Claiming the HTLC requires rebuilding the peer's commitment, and we
  // no longer have the data for that.
  return isDust || data.failure.code === 'fallen_behind' ? 'unconfirmed' : undefined;
}
