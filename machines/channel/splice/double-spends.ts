/**
 * A `rival` is a confirmed transaction that double-spends an input of a splice. We keep signing commitments for that
 * splice, since the peer may not have noticed the double spend and would fail the channel over a missing signature.
 */
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { RivalDepth } from '../events.ts';
import { minimumDepthFor } from '../policy.ts';
import { attemptWithTxid, withAttempt } from './attempts.ts';
import { capacityAfter, splicesOf } from './funding-views.ts';

/**
 * Records the earliest double spend of a splice's inputs. It counts as final at the depth that the splice itself would
 * need for splice_locked.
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
