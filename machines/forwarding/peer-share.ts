/**
 * These rules limit how much of an outgoing channel the forwards of one incoming peer may take, so that HTLCs which
 * somebody holds leave room for other peers (docs/operating/jamming.md).
 *
 * Nobody knows in advance whether an HTLC will stay. So a forward beyond the peer's share first waits: quick payments
 * before it make room within moments, and held ones do not. A share is a part of what the other peers leave, so a
 * second jamming peer gets half of the rest, and not all of it.
 */
import type { Msat } from '../../protocols/units.ts';

export interface PeerShares {
  /** A peer's forwards may take this much of the slots. 100 sets no limit. */
  readonly slotsPercent: number;
  /** While one of them is held, they may take this much of the liquidity. 100 sets no limit. */
  readonly liquidityPercent: number;
  /** A forward counts as held after this time. */
  readonly heldSeconds: number;
}

/** The parts of an honest payment may wait 60 seconds for each other, so a forward is not held before 90. */
export const DEFAULT_PEER_SHARES: PeerShares = { slotsPercent: 50, liquidityPercent: 75, heldSeconds: 90 };

/** A forward waits at most this long for room. That leaves its payer half of the usual minute for another route. */
export const MAX_WAIT_MS = 30_000;

/** A forward is refused because its peer has its share of this. */
export type ShareLimit = 'slots' | 'liquidity';
export type Admission = 'pass' | 'wait' | ShareLimit;

/** The forwards of one incoming peer take this of one outgoing channel. The held ones are among all. */
export interface PeerUse {
  readonly count: number;
  readonly amountMsat: Msat;
  readonly heldCount: number;
  readonly heldMsat: Msat;
}

export interface ChannelRoom {
  /** The channel's peer accepts this many HTLCs at once. */
  readonly slots: number;
  /** The forwards of all other incoming peers take this many. */
  readonly othersCount: number;
  /** Returns what the channel can still send. That takes some computing, and is asked only if forwards are held. */
  readonly freeMsat: () => Msat;
}

/**
 * Decides about a peer's next forward, which has waited for `waitedMs`. Its own amount does not count: a payment may be
 * as large as the channel allows.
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
 * Liquidity is limited only while a forward of the peer is held. The parts of one large payment wait for each other at
 * its payee, so they must not wait for each other here.
 */
function liquidityAdmission({ liquidityPercent }: PeerShares, use: PeerUse, room: ChannelRoom): Verdict {
  if (liquidityPercent === 100 || use.heldCount === 0) return 'pass';
  const shareMsat = ((room.freeMsat() + use.amountMsat) * BigInt(liquidityPercent)) / 100n;
  if (use.amountMsat < shareMsat) return 'pass';
  return use.heldMsat < shareMsat ? 'wait' : 'refuse';
}
