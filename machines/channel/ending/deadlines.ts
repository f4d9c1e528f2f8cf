import { toSatFloor } from '../../../protocols/units.ts';
import { stageOf } from '../../htlc/htlc-states.ts';
import type { HtlcRow } from '../../htlc/htlc-table.ts';
import type { ChannelContext } from '../context.ts';
import type { ChannelData, ChannelFailure } from '../data.ts';

/*
 * BOLT 2, "`cltv_expiry_delta` Selection", names these numbers: a reorg removes at most R = 2 blocks, the peer has G =
 * 2 blocks of grace, and our transaction confirms within S = 12 blocks.
 */
export const GRACE_BLOCKS = 2;
/** A received HTLC that is not ours yet must have at least 2R + G + S blocks left. */
export const FULFILMENT_BLOCKS = 18;

/**
 * An opening may take this long from `open_channel` to the signatures. A silent peer must not keep a user waiting, nor
 * occupy a place among the channels that wait for their funding.
 */
export const OPENING_TIMEOUT_MS = 300_000;
/**
 * BOLT 2, "The `channel_ready` Message": after so many blocks the accepter of a channel forgets a funding that never
 * confirmed.
 */
export const FUNDING_TIMEOUT_BLOCKS = 2_016;

type Channel = Pick<ChannelContext, 'data' | 'htlcs'>;

/**
 * Returns why the channel must go to the chain at that height, or undefined. Either an HTLC that we offered has expired
 * and the peer has not removed it, or one that we fulfilled is about to expire while the peer still holds it. The
 * second reason does not count for an HTLC without an output, since the chain would not pay it.
 */
export function deadlineFailure({ data, htlcs }: Channel, height: number): ChannelFailure | undefined {
  const hasOutput = ({ details }: HtlcRow): boolean => toSatFloor(details.amountMsat) >= data.local.dustLimitSatoshis;
  for (const htlc of htlcs.rows()) {
    const { direction, id, cltvExpiry } = htlc.details;
    if (direction === 'offered' && isOutstanding(htlc) && height >= cltvExpiry + GRACE_BLOCKS) {
      const reason = `the peer still holds HTLC ${id}, which we offered and which expired at height ${cltvExpiry}; it is ${height} now`;
      return { code: 'htlc_timed_out', reason, by: 'local' };
    }
    if (
      (isClaimed(htlc) || hasHeldPreimage(data, htlc)) &&
      hasOutput(htlc) &&
      height >= cltvExpiry - FULFILMENT_BLOCKS
    ) {
      const reason = `the peer has not removed HTLC ${id}, which we fulfilled and which expires at height ${cltvExpiry}; it is ${height} now`;
      return { code: 'fulfilment_deadline', reason, by: 'local' };
    }
  }
  return undefined;
}

/** Returns the first height at which the channel must go to the chain, if its HTLCs stay as they are. */
export function deadlineHeight(channel: Channel): number | undefined {
  const heights = [...channel.htlcs.rows()].map(({ details: { direction, cltvExpiry } }) =>
    direction === 'offered' ? cltvExpiry + GRACE_BLOCKS : cltvExpiry - FULFILMENT_BLOCKS,
  );
  return [...new Set(heights)].sort((a, b) => a - b).find((height) => deadlineFailure(channel, height) !== undefined);
}

/**
 * Tells whether the peer may have the HTLC in a commitment and has not given the preimage. With the preimage nothing
 * can be lost.
 */
const isOutstanding = ({ state, removal }: HtlcRow): boolean =>
  state !== 'SENT_ADD_HTLC' && removal?.kind !== 'fulfilled';

/** Tells whether we gave the preimage while our commitment still has the HTLC. */
const isClaimed = ({ details, state, removal }: HtlcRow): boolean =>
  details.direction === 'received' && removal?.kind === 'fulfilled' && stageOf(state, 'local') === 'in';

/** Tells whether this node has fulfilled the HTLC, but a quiescence holds the preimage back. */
export const hasHeldPreimage = ({ heldRemovals = [] }: ChannelData, { details }: HtlcRow): boolean =>
  details.direction === 'received' &&
  heldRemovals.some(({ id, removal }) => id === details.id && removal.kind === 'fulfilled');
