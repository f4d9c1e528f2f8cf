/**
 * Mitigates channel jamming by limiting each incoming peer to a share of each outgoing channel
 * (docs/operating/jamming.md).
 *
 * We cannot know in advance which HTLCs will be held for long. So a forward over the limit waits briefly, since honest
 * payments resolve quickly and make room. A peer's share is a percentage of the capacity that other peers leave unused.
 * So by default, a second attacker gets only half of the slots that the first has left.
 */
import type { Msat } from '../../protocols/units.ts';

export interface PeerShares {
  /** The percentage of HTLC slots that one peer's forwards may use. 100 disables the limit. */
  readonly slotsPercent: number;
  /**
   * The percentage of liquidity that one peer's forwards may use while any of them counts as held. 100 disables the
   * limit.
   */
  readonly liquidityPercent: number;
  /** A forward counts as held once it has been pending for this long. */
  readonly heldSeconds: number;
}

/** An honest MPP payment may stay pending for 60 seconds, so a forward counts as held only after 90 seconds. */
export const DEFAULT_PEER_SHARES: PeerShares = { slotsPercent: 50, liquidityPercent: 75, heldSeconds: 90 };

/**
 * The longest that a forward waits for capacity. This leaves the payer half of the usual 60-second timeout to try
 * another route.
 */
export const MAX_WAIT_MS = 30_000;

/** The resource of which the incoming peer has used up its share. */
export type ShareLimit = 'slots' | 'liquidity';
export type Admission = 'pass' | 'wait' | ShareLimit;

/**
 * The part of one outgoing channel that is taken up by forwards from one incoming peer. `count` and `amountMsat`
 * include the held forwards.
 */
export interface PeerUse {
  readonly count: number;
  readonly amountMsat: Msat;
  readonly heldCount: number;
  readonly heldMsat: Msat;
}

export interface ChannelRoom {
  /** The outgoing peer's `max_accepted_htlcs`. */
  readonly slots: number;
  /** The slots used by the forwards of all other incoming peers. */
  readonly othersCount: number;
  /**
   * Returns the amount that the channel can still send. It is costly to compute, so it is called only if forwards are
   * held.
   */
  readonly freeMsat: () => Msat;
}

/**
 * Decides whether a peer's next forward passes, waits or is rejected, after it has waited for `waitedMs`. The forward's
 * own amount is not counted, so a single payment can use the whole channel.
 */
export function admission(shares: PeerShares, use: PeerUse, room: ChannelRoom, waitedMs: number): Admission {
  const bySlots = slotsAdmission(shares, use, room);
  const byLiquidity = liquidityAdmission(shares, use, room);
  const mayWait = waitedMs < MAX_WAIT_MS;
  if (byLiquidity === 'refuse' || (byLiquidity === 'wait' && !mayWait)) return 'liquidity';
  if (bySlots === 'refuse' || (bySlots === 'wait' && !mayWait)) return 'slots';
  return bySlots === 'wait' || byLiquidity === 'wait' ? 'wait' : 'pass';
}

type Verdict = 'pass' | 'wait' | 'refuse';

function slotsAdmission({ slotsPercent }: PeerShares, use: PeerUse, room: ChannelRoom): Verdict {
  const share = Math.max(1, Math.floor(((room.slots - room.othersCount) * slotsPercent) / 100));
  if (slotsPercent === 100 || use.count < share) return 'pass';
  return use.heldCount < share ? 'wait' : 'refuse';
}

/**
 * Liquidity is limited only while one of the peer's forwards counts as held. Otherwise a large MPP payment could
 * deadlock: we would delay its later parts, while the payee holds the earlier parts until the rest arrive.
 */
function liquidityAdmission({ liquidityPercent }: PeerShares, use: PeerUse, room: ChannelRoom): Verdict {
  if (liquidityPercent === 100 || use.heldCount === 0) return 'pass';
  const shareMsat = ((room.freeMsat() + use.amountMsat) * BigInt(liquidityPercent)) / 100n;
  if (use.amountMsat < shareMsat) return 'pass';
  return use.heldMsat < shareMsat ? 'wait' : 'refuse';
}
