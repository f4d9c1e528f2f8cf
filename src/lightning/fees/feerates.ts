import type { ChannelData } from '../../../machines/channel/data.ts';
import { hasNegotiated } from '../../../machines/channel/features.ts';
import { USUAL_FEERATE_PER_KW } from '../../../machines/channel/updates/fee-exposure.ts';
import { closingFee } from '../../../machines/commitment/closing-transaction.ts';
import { toSatFloor } from '../../../protocols/units.ts';
import type { Chain } from '../../bitcoin/chain/chain.ts';
import { FeeEstimateUnavailableError } from '../../bitcoin/chain/errors.ts';

export type FeeChain = Pick<Chain, 'feeratePerKw' | 'floorFeeratePerKw'>;

/**
 * A commitment with anchors only has to reach the mempool in time, since its child pays for the block: BOLT 2,
 * "Updating Fees: update_fee".
 */
export const COMMITMENT_TARGET_BLOCKS = 12;
/**
 * Core Lightning's commitments follow its estimate for so many blocks. The other implementations choose less, unless
 * their mempool's floor is higher.
 */
const BOUND_TARGET_BLOCKS = 100;
/**
 * A proposed feerate stays until the estimate has moved by more than `isNear` allows. The mempool's floor may rise by
 * as much in the meantime.
 */
const FLOOR_MARGIN = 1.25;

/** The number of blocks within which a mutual close should confirm. */
export const CLOSING_TARGET_BLOCKS = 6;

/** A feerate must differ by so many percent before it is proposed to a peer. */
const THRESHOLD_PERCENT = 20;

export const isNear = (feeratePerKw: number, other: number): boolean =>
  Math.abs(feeratePerKw - other) * 100 < THRESHOLD_PERCENT * other;

/** Returns the chain's estimate, or undefined if it has none. */
export async function estimateFor(chain: FeeChain, targetBlocks: number): Promise<number | undefined> {
  try {
    return await chain.feeratePerKw(targetBlocks);
  } catch (error) {
    if (error instanceof FeeEstimateUnavailableError) return undefined;
    throw error;
  }
}

/**
 * The estimate by which channels bound the fees of their commitments. A node without one cannot tell a calm day from a
 * busy one, so it assumes the usual feerate.
 */
export const boundingEstimate = async (chain: FeeChain): Promise<number> =>
  (await estimateFor(chain, BOUND_TARGET_BLOCKS)) ?? Math.max(USUAL_FEERATE_PER_KW, await chain.floorFeeratePerKw());

/**
 * The feerate for commitments of channels that this node opens. It only has to get a commitment into the mempool: if
 * one is broadcast, the child that spends its anchor pays for the block. A higher feerate would lock more of the
 * opener's balance, and some peers refuse it.
 */
export const commitmentFeerateAt = (estimate: number, floor: number): number =>
  Math.max(Math.min(estimate, USUAL_FEERATE_PER_KW), Math.ceil(floor * FLOOR_MARGIN));

/** The feerate for the first commitment. `otherwise` stands in for an estimate that the chain does not have. */
export const commitmentFeerate = async (chain: FeeChain, otherwise = USUAL_FEERATE_PER_KW): Promise<number> =>
  commitmentFeerateAt(
    (await estimateFor(chain, COMMITMENT_TARGET_BLOCKS)) ?? otherwise,
    await chain.floorFeeratePerKw(),
  );

/** The feerate for a mutual close whose owner names none. Where the peer pays for it, no estimate is needed. */
export const closingFeerate = async (chain: Pick<Chain, 'feeratePerKw'>, data: ChannelData): Promise<number> =>
  data.isOpener || hasNegotiated(data, 'option_simple_close')
    ? chain.feeratePerKw(CLOSING_TARGET_BLOCKS)
    : data.closing.feeratePerKw;

/**
 * The highest feerate that this node offers for a mutual close by itself, since a peer may begin one in a spike. Above
 * the usual feerate the fee takes at most half of our balance.
 */
export function highestClosingFeerate({ toLocalMsat, localShutdownScript, remoteShutdownScript }: ChannelData): number {
  const weight = closingFee(1_000, [localShutdownScript, remoteShutdownScript ?? localShutdownScript]);
  return Math.max(USUAL_FEERATE_PER_KW, Number((toSatFloor(toLocalMsat) * 500n) / weight));
}
