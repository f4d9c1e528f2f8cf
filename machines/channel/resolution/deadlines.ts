import { toSatFloor } from '../../../protocols/units.ts';
import { stageOf } from '../../htlc/htlc-states.ts';
import type { HtlcRow } from '../../htlc/htlc-table.ts';
import type { ChannelContext } from '../context.ts';
import type { ChannelData, ChannelFailure } from '../data.ts';

/*
 * The HTLC deadlines use these parameters from BOLT 2, "`cltv_expiry_delta` Selection":
 * - R = 2 blocks: the deepest reorg that we expect.
 * - G = 2 blocks: the grace period that we give the peer after an HTLC expires.
 * - S = 12 blocks: the time that our transaction may need to confirm.
 */
export const GRACE_BLOCKS = 2;
/**
 * A fulfilled incoming HTLC must be removed this many blocks before it expires, or else we force close.
 *
 * BOLT 2 recommends 2R + G + S blocks. The comment on `GRACE_BLOCKS` defines R, G and S.
 */
export const FULFILMENT_BLOCKS = 18;

/**
 * The time allowed between `open_channel` and the first commitment signatures. Without a limit, an unresponsive peer
 * could keep a user waiting, and tie up one of our slots for pending channels.
 */
export const OPENING_TIMEOUT_MS = 300_000;
/**
 * BOLT 2, "The `channel_ready` Message": the accepter forgets a channel whose funding transaction has not confirmed
 * within this number of blocks.
 */
export const FUNDING_TIMEOUT_BLOCKS = 2_016;

type Channel = Pick<ChannelContext, 'data' | 'htlcs'>;

/**
 * Returns the reason to force close the channel at `height`, or undefined if there is none. We force close in two
 * cases:
 * - An HTLC that we offered has expired, and the peer has not removed it.
 * - An HTLC that we fulfilled is about to expire, and the peer has not removed it from our commitment. This case
 *   excludes dust HTLCs, which cannot be claimed on chain.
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

/** Returns the first height at which the channel must be force closed, if its HTLCs stay as they are. */
export function deadlineHeight(channel: Channel): number | undefined {
  const heights = [...channel.htlcs.rows()].map(({ details: { direction, cltvExpiry } }) =>
    direction === 'offered' ? cltvExpiry + GRACE_BLOCKS : cltvExpiry - FULFILMENT_BLOCKS,
  );
  return [...new Set(heights)].sort((a, b) => a - b).find((height) => deadlineFailure(channel, height) !== undefined);
}

/**
 * Returns whether an offered HTLC is unfulfilled and may be in one of the peer's commitments. We ignore a fulfilled
 * HTLC: we already know the preimage, and therefore lose nothing if the HTLC expires.
 */
const isOutstanding = ({ state, removal }: HtlcRow): boolean =>
  state !== 'SENT_ADD_HTLC' && removal?.kind !== 'fulfilled';

/** Returns whether we have fulfilled a received HTLC that is still in our commitment. */
const isClaimed = ({ details, state, removal }: HtlcRow): boolean =>
  details.direction === 'received' && removal?.kind === 'fulfilled' && stageOf(state, 'local') === 'in';

/** Returns whether we have deferred fulfilling this HTLC until quiescence ends. */
export const hasHeldPreimage = ({ heldRemovals = [] }: ChannelData, { details }: HtlcRow): boolean =>
  details.direction === 'received' &&
  heldRemovals.some(({ id, removal }) => id === details.id && removal.kind === 'fulfilled');
