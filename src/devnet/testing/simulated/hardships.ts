import type { AlarmCode } from '../../../features/all/contract.ts';

/** Tells the problems that a hard world causes for sound nodes from those that show a fault in a node. */

/** These alarms report the world, not the node: its chain, its miners, its wallet's funds. */
const ALARMS = [
  'chain_away',
  'chain_old',
  'fee_reserve_low',
  'no_fee_coins',
  'fee_budget_exceeded',
  'unconfirmed',
  'feerate_refused',
  'closing_fee_refused',
  'splice_stalled',
  'state_unconfirmed',
] satisfies AlarmCode[];

/** A node says this to its peer when its owner or an HTLC's deadline closes by force, or a block shows such a close. */
const FORCED_CLOSE =
  /sends error to \S+: (this node was told to close|the peer still holds HTLC|the peer has not removed HTLC|the funding output was spent without)/;
const ALARM = new RegExp(`"alarm":"(${ALARMS.join('|')})"`);
/** The mempool is full, or holds the peer's rival transaction, which pays more. */
const OUTBID = /(<= old feerate|less fees than conflicting|mempool min fee not met).*"alarm":"broadcast_rejected"/;
/** The miners got an HTLC that was too small for an output. */
const DUST = /lost: [0-9]{1,3}(\.[0-9]+)? sat .*"alarm":"money_lost"/;
/** An opening ends, since a reorg or other openings have taken the wallet's coins. */
const NO_COINS = /sends error to \S+: the wallet can spend/;

export const isHardship = (problem: string): boolean =>
  [FORCED_CLOSE, ALARM, OUTBID, DUST, NO_COINS].some((pattern) => pattern.test(problem));
