/**
 * Describes the differences between commitment formats. The `zero_fee` format implements `zero_fee_commitments`
 * (lightning/bolts, pull request 1228), and follows eclair's implementation in `Transactions.scala`.
 */
import type { CommitmentFormat } from './spec.ts';

/**
 * The transaction version for TRUC (BIP 431). These relay rules apply to a TRUC transaction:
 * - It may pay zero fee if it is packaged with a CPFP child.
 * - While unconfirmed, it may have only one child, and that child must be small.
 * - If it has an unconfirmed parent, that parent must also be a TRUC transaction.
 */
export const TRUC_VERSION = 3;

export interface FormatRules {
  /** The transaction version of the commitment and its HTLC transactions. */
  readonly version: 2 | typeof TRUC_VERSION;
  /** Whether the commitment pays a fee, at a feerate that the opener sets. If false, the feerate is always 0. */
  readonly hasFeerate: boolean;
  /**
   * Whether the commitment has no anchors, an anchor for each side, or one shared anchor. With `each` or `shared`, HTLC
   * transactions are signed with zero fee, and the broadcaster pays the fee by adding inputs.
   */
  readonly anchors: 'none' | 'each' | 'shared';
  /**
   * The CSV delay of `to_remote` and HTLC outputs, in blocks. A delay of 1 leaves the anchors as the only outputs that
   * can be spent while the commitment is unconfirmed.
   */
  readonly outputDelay: 0 | 1;
  /** True if `to_remote` pays to the same key in all commitments. */
  readonly hasStaticRemoteKey: boolean;
  /**
   * The upper limit for `max_accepted_htlcs`. The usual limit is 483, so that commitment_signed fits in one message and
   * a penalty fits in one transaction (BOLT 2, "The open_channel Message"). For zero-fee commitments the limit is 114,
   * so that the commitment stays within the 10 kvB allowed by BIP 431.
   */
  readonly maxAcceptedHtlcs: number;
  /** The expected transaction weights from BOLT 3, "Fee Calculation", in weight units. */
  readonly weights: Readonly<Record<'commitment' | 'htlcTimeout' | 'htlcSuccess', number>>;
}

const staticRemotekey: FormatRules = {
  version: 2,
  hasFeerate: true,
  anchors: 'none',
  outputDelay: 0,
  hasStaticRemoteKey: true,
  maxAcceptedHtlcs: 483,
  weights: { commitment: 724, htlcTimeout: 663, htlcSuccess: 703 },
};

export const FORMATS: Readonly<Record<CommitmentFormat, FormatRules>> = {
  legacy: { ...staticRemotekey, hasStaticRemoteKey: false },
  static_remotekey: staticRemotekey,
  anchors: {
    ...staticRemotekey,
    anchors: 'each',
    outputDelay: 1,
    weights: { commitment: 1124, htlcTimeout: 666, htlcSuccess: 706 },
  },
  zero_fee: {
    ...staticRemotekey,
    version: TRUC_VERSION,
    hasFeerate: false,
    anchors: 'shared',
    maxAcceptedHtlcs: 114,
    weights: { commitment: 773, htlcTimeout: 663, htlcSuccess: 703 },
  },
};
