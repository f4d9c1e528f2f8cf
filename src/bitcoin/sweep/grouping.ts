import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { claimInputWeight, outputWeight } from '../../../machines/onchain/claim-transaction.ts';
import { blocksLeft, URGENT_BLOCKS } from './fee-policy.ts';
import { outpointKey, type ChannelClaim } from './sweep.ts';
import { isWorthAlone } from './worth.ts';

/** The highest weight of a group: a quarter of what nodes relay, so that its transaction stays cheap to replace. */
const MAX_WEIGHT = 100_000;
/** A transaction of version 3 may weigh 40,000 with its coins (BIP 431, rule 4). */
const MAX_TRUC_GROUP_WEIGHT = 30_000;
const MAX_CLAIMS = 100;

/** The number of blocks before its deadline at which an output counts as urgent if nobody can contest it earlier. */
const LAST_BLOCKS = 6;

/** Returns the earliest deadline. */
export function earliest(deadlines: readonly (number | undefined)[]): number | undefined {
  const first = Math.min(...deadlines.map((deadline) => deadline ?? Infinity));
  return first === Infinity ? undefined : first;
}

/** Whether the deadline is so near that a rival's spend of another output must not be able to delay this one. */
export function isUrgent(deadline: number | undefined, height: number): boolean {
  return (blocksLeft({ deadline, height }) ?? Infinity) <= URGENT_BLOCKS;
}

/**
 * Whether only the revocation key can spend these outputs for some time yet. A rival transaction in the mempool is then
 * a penalty too, of the node or of one of its towers, and to outbid it would only give the money to miners. Likewise a
 * rival on a shared anchor pays for the same commitment.
 */
export const hasOnlyAllies = (claims: readonly ChannelClaim[], height: number): boolean =>
  claims.every(
    ({ claim }) =>
      ['revoked_delayed', 'shared_anchor'].includes(claim.witness.kind) && !isUrgent(claim.deadline, height),
  );

/** What decides about groups besides the claims themselves. */
export interface Situation {
  readonly height: number;
  /** The claims that share no transaction with others, by `outpointKey`. */
  readonly apart: ReadonlySet<string>;
  /**
   * How many claims may share a transaction with this one, by `outpointKey`. Set once a peer has exploited a shared
   * transaction.
   */
  readonly most: ReadonlyMap<string, number>;
  /** The feerate of a transaction that can wait. */
  readonly feeratePerKw: number;
}

/**
 * Decides which claims may share a transaction.
 *
 * If somebody else spends one input, even only in mempools, the whole transaction is invalid. So a peer must not be
 * able to delay an urgent claim by spending the output of another one (BOLT 5, "Revoked Transaction Close Handling"):
 *
 * - Claims that nobody else can ever take go together, whatever their channel. Those for cold storage are apart
 *   from those for the wallet, since a transaction pays to one script.
 * - The closings of stream channels go together, whatever their channel, until their payer could soon take the money
 *   back. One whose total came late goes alone from the start.
 * - HTLC transactions go together by channel and by lock time, which the peer's signatures cover. Those with a near
 *   deadline are apart from the others. They are not alone, since each would need a coin of its own for its fee.
 * - Claims that the peer can take, now or after a deadline, go together by channel and by how the peer can contest
 *   them. Once the deadline is near, a claim goes alone if it is worth that.
 * - A claim in `apart` goes alone: its transaction was refused, and one of its inputs is at fault.
 * - A claim in `most` goes with few others: a peer took one of them in a block, and might take another in each block.
 */
export function groupClaims(claims: readonly ChannelClaim[], situation: Situation): ChannelClaim[][] {
  const groups = new Map<string, ChannelClaim[]>();
  for (const each of [...claims].sort(byHaste)) {
    const name = groupOf(each, situation);
    groups.set(name, [...(groups.get(name) ?? []), each]);
  }
  return [...groups.values()].flatMap((group) => bounded(group, situation));
}

/** Whether an existing group would still be formed now that its deadline is nearer. */
export function mayStayTogether(claims: readonly ChannelClaim[], situation: Situation): boolean {
  return new Set(claims.map((each) => groupOf(each, situation))).size <= 1;
}

/** Sorts by deadline, then by amount, the largest first, then by outpoint. The order of the input does not matter. */
export function byHaste(a: ChannelClaim, b: ChannelClaim): number {
  const haste = (a.claim.deadline ?? Infinity) - (b.claim.deadline ?? Infinity);
  if (haste < 0 || haste > 0) return haste;
  if (a.claim.amountSat !== b.claim.amountSat) return a.claim.amountSat > b.claim.amountSat ? -1 : 1;
  return outpointKey(a.claim.outpoint) < outpointKey(b.claim.outpoint) ? -1 : 1;
}

function groupOf(
  { channelIndex, claim, isApart, payoutScript }: ChannelClaim,
  { height, apart, feeratePerKw }: Situation,
): string {
  const key = outpointKey(claim.outpoint);
  const { deadline, isContested } = claim;
  const urgent = isUrgent(deadline, height);
  if (isApart === true || apart.has(key)) return `alone ${key}`;
  if (claim.witness.kind === 'stream_closing') {
    const isDue = (blocksLeft({ deadline, height }) ?? Infinity) <= LAST_BLOCKS;
    return isDue && isWorthAlone(claim, feeratePerKw) ? `alone ${key}` : 'stream closings';
  }
  if (claim.pairedOutput !== undefined) {
    return `htlc transactions ${channelIndex} ${claim.lockTime} ${urgent ? 'urgent' : 'in time'}`;
  }
  if (!isContested && deadline === undefined) return payoutScript === undefined ? 'uncontested' : 'uncontested, cold';
  const isDue = isContested ? urgent : (blocksLeft({ deadline, height }) ?? Infinity) <= LAST_BLOCKS;
  // The kind shows how a claim can be contested: a revoked HTLC may be spent by its HTLC transaction at any time, but
  // `to_local` only after its delay.
  const isAlone = isDue && isWorthAlone(claim, feeratePerKw);
  return isAlone ? `alone ${key}` : `contested ${channelIndex} ${claim.witness.kind}`;
}

function bounded(claims: readonly ChannelClaim[], { most }: Situation): ChannelClaim[][] {
  const groups: ChannelClaim[][] = [];
  let weight = Infinity;
  let room = 0;
  for (const each of claims) {
    const share = most.get(outpointKey(each.claim.outpoint)) ?? MAX_CLAIMS;
    const { pairedOutput, version } = each.claim;
    const maxWeight = version === TRUC_VERSION ? MAX_TRUC_GROUP_WEIGHT : MAX_WEIGHT;
    const added = claimInputWeight(each.claim) + (pairedOutput === undefined ? 0 : outputWeight(pairedOutput.script));
    const group = groups.at(-1);
    if (group !== undefined && weight + added <= maxWeight && group.length < Math.min(room, share)) {
      group.push(each);
      weight += added;
      room = Math.min(room, share);
    } else {
      groups.push([each]);
      weight = added;
      room = share;
    }
  }
  return groups;
}
