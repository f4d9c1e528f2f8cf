/**
 * The rules of the validating signer. Together they keep one promise: a thief who controls the node, and is also every
 * peer, costs the owner no more than the figure of `max-loss.ts`. Behind the rules, `holdings.ts` checks their result.
 *
 * The signer runs the production statechart of each channel, so BOLT 2 itself guarantees that:
 * 1. We never sign or broadcast a revoked commitment, and revoke ours only with valid signatures for its successor.
 * 2. The peer has at most two unrevoked commitments.
 * 3. Our balance falls only when the peer reveals the preimage of an HTLC that we offered.
 */
import { coverRules, type CoverRule } from '../../../machines/signer/cover.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import type { Sat } from '../../../protocols/units.ts';

/** The owner sets these values on the signer's machine. No request changes them. */
export interface SignerPolicy {
  /** The most that payments and uncovered forwards may cost in 24 hours. */
  readonly dailyLimitSat: Sat;
  /** The most that wallet transactions and cooperative closes may pay in fees in 24 hours. */
  readonly dailyFeeLimitSat: Sat;
  /** Closing a channel costs fees, so the node may open only this many in 24 hours, and its peers as many again. */
  readonly dailyChannels: number;
  /** The most that covered forwards may have in flight. A thief who wins a pinning attack can take that much. */
  readonly maxForwardsSat: Sat;
  /** The most that one commitment may leave to miners, as its fee and as dust HTLCs. */
  readonly maxCommitmentFeeSat: Sat;
  /** The most HTLCs that a new channel allows in each direction. Each one makes a force close more expensive. */
  readonly maxHtlcs: number;
  /** The fewest blocks that the signer needs in order to punish a breach. */
  readonly minToSelfDelay: number;
  /** The confirmations after which the signer relies on a funding transaction. */
  readonly minDepth: number;
}

export const defaultSignerPolicy: SignerPolicy = {
  dailyLimitSat: 100_000n,
  dailyFeeLimitSat: 50_000n,
  dailyChannels: 5,
  maxForwardsSat: 1_000_000n,
  maxCommitmentFeeSat: 500_000n,
  maxHtlcs: 12,
  minToSelfDelay: 144,
  minDepth: 3,
};

/** The rules that only the signer checks. The tests have a theft for each of them. */
const OWN_RULES = [
  'spending_limit',
  'fee_limit',
  'channel_limit',
  'new_keys',
  'new_funding',
  'same_terms',
  'htlc_limit',
  'breach_delay',
  'commitment_feerate',
  'commitment_fee',
  'commitment_balance',
  'forward_pending',
  'forward_limit',
  'fee_funds',
  'close_settled',
  'close_destination',
  'close_final',
  'close_fees',
  'wallet_inputs',
  'funding_signed',
  'claim_incoming',
] as const;

export type Rule = (typeof OWN_RULES)[number] | CoverRule;
export const signerRules: readonly Rule[] = [...OWN_RULES, ...coverRules];

/**
 * The other reasons for a refusal. `channel_state` stands for all rules of the channel's statechart, `holdings` for the
 * check of a whole batch, and `capacity` protects the signer's disk and memory.
 */
export type FixedRule =
  | 'channel_state'
  | 'channel_unknown'
  | 'channel_closed'
  | 'holdings'
  | 'capacity'
  | 'malformed'
  | 'signer_behind'
  | 'locked_out'
  | 'owner_only';

/** The signer refuses a commitment by these rules only if it has never signed one with that number. */
const AGAINST_OFFERS: readonly (Rule | FixedRule)[] = [
  'spending_limit',
  'fee_funds',
  'commitment_feerate',
  'commitment_fee',
  'commitment_balance',
  'capacity',
];

/** Returns whether a node may take its HTLCs and its feerate out of a commitment that was refused by this rule. */
export const refusesOffers = (rule: string): boolean => (AGAINST_OFFERS as readonly string[]).includes(rule);

/** Thrown to refuse one request. The other requests of the batch go on. */
export class Refusal extends RunnelError {
  readonly rule: Rule | FixedRule;

  constructor(rule: Rule | FixedRule, reason: string) {
    super('signer_refused', reason, { rule });
    this.rule = rule;
  }
}

export class Rules {
  check(rule: Rule, holds: boolean, reason: () => string): void {
    if (!holds) throw new Refusal(rule, reason());
  }
}
