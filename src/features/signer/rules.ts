/**
 * The rules of the validating signer. Together they keep one promise: a thief who controls the node, and is also every
 * peer, takes no more than the spending limit and the documented fees (docs/operating/signer.md).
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
  /** Closing a channel costs fees, so only this many new channels may carry our funds in 24 hours. */
  readonly dailyChannels: number;
  /** The most that covered forwards may have in flight. A thief who wins a pinning attack can take that much. */
  readonly maxForwardsSat: Sat;
  /** The most that one commitment may leave to miners, as its fee and as dust HTLCs. */
  readonly maxCommitmentFeeSat: Sat;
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
  minToSelfDelay: 144,
  minDepth: 3,
};

/** The rules that only the signer checks. The attacker's search finds a theft if any one of them is removed. */
const OWN_RULES = [
  'spending_limit',
  'fee_limit',
  'channel_limit',
  'new_keys',
  'same_terms',
  'breach_delay',
  'commitment_fee',
  'commitment_balance',
  'forward_pending',
  'forward_limit',
  'cover_once',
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
 * These refusals cannot be switched off, even in a test. `channel_state` stands for all rules of the channel's
 * statechart, and `capacity` protects the signer's disk and memory.
 */
export type FixedRule =
  | 'channel_state'
  | 'channel_unknown'
  | 'channel_closed'
  | 'capacity'
  | 'malformed'
  | 'owner_only';

/** Thrown to refuse one request. The other requests of the batch go on. */
export class Refusal extends RunnelError {
  readonly rule: Rule | FixedRule;

  constructor(rule: Rule | FixedRule, reason: string) {
    super('signer_refused', reason, { rule });
    this.rule = rule;
  }
}

export class Rules {
  readonly #removed: Rule | undefined;

  /** Only the attacker's search passes `removed`, to prove that it would notice a missing rule. */
  constructor(removed?: Rule) {
    this.#removed = removed;
  }

  readonly applies = (rule: Rule): boolean => rule !== this.#removed;

  check(rule: Rule, holds: boolean, reason: () => string): void {
    if (!holds && this.applies(rule)) throw new Refusal(rule, reason());
  }
}
