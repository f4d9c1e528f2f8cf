/**
 * Mitigates channel jamming by limiting each incoming peer to a share of each outgoing channel
 * (docs/operating/jamming.md).
 *
 * We cannot tell in advance whether an HTLC is honest or will stay pending for a long time. We therefore queue a
 * forward briefly if it exceeds the limit, instead of rejecting it immediately. If the peer's earlier forwards are
 * honest, they resolve quickly and make room.
 *
 * A peer's share is a percentage of the capacity that other peers leave unused. By default, one attacker can fill half
 * of the slots, and a second attacker can fill only half of the remaining slots.
 */
import type { Msat } from '../../protocols/units.ts';

export interface PeerShares {
  /**
   * The percentage of an outgoing channel's HTLC slots that one incoming peer may use. A value of 100 disables the
   * limit.
   */
  readonly slotsPercent: number;
  /**
   * The percentage of an outgoing channel's liquidity that one incoming peer may use. We enforce this limit only while
   * a forward from that peer is stuck, meaning that it has been pending for at least `heldSeconds`. A value of 100
   * disables the limit.
   */
  readonly liquidityPercent: number;
  /** A forward that has been pending for this many seconds counts as "held", meaning stuck downstream. */
  readonly heldSeconds: number;
}

/**
 * The default jamming limits. An honest MPP payment may stay pending for 60 seconds, so we consider a forward stuck
 * only after 90 seconds.
 */
export const DEFAULT_PEER_SHARES: PeerShares = { slotsPercent: 50, liquidityPercent: 75, heldSeconds: 90 };

/**
 * The maximum time that a forward waits for capacity in the outgoing channel. A payer usually gives up after 60
 * seconds. We wait for only half of that time, so that the payer can still try another route.
 */
export const MAX_WAIT_MS = 30_000;

/** The jamming limit that the incoming peer has reached. */
export type ShareLimit = 'slots' | 'liquidity';
export type Admission = 'pass' | 'wait' | ShareLimit;

/**
 * One incoming peer's usage of one outgoing channel. `count` and `amountMsat` cover all of the peer's in-flight
 * forwards over that channel. `heldCount` and `heldMsat` cover only the forwards that have been pending for
 * `heldSeconds` or more.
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
  /** The number of HTLC slots used by forwards from incoming peers other than the peer being checked. */
  readonly othersCount: number;
  /**
   * Returns the amount that the outgoing channel can still send. The amount is expensive to compute, so `admission`
   * calls this function only if the incoming peer has stuck forwards (`heldCount` is above 0).
   */
  readonly freeMsat: () => Msat;
}

/**
 * Applies the jamming limits to a new forward, and decides whether it proceeds, waits or is rejected. `waitedMs` is how
 * long the forward has already waited.
 *
 * Only the incoming peer's earlier forwards count against the limits. Because the new forward itself is not counted, a
 * single payment can use the whole channel.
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
 * Checks the incoming peer's liquidity limit. We enforce this limit only while a forward from the peer is stuck,
 * meaning that it has been pending for at least `heldSeconds`.
 *
 * If the limit always applied, a large MPP payment could deadlock. We would delay the later parts until the earlier
 * parts resolve, while the payee would hold the earlier parts until the later parts arrive.
 */
function liquidityAdmission({ liquidityPercent }: PeerShares, use: PeerUse, room: ChannelRoom): Verdict {
  if (liquidityPercent === 100 || use.heldCount === 0) return 'pass';
  const shareMsat = ((room.freeMsat() + use.amountMsat) * BigInt(liquidityPercent)) / 100n;
  if (use.amountMsat < shareMsat) return 'pass';
  return use.heldMsat < shareMsat ? 'wait' : 'refuse';
}
