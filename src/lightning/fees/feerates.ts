import type { ChannelData } from '../../../machines/channel/data.ts';
import { hasNegotiated } from '../../../machines/channel/features.ts';
import { USUAL_FEERATE_PER_KW } from '../../../machines/channel/updates/fee-exposure.ts';
import { closingFee } from '../../../machines/commitment/closing-transaction.ts';
import { toSatFloor } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { FeeEstimateUnavailableError } from '../../bitcoin/chain/errors.ts';

export type FeeChain = Pick<Chain, 'feeratePerKw' | 'floorFeeratePerKw'>;

/**
 * The confirmation target for commitment feerates. A commitment with anchors only needs enough fee to enter the mempool
 * in time, since CPFP pays for its confirmation: BOLT 2, "Updating Fees: update_fee".
 */
export const COMMITMENT_TARGET_BLOCKS = 12;
/**
 * We derive our limits on the commitment feerate from the fee estimate for this confirmation target. Core Lightning
 * uses the same target for its commitments. Other implementations choose lower feerates, unless their mempool minimum
 * requires more.
 */
const BOUND_TARGET_BLOCKS = 100;
/**
 * The commitment feerate is at least this multiple of the mempool minimum. The margin lets the mempool minimum rise a
 * little without overtaking our feerate. We need the margin because we do not update the feerate for small changes in
 * the estimate: see `isNear`.
 */
const FLOOR_MARGIN = 1.25;

/** The number of blocks within which a mutual close should confirm. */
export const CLOSING_TARGET_BLOCKS = 6;

/** A new feerate is proposed only if it differs from the current feerate by at least this percentage. */
const THRESHOLD_PERCENT = 20;

export const isNear = (feeratePerKw: number, other: number): boolean =>
  Math.abs(feeratePerKw - other) * 100 < THRESHOLD_PERCENT * other;

/** Returns the chain backend's fee estimate, or undefined if the backend has none. */
export async function estimateFor(chain: FeeChain, targetBlocks: number): Promise<number | undefined> {
  try {
    return await chain.feeratePerKw(targetBlocks);
  } catch (error) {
    if (error instanceof FeeEstimateUnavailableError) return undefined;
    throw error;
  }
}

/**
 * Returns the estimate from which channels derive their limits on the commitment feerate. Without an estimate, the
 * state of the fee market is unknown, so we assume `USUAL_FEERATE_PER_KW`.
 */
export const boundingEstimate = async (chain: FeeChain): Promise<number> =>
  (await estimateFor(chain, BOUND_TARGET_BLOCKS)) ?? Math.max(USUAL_FEERATE_PER_KW, await chain.floorFeeratePerKw());

/**
 * Returns the commitment feerate for channels that this node opens. The feerate only has to get a commitment into the
 * mempool, since CPFP on the anchor pays for confirmation. A higher feerate would lock up more of our balance, and some
 * peers would reject the feerate.
 */
export const commitmentFeerateAt = (estimate: number, floor: number): number =>
  Math.max(Math.min(estimate, USUAL_FEERATE_PER_KW), Math.ceil(floor * FLOOR_MARGIN));

/** Returns the feerate for the first commitment. `otherwise` is the fallback if the backend has no estimate. */
export const commitmentFeerate = async (chain: FeeChain, otherwise = USUAL_FEERATE_PER_KW): Promise<number> =>
  commitmentFeerateAt(
    (await estimateFor(chain, COMMITMENT_TARGET_BLOCKS)) ?? otherwise,
    await chain.floorFeeratePerKw(),
  );

/** Returns the default feerate for a mutual close. If the peer pays the fee, no estimate is needed. */
export const closingFeerate = async (chain: Pick<Chain, 'feeratePerKw'>, data: ChannelData): Promise<number> =>
  data.isOpener || hasNegotiated(data, 'option_simple_close')
    ? chain.feeratePerKw(CLOSING_TARGET_BLOCKS)
    : data.closing.feeratePerKw;

/**
 * Returns the maximum feerate that we offer automatically for a mutual close. We need a limit because a peer may start
 * a close during a fee spike. The limit is the feerate at which the fee equals half of our balance, but is never below
 * `USUAL_FEERATE_PER_KW`.
 */
export function highestClosingFeerate({ toLocalMsat, localShutdownScript, remoteShutdownScript }: ChannelData): number {
  const weight = closingFee(1_000, [localShutdownScript, remoteShutdownScript ?? localShutdownScript]);
  return Math.max(USUAL_FEERATE_PER_KW, Number((toSatFloor(toLocalMsat) * 500n) / weight));
}
