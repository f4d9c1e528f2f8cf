import { maxOf, toSatFloor } from '../../../protocols/units.ts';
import type { ChannelContext } from '../context.ts';

/** A loss is `confirmed` once a block holds the commitment that causes it. */
export type HtlcLoss = 'confirmed' | 'unconfirmed';

/**
 * Tells whether the preimage of a received HTLC would no longer bring this node its amount. Once a channel has failed, an
 * HTLC can only be claimed by its output, and the miners get one that is too small for an output (BOLT 5, "HTLC Output
 * Handling"). A revoked commitment pays this node everything.
 */
export function lossOf({ data, htlcs }: Pick<ChannelContext, 'data' | 'htlcs'>, id: bigint): HtlcLoss | undefined {
  if (data.failure === undefined) return undefined;
  if (data.ending !== undefined && data.fundingSpend !== undefined) {
    const row = data.outputs.find(({ htlc }) => htlc?.direction === 'received' && htlc.id === id);
    return row?.kind === 'no_output' && data.ending.perCommitmentSecret === undefined ? 'confirmed' : undefined;
  }
  const amountMsat = htlcs.get('received', id)?.details.amountMsat ?? 0n;
  // A block may take either side's commitment.
  const isDust = toSatFloor(amountMsat) < maxOf(data.local.dustLimitSatoshis, data.remote?.dustLimitSatoshis ?? 0n);
  // A node that has lost state cannot rebuild the commitment with which its peer closes.
  return isDust || data.failure.code === 'fallen_behind' ? 'unconfirmed' : undefined;
}
