import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { claimInputWeight, outputWeight } from '../../../machines/onchain/claim-transaction.ts';
import { blocksLeft, URGENT_BLOCKS } from './fee-policy.ts';
import { outpointKey, type ChannelClaim } from './sweep.ts';
import { isWorthAlone } from './worth.ts';

/** The maximum weight of a batch. It is a quarter of the standardness limit, so that RBF stays cheap. */
const MAX_WEIGHT = 100_000;
/**
 * The maximum weight of a batch in a version 3 (TRUC) transaction. Such a transaction is limited to 40,000 weight units
 * (BIP 431, rule 4), and we leave room for the wallet inputs that pay the fee.
 */
const MAX_TRUC_GROUP_WEIGHT = 30_000;
const MAX_CLAIMS = 100;

/**
 * When a claim's deadline is at most this many blocks away, we may take the claim out of its batch and sweep it
 * separately. This threshold applies only if nobody else can spend the claimed output before the deadline.
 */
const LAST_BLOCKS = 6;

/** Returns the earliest deadline. */
export function earliest(deadlines: readonly (number | undefined)[]): number | undefined {
  const first = Math.min(...deadlines.map((deadline) => deadline ?? Infinity));
  return first === Infinity ? undefined : first;
}

/**
 * Returns true if at most `URGENT_BLOCKS` blocks are left before the deadline. A claim with so little time cannot
 * afford to be delayed by a double spend of another input in its batch.
 */
export function isUrgent(deadline: number | undefined, height: number): boolean {
  return (blocksLeft({ deadline, height }) ?? Infinity) <= URGENT_BLOCKS;
}

/**
 * Returns true if any conflicting spend of the claimed outputs would achieve the same result as our own sweep.
 * Outbidding such a spend would only waste fees. Two kinds of output qualify, as long as the deadline is not near:
 * - A revoked output whose delay has not expired. Only the revocation key can spend this output, so a conflicting spend
 *   can only be a penalty transaction from this node or its watchtowers.
 * - A shared anchor. Whoever spends the anchor fee-bumps the commitment that we want to confirm.
 */
export const hasOnlyBenignConflicts = (claims: readonly ChannelClaim[], height: number): boolean =>
  claims.every(
    ({ claim }) =>
      ['revoked_delayed', 'shared_anchor'].includes(claim.witness.kind) && !isUrgent(claim.deadline, height),
  );

/** The information that `groupClaims` needs in addition to the claims themselves. */
export interface BatchContext {
  readonly height: number;
  /** The claims that must not be batched, each identified by its `outpointKey`. */
  readonly apart: ReadonlySet<string>;
  /**
   * The maximum batch size for each claim, keyed by `outpointKey`. When a peer invalidates a batch by spending one of
   * the inputs, each remaining claim of that batch gets an entry here.
   */
  readonly maxBatchSizes: ReadonlyMap<string, number>;
  /** The feerate for a transaction without a deadline. */
  readonly feeratePerKw: number;
}

/**
 * Decides which claims are batched into one transaction.
 *
 * If somebody else spends one input of a batch, the whole batch is blocked, even while that spend is unconfirmed. A
 * peer must not be able to delay an urgent claim in this way (BOLT 5, "Revoked Transaction Close Handling"). We
 * therefore batch as follows:
 *
 * - Outputs that only we can ever spend are batched across channels. Cold storage and the wallet get separate batches,
 *   since a sweep pays to a single script.
 * - Closes of stream channels are batched across channels, until shortly before the payer can claim its refund. A close
 *   is never batched if its voucher (the payer's signed payment) arrived late.
 * - HTLC transactions are batched by channel and by lock time, since the peer's signatures commit to the lock time.
 *   Urgent HTLC transactions form a separate batch. We do not broadcast them individually, since each would then need
 *   its own wallet UTXO for the fee.
 * - Outputs that the peer can spend, now or after a deadline, are batched by channel and by witness kind. Near the
 *   deadline, each of these outputs gets its own transaction if that is economical.
 * - A claim in `apart` is not batched. It was previously in a batch that was rejected because of one bad input.
 * - A claim in `maxBatchSizes` goes into a small batch. The peer has invalidated the claim's previous batch by spending
 *   one input, and could repeat that in every block.
 */
export function groupClaims(claims: readonly ChannelClaim[], batchContext: BatchContext): ChannelClaim[][] {
  const groups = new Map<string, ChannelClaim[]>();
  for (const each of [...claims].sort(byDeadline)) {
    const name = groupOf(each, batchContext);
    const group = groups.get(name) ?? [];
    group.push(each);
    groups.set(name, group);
  }
  return [...groups.values()].flatMap((group) => bounded(group, batchContext));
}

/** Returns whether the claims of an existing batch still belong together, now that their deadlines are closer. */
export function mayStayTogether(claims: readonly ChannelClaim[], batchContext: BatchContext): boolean {
  return new Set(claims.map((each) => groupOf(each, batchContext))).size <= 1;
}

/**
 * Orders claims by deadline (earliest first), then by amount (largest first), then by outpoint. There are no ties, so
 * the sorted result does not depend on the original order.
 */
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
  // Batch claims by witness kind, because the kind determines when the peer can spend the output. For example, the peer
  // can spend a revoked HTLC output at any time with an HTLC transaction. It can spend `to_local` only after the delay.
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
