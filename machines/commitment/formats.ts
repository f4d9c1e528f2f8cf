/**
 * Describes the differences between commitment formats. The rules of `zero_fee` are those of `zero_fee_commitments`
 * (lightning/bolts, pull request 1228), as eclair's `Transactions.scala` has them.
 */
import type { CommitmentFormat } from './spec.ts';

/**
 * The version of TRUC transactions (BIP 431), which can be relayed without a fee in a package with a CPFP child. An
 * unconfirmed TRUC transaction may have only one small child, and no unconfirmed parent of another version.
 */
export const TRUC_VERSION = 3;

export interface FormatRules {
  /** The commitment and its HTLC transactions have this version. */
  readonly version: 2 | typeof TRUC_VERSION;
  /** Whether the commitment has a feerate, which the opener pays and updates. If not, the feerate is always 0. */
  readonly hasFeerate: boolean;
  /** With either kind of anchor, HTLC transactions have no fee, and the broadcaster adds inputs to pay one. */
  readonly anchors: 'none' | 'each' | 'shared';
  /**
   * The CSV delay of `to_remote` and HTLC outputs, in blocks. With a delay, only the anchors of an unconfirmed
   * commitment can be spent.
   */
  readonly outputDelay: 0 | 1;
  /** `to_remote` pays to the same key in all commitments. */
  readonly hasStaticRemoteKey: boolean;
  /**
   * The upper limit for `max_accepted_htlcs`. 483 keeps commitment_signed within one message, and the penalty within
   * one transaction (BOLT 2, "The open_channel Message"). 114 keeps a commitment within the 10 kvB limit of BIP 431.
   */
  readonly maxAcceptedHtlcs: number;
  /** BOLT 3, "Fee Calculation", gives these expected weights, in weight units. */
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
