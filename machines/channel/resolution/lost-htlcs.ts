import { maxOf, toSatFloor } from '../../../protocols/units.ts';
import type { ChannelContext } from '../context.ts';

/** A loss is `confirmed` once the commitment that causes it is confirmed. */
export type HtlcLoss = 'confirmed' | 'unconfirmed';

/**
 * Returns whether a received HTLC can no longer be claimed, even with its preimage. After a channel has failed, an HTLC
 * can be claimed only on chain, and a dust HTLC goes to the miners (BOLT 5, "HTLC Output Handling"). Nothing counts as
 * lost on a revoked commitment, since we claim all of its outputs.
 */
export function lossOf({ data, htlcs }: Pick<ChannelContext, 'data' | 'htlcs'>, id: bigint): HtlcLoss | undefined {
  if (data.failure === undefined) return undefined;
  if (data.ending !== undefined && data.fundingSpend !== undefined) {
    const row = data.outputs.find(({ htlc }) => htlc?.direction === 'received' && htlc.id === id);
    return row?.kind === 'no_output' && data.ending.perCommitmentSecret === undefined ? 'confirmed' : undefined;
  }
  const amountMsat = htlcs.get('received', id)?.details.amountMsat ?? 0n;
  // Either side's commitment may confirm, so use the higher dust limit.
  const isDust = toSatFloor(amountMsat) < maxOf(data.local.dustLimitSatoshis, data.remote?.dustLimitSatoshis ?? 0n);
  // After data loss, we cannot rebuild the peer's commitment in order to claim its HTLC outputs.
  return isDust || data.failure.code === 'fallen_behind' ? 'unconfirmed' : undefined;
}
