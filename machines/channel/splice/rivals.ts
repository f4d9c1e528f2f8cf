/**
 * A rival is a transaction in a block that spends a coin of a splice otherwise. The splice stays in the row and is still
 * signed for, since the peer may not have noticed, and would fail the channel over a missing signature.
 */
import type { ChannelContext, Step } from '../context.ts';
import type { ChannelData } from '../data.ts';
import type { RivalDepth } from '../events.ts';
import { minimumDepthFor } from '../policy.ts';
import { attemptWithTxid, withAttempt } from './attempts.ts';
import { capacityAfter, splicesOf } from './fundings.ts';

/** Notes the depth of a splice's first rival, which must be as deep as the splice would have to be for a lock. */
export function noteRivalDepth({ data, environment: { policy } }: ChannelContext, event: RivalDepth): Step {
  const { txid, depth, blockHeight } = event;
  const splice = attemptWithTxid(data, txid);
  if (splice === undefined || (splice.rival?.blockHeight ?? blockHeight) < blockHeight) return {};
  const isDeep = depth >= minimumDepthFor(capacityAfter(data, splice), policy);
  return { data: withAttempt(data, splice, { rival: depth === 0 ? undefined : { blockHeight, isDeep } }) };
}

/** Tells whether the channel has an attempt that a block can still take. */
export const hasViableSplice = (data: ChannelData): boolean =>
  splicesOf(data).some(({ rival }) => rival?.isDeep !== true);
