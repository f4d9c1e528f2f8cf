/**
 * Tracks double spends of a pending splice's inputs. A confirmed double spend is called a `rival`.
 *
 * We keep signing commitments for a splice even after it has been double-spent. If the peer has not noticed the double
 * spend, the peer still expects those signatures and would fail the channel without them.
 */
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { RivalDepth } from '../events.ts';
import { minimumDepthFor } from '../policy.ts';
import { attemptWithTxid, withAttempt } from './attempts.ts';
import { capacityAfter, splicesOf } from './funding-views.ts';

/**
 * Records the earliest confirmed double spend of a splice's inputs. We treat the double spend as final once it has as
 * many confirmations as we would require before sending splice_locked.
 */
export function noteRivalDepth({ data, environment: { policy } }: ChannelContext, event: RivalDepth): Step {
  const { txid, depth, blockHeight } = event;
  const splice = attemptWithTxid(data, txid);
  if (splice === undefined || (splice.rival?.blockHeight ?? blockHeight) < blockHeight) return {};
  const isDeep = depth >= minimumDepthFor(capacityAfter(data, splice), policy);
  return { data: withAttempt(data, splice, { rival: depth === 0 ? undefined : { blockHeight, isDeep } }) };
}

/** Returns whether the channel has a splice attempt that can still confirm. */
export const hasViableSplice = (data: ChannelData): boolean =>
  splicesOf(data).some(({ rival }) => rival?.isDeep !== true);
