/**
 * Holds all that differs between the formats of commitment transactions. The rules of `zero_fee` are those of
 * `zero_fee_commitments` (lightning/bolts, pull request 1228), as eclair's `Transactions.scala` has them.
 */
import type { CommitmentFormat } from './spec.ts';

/**
 * Nodes relay a transaction of this version even without a fee, together with a child that pays for it. While it waits
 * for a block it has at most one small child, and no parent of another version (BIP 431).
 */
export const TRUC_VERSION = 3;

export interface FormatRules {
  /** The commitment and its HTLC transactions have this version. */
  readonly version: 2 | typeof TRUC_VERSION;
  /** The commitment has a feerate, which the opener pays and updates. Otherwise its feerate is 0 for good. */
  readonly hasFeerate: boolean;
  /** With any anchors, an HTLC transaction has no fee, and whoever broadcasts it adds inputs for one. */
  readonly anchors: 'none' | 'each' | 'shared';
  /** `to_remote` and the HTLCs can be spent after so many blocks, so that only anchors can have a waiting child. */
  readonly outputDelay: 0 | 1;
  /** `to_remote` pays to the same key in all commitments. */
  readonly hasStaticRemoteKey: boolean;
  /**
   * Each side may offer at most so many HTLCs. With 483 a commitment_signed fits into a message, and a penalty into a
   * transaction (BOLT 2, "The open_channel Message"). With 114 a commitment fits into the 10 kvB of BIP 431.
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
