import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { claimInputWeight, outputWeight } from '../../../machines/onchain/claim-transaction.ts';
import { blocksLeft, URGENT_BLOCKS } from './fee-policy.ts';
import { outpointKey, type ChannelClaim } from './sweep.ts';
import { isWorthAlone } from './worth.ts';

/** The maximum weight of a batch. It is a quarter of the standardness limit, so that RBF stays cheap. */
const MAX_WEIGHT = 100_000;
/** Leaves room for fee inputs within the weight limit of 40,000 for version 3 transactions (BIP 431, rule 4). */
const MAX_TRUC_GROUP_WEIGHT = 30_000;
const MAX_CLAIMS = 100;

/**
 * If nobody else can spend an output before its deadline, our claim becomes urgent only this many blocks before the
 * deadline.
 */
const LAST_BLOCKS = 6;

/** Returns the earliest deadline. */
export function earliest(deadlines: readonly (number | undefined)[]): number | undefined {
  const first = Math.min(...deadlines.map((deadline) => deadline ?? Infinity));
  return first === Infinity ? undefined : first;
}

/**
 * Returns true if the deadline is so near that a claim cannot risk being delayed by a conflict elsewhere in its batch.
 */
export function isUrgent(deadline: number | undefined, height: number): boolean {
  return (blocksLeft({ deadline, height }) ?? Infinity) <= URGENT_BLOCKS;
}

/**
 * Returns true if every possible conflicting spend of these outputs would benefit us too. Outbidding such a spend would
 * only waste fees. While only the revocation key can spend an output, a conflict must be a penalty from this node or
 * its watchtowers. A conflicting spend of a shared anchor fee-bumps the same commitment.
 */
export const hasOnlyBenignConflicts = (claims: readonly ChannelClaim[], height: number): boolean =>
  claims.every(
    ({ claim }) =>
      ['revoked_delayed', 'shared_anchor'].includes(claim.witness.kind) && !isUrgent(claim.deadline, height),
  );

/** The inputs to batching, other than the claims themselves. */
export interface BatchContext {
  readonly height: number;
  /** The claims that share no transaction with others, by `outpointKey`. */
  readonly apart: ReadonlySet<string>;
  /**
   * The maximum batch size for each claim, by `outpointKey`. It is set once a peer has invalidated the claim's batch.
   */
  readonly maxBatchSizes: ReadonlyMap<string, number>;
  /** The feerate for a transaction without a deadline. */
  readonly feeratePerKw: number;
}

/**
 * Decides which claims are batched into one transaction.
 *
 * If somebody else spends one input, even only in mempools, the whole transaction is invalid. A peer must not be able
 * to delay an urgent claim by spending another input of its batch (BOLT 5, "Revoked Transaction Close Handling"):
 *
 * - Outputs that only we can ever spend are batched across channels. Cold storage and the wallet get separate batches,
 *   since a transaction pays to one script.
 * - Closes of stream channels are batched across channels, until shortly before the payer can claim its refund. A close
 *   is never batched if its voucher (the payer's signed payment) arrived late.
 * - HTLC transactions are batched by channel and by lock time, since the peer's signatures fix the lock time. Urgent
 *   HTLC transactions form a separate batch. We do not send them singly, since each would then need its own fee UTXO.
 * - Outputs that the peer can spend, now or after a deadline, are batched by channel and by witness kind. Near its
 *   deadline, such a claim gets its own transaction if that is economical.
 * - A claim in `apart` is not batched, because its earlier batch was rejected on account of one input.
 * - A claim in `maxBatchSizes` gets a small batch. The peer has spent one input of the claim's earlier batch, and could
 *   do so again in each block.
 */
export function groupClaims(claims: readonly ChannelClaim[], batchContext: BatchContext): ChannelClaim[][] {
  const groups = new Map<string, ChannelClaim[]>();
  for (const each of [...claims].sort(byDeadline)) {
    const name = groupOf(each, batchContext);
    groups.set(name, [...(groups.get(name) ?? []), each]);
  }
  return [...groups.values()].flatMap((group) => bounded(group, batchContext));
}

/** Whether an existing group would still be formed now that its deadline is nearer. */
export function mayStayTogether(claims: readonly ChannelClaim[], batchContext: BatchContext): boolean {
  return new Set(claims.map((each) => groupOf(each, batchContext))).size <= 1;
}

/** Sorts by deadline, then by amount, the largest first, then by outpoint. The order of the input does not matter. */
export function byDeadline(a: ChannelClaim, b: ChannelClaim): number {
  const timing = (a.claim.deadline ?? Infinity) - (b.claim.deadline ?? Infinity);
  if (timing < 0 || timing > 0) return timing;
  if (a.claim.amountSat !== b.claim.amountSat) return a.claim.amountSat > b.claim.amountSat ? -1 : 1;
  return outpointKey(a.claim.outpoint) < outpointKey(b.claim.outpoint) ? -1 : 1;
}

function groupOf(
  { channelIndex, claim, isApart, payoutScript }: ChannelClaim,
  { height, apart, feeratePerKw }: BatchContext,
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
  // The witness kind shows when the peer can spend the output. It can spend a revoked HTLC output at any time, with an
  // HTLC transaction. It can spend `to_local` only after the delay.
  const isAlone = isDue && isWorthAlone(claim, feeratePerKw);
  return isAlone ? `alone ${key}` : `contested ${channelIndex} ${claim.witness.kind}`;
}

function bounded(claims: readonly ChannelClaim[], { maxBatchSizes }: BatchContext): ChannelClaim[][] {
  const groups: ChannelClaim[][] = [];
  let weight = Infinity;
  let room = 0;
  for (const each of claims) {
    const share = maxBatchSizes.get(outpointKey(each.claim.outpoint)) ?? MAX_CLAIMS;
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
